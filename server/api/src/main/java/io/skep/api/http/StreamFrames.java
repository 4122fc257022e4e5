package io.skep.api.http;

import io.skep.common.container.OutputStreamKind;
import io.skep.engine.container.ProcessOutput;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Frames container output in Docker's raw or multiplexed stream format. */
public final class StreamFrames {
    public static final int STDOUT = 1;
    public static final int STDERR = 2;
    public static final int SYSTEM_ERROR = 3;

    private static final int HEADER_BYTES = 8;

    private StreamFrames() {}

    /** Returns the content type of output. */
    public static String contentType(Call call, boolean terminal) {
        return terminal || call.version().before(1, 42)
                ? "application/vnd.docker.raw-stream"
                : "application/vnd.docker.multiplexed-stream";
    }

    /** Formats a log line's attributes as comma-separated, URL-encoded pairs. */
    public static String details(Map<String, String> details) {
        return new TreeMap<>(details)
                .entrySet().stream()
                        .map(each -> escaped(each.getKey()) + "=" + escaped(each.getValue()))
                        .collect(Collectors.joining(","));
    }

    private static String escaped(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    /** Writes the frame header for a payload. Terminal output is a single stream and has no headers. */
    public static void header(ByteArrayOutputStream out, int stream, boolean terminal, int length) {
        out.writeBytes(header(stream, terminal, length));
    }

    private static byte[] header(int stream, boolean terminal, int length) {
        return terminal
                ? new byte[0]
                : ByteBuffer.allocate(HEADER_BYTES)
                        .put((byte) stream)
                        .putInt(4, length)
                        .array();
    }

    public static byte[] framed(int stream, boolean terminal, byte[] payload, int length) {
        ByteBuffer framed = ByteBuffer.allocate(length + (terminal ? 0 : HEADER_BYTES));
        if (!terminal) {
            framed.put((byte) stream).putInt(4, length).position(HEADER_BYTES);
        }
        return framed.put(payload, 0, length).array();
    }

    /** Forwards the output streams of a process that the client requested. */
    public static final class Listener implements ProcessOutput.Listener {
        private final ResponseStream out;
        private final boolean terminal;
        private final boolean stdout;
        private final boolean stderr;
        private final CompletableFuture<Void> over = new CompletableFuture<>();

        public Listener(ResponseStream out, boolean terminal, boolean stdout, boolean stderr) {
            this.out = out;
            this.terminal = terminal;
            this.stdout = stdout;
            this.stderr = stderr;
        }

        /** Returns a future that completes when the output ends or the client disconnects. */
        public CompletableFuture<Void> finished() {
            return over;
        }

        @Override
        public void bytes(OutputStreamKind stream, byte[] bytes, int length) throws IOException, InterruptedException {
            if (stream == OutputStreamKind.STDOUT ? stdout : stderr) {
                try {
                    out.write(header(stream.number(), terminal, length), bytes, length);
                } catch (IOException e) {
                    over.complete(null);
                    throw e;
                }
            }
        }

        @Override
        public void end() {
            over.complete(null);
        }
    }
}
