package io.skep.api.engine;

import io.skep.api.http.ErrorMapper;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.stack.BuildOutputLine;
import io.skep.builder.buildkit.remote.RemoteBuildScheduler.NodesLostException;
import io.skep.builder.plan.BuildException;
import io.skep.common.EngineException;
import io.skep.image.ImageProgress;
import io.skep.image.oci.ContentDescriptor;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams the progress of an image operation as JSON lines.
 *
 * <p>The operation runs on its own thread. A failure before the first progress message becomes an HTTP error status; a
 * later failure becomes the last line. The operation is canceled if the client disconnects.
 */
final class ProgressReply {
    private static final Logger LOG = LoggerFactory.getLogger(ProgressReply.class);
    private static final int QUEUE_MAX = 1024;
    private static final int BAR_LENGTH = 50;
    private static final String[] UNITS = {"B", "kB", "MB", "GB", "TB"};

    private ProgressReply() {}

    /** An operation that reports progress. */
    @FunctionalInterface
    interface Action {
        void run(Consumer<ImageProgress> progress) throws InterruptedException;
    }

    /** A progress message, a failure or the end of the operation. */
    private sealed interface Update {
        record Progress(ImageProgress progress) implements Update {}

        record Failure(RuntimeException cause) implements Update {}

        record End() implements Update {}
    }

    static Reply of(Action action) throws InterruptedException {
        return of(action, false);
    }

    /** Reports even early failures in the stream, for endpoints whose clients expect all errors there. */
    static Reply withErrorsInStream(Action action) throws InterruptedException {
        return of(action, true);
    }

    private static Reply of(Action action, boolean errorsInStream) throws InterruptedException {
        BlockingQueue<Update> updates = new LinkedBlockingQueue<>(QUEUE_MAX);
        Thread worker = Thread.ofVirtual().name("api-images").start(() -> {
            try {
                Update last;
                try {
                    action.run(progress -> put(updates, progress));
                    last = new Update.End();
                } catch (RuntimeException e) {
                    last = new Update.Failure(e);
                } catch (Error e) {
                    // Report it, or the client would hang.
                    updates.put(new Update.Failure(new IllegalStateException(e)));
                    throw e;
                }
                updates.put(last);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
        Update first = updates.take();
        if (!errorsInStream && first instanceof Update.Failure(RuntimeException cause)) {
            throw cause;
        }
        return new Reply.Streamed(200, "application/json", out -> {
            out.onEnd(worker::interrupt);
            try {
                write(out, first, updates);
            } finally {
                worker.interrupt();
            }
        });
    }

    private static void put(BlockingQueue<Update> updates, ImageProgress progress) {
        try {
            updates.put(new Update.Progress(progress));
        } catch (InterruptedException e) {
            // The operation sees the interrupt at its next blocking call.
            Thread.currentThread().interrupt();
        }
    }

    private static void write(ResponseStream out, Update first, BlockingQueue<Update> updates)
            throws IOException, InterruptedException {
        Update update = first;
        while (true) {
            switch (update) {
                case Update.Progress(ImageProgress progress) -> out.write(line(progress));
                case Update.Failure(RuntimeException cause) -> {
                    out.write(failure(cause));
                    return;
                }
                case Update.End() -> {
                    return;
                }
            }
            update = updates.take();
        }
    }

    private static byte[] line(ImageProgress progress) {
        return withLineEnd(JsonOut.object(out -> {
            switch (progress) {
                case ImageProgress.Status(String id, String text) -> {
                    out.text("status", text);
                    if (!id.isEmpty()) {
                        out.tree("progressDetail", Map.of());
                    }
                    out.textOrOmit("id", id);
                }
                case ImageProgress.Transfer(String id, String text, long current, long total) -> {
                    out.text("status", text);
                    out.tree("progressDetail", Map.of("current", current, "total", total));
                    out.text("progress", bar(current, total));
                    out.text("id", id);
                }
                case ImageProgress.Output(String text) ->
                    JsonEncoder.object(BuildOutputLine.output(text)).forEach(out::tree);
                case ImageProgress.Built(String id) ->
                    JsonEncoder.object(BuildOutputLine.built(id)).forEach(out::tree);
                case ImageProgress.PushedInsteadOfIndex(ContentDescriptor index, ContentDescriptor manifest) -> {
                    out.tree("progressDetail", Map.of());
                    out.tree(
                            "aux",
                            Map.of(
                                    "manifestPushedInsteadOfIndex", true,
                                    "originalIndex", index.toJson(),
                                    "selectedManifest", manifest.toJson()));
                }
                case ImageProgress.Pushed(String tag, String digest, long size) -> {
                    out.tree("progressDetail", Map.of());
                    out.tree("aux", Map.of("Tag", tag, "Digest", digest, "Size", size));
                }
            }
        }));
    }

    private static byte[] failure(RuntimeException cause) {
        String message = switch (cause) {
            case EngineException refusal -> refusal.text();
            case BuildException failed -> failed.classicMessage();
            default -> {
                LOG.error("api: image operation failed", cause);
                yield ErrorMapper.internalError(cause);
            }
        };
        int exitCode = cause instanceof BuildException failed ? failed.exitCode() : 0;
        return withLineEnd(JsonOut.of(BuildOutputLine.failed(
                new BuildOutputLine.Failure(exitCode, NodesLostException.caused(cause), message))));
    }

    private static byte[] withLineEnd(byte[] json) {
        byte[] end = "\r\n".getBytes(StandardCharsets.US_ASCII);
        byte[] line = new byte[json.length + end.length];
        System.arraycopy(json, 0, line, 0, json.length);
        System.arraycopy(end, 0, line, json.length, end.length);
        return line;
    }

    /** Returns the bar that old clients print. */
    private static String bar(long current, long total) {
        if (total <= 0) {
            return size(current);
        }
        int filled = (int) (Math.min(current, total) * BAR_LENGTH / total);
        String arrow = filled < BAR_LENGTH ? "=".repeat(filled) + ">" : "=".repeat(BAR_LENGTH) + ">";
        return "[" + arrow + " ".repeat(Math.max(0, BAR_LENGTH - filled - 1)) + "]  " + size(current) + "/"
                + size(total);
    }

    private static String size(long bytes) {
        double value = bytes;
        int unit = 0;
        while (value >= 1000 && unit < UNITS.length - 1) {
            value /= 1000;
            unit++;
        }
        return (unit == 0 ? Long.toString(bytes) : String.format(Locale.ROOT, "%.4g", value)) + UNITS[unit];
    }
}
