package io.skep.cli.engine;

import io.skep.http.EngineConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** An API connection over the standard input and output of {@code docker system dial-stdio}, usually behind ssh. */
final class DialStdioConnection implements EngineConnection {
    private static final int ERROR_BYTES_MAX = 16 << 10;

    /** A process that ssh has started may keep standard error open. */
    private static final Duration ERROR_WAIT = Duration.ofSeconds(2);

    private final Process process;
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
    private final Thread errorReader;

    DialStdioConnection(Process process) {
        this.process = process;
        this.errorReader = Thread.ofPlatform().daemon().start(() -> collect(process, errors));
    }

    private static void collect(Process process, ByteArrayOutputStream errors) {
        try (InputStream in = process.getErrorStream()) {
            for (int next = in.read(); next >= 0; next = in.read()) {
                if (errors.size() < ERROR_BYTES_MAX) {
                    errors.write(next);
                }
            }
        } catch (IOException _) {
            // The connection was closed.
        }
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
            var _ = errorReader.join(ERROR_WAIT);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return errors.toString(StandardCharsets.UTF_8).strip();
    }

    @Override
    public void close() {
        process.destroy();
    }
}
