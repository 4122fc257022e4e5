package io.skep.provision.ssh;

import io.skep.http.EngineConnection;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A command that runs on a host. With {@code docker system dial-stdio} it is a connection to the host's API. */
public final class SshProcess implements EngineConnection {
    /** The exit code of ssh's own failures. */
    public static final int CONNECTION_FAILED = 255;

    public static final Input NO_INPUT = _ -> {};

    private static final int OUTPUT_BYTES_MAX = 256 << 20;
    private static final int ERROR_LENGTH_MAX = 4000;

    /** A line of standard error that is no error, and that the user should see at once. */
    private static final Pattern NOTICE = Pattern.compile("@skep-notice (.*)\r?\n");

    /** Writes the standard input of a command. */
    @FunctionalInterface
    public interface Input {
        void writeTo(OutputStream out) throws IOException;
    }

    /**
     * The outcome of a command.
     *
     * @param output one character for each byte (ISO 8859-1)
     * @param errors the end of its standard error
     */
    public record Result(int exitCode, String output, String errors) {}

    private final Process process;
    private final StringBuilder errors = new StringBuilder();
    private final Thread errorReader;
    private volatile boolean timedOut;

    SshProcess(Process process, Consumer<String> notices) {
        this.process = process;
        this.errorReader = Thread.ofPlatform().daemon().start(() -> readErrors(notices));
    }

    private void readErrors(Consumer<String> notices) {
        char[] buffer = new char[1024];
        try (var in = process.errorReader(StandardCharsets.UTF_8)) {
            for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                synchronized (errors) {
                    Matcher notice = NOTICE.matcher(errors.append(buffer, 0, count));
                    while (notice.find(0)) {
                        notices.accept(notice.group(1));
                        errors.delete(notice.start(), notice.end());
                    }
                    errors.delete(0, Math.max(0, errors.length() - ERROR_LENGTH_MAX));
                }
            }
        } catch (IOException _) {
            // The process was terminated.
        }
    }

    /** Sends the input, and waits for the command to exit. */
    public Result finish(Input input, Duration timeout) throws IOException {
        Thread.ofPlatform().daemon().start(() -> {
            try (OutputStream out = process.getOutputStream()) {
                input.writeTo(out);
            } catch (IOException _) {
                // The command closed its input; its exit code reports the failure.
            }
        });
        try {
            return within(timeout, () -> {
                byte[] output = process.getInputStream().readNBytes(OUTPUT_BYTES_MAX + 1);
                if (output.length > OUTPUT_BYTES_MAX) {
                    throw new IOException("the host's output exceeds the limit of 256 MiB");
                }
                int exitCode = process.onExit().join().exitValue();
                return new Result(exitCode, new String(output, StandardCharsets.ISO_8859_1), errorOutput());
            });
        } finally {
            close();
        }
    }

    /** Runs an exchange, and terminates the command if the timeout expires. */
    @Override
    public <T> T within(Duration timeout, Exchange<T> exchange) throws IOException {
        CountDownLatch done = new CountDownLatch(1);
        Thread.ofPlatform().daemon().start(() -> {
            try {
                if (!done.await(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                    timedOut = true;
                    close();
                }
            } catch (InterruptedException _) {
                close();
            }
        });
        try {
            T result = exchange.run();
            if (!timedOut) {
                return result;
            }
        } catch (IOException e) {
            if (!timedOut) {
                throw e;
            }
        } finally {
            done.countDown();
        }
        throw new InterruptedIOException("no response within " + timeout.toSeconds() + " s");
    }

    @Override
    public InputStream input() {
        return process.getInputStream();
    }

    @Override
    public OutputStream output() {
        return process.getOutputStream();
    }

    @Override
    public boolean isOpen() {
        return process.isAlive();
    }

    @Override
    public String errorOutput() {
        try {
            // A jump host's ssh keeps the pipe open for as long as the shared connection lasts.
            var _ = errorReader.join(Duration.ofMillis(500));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        synchronized (errors) {
            return errors.toString().strip();
        }
    }

    @Override
    public void close() {
        // Process.destroy would wait for the streams, which a shared connection may still hold.
        process.toHandle().destroy();
        // A local command under sudo accepts no signal from this user, but ends with its input.
        Thread.ofPlatform().daemon().start(this::closeInput);
    }

    private void closeInput() {
        try {
            process.getOutputStream().close();
        } catch (IOException _) {
            // The command has exited.
        }
    }
}
