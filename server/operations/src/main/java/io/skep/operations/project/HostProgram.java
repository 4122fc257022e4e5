package io.skep.operations.project;

import io.skep.common.text.ControlCharacters;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Runs a program that every Linux host has. */
final class HostProgram {
    private static final int ERROR_BYTES_MAX = 2048;

    private HostProgram() {}

    /** Writes the input of a program, or reads its output. */
    interface Streams {
        void use(Process process) throws IOException;
    }

    static void run(List<String> command, Streams streams) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).start();
        try {
            FutureTask<byte[]> errors = new FutureTask<>(() -> {
                byte[] first = process.getErrorStream().readNBytes(ERROR_BYTES_MAX);
                var _ = process.getErrorStream().transferTo(OutputStream.nullOutputStream());
                return first;
            });
            Thread.ofPlatform().daemon().name("program-errors").start(errors);
            try (OutputStream _ = process.getOutputStream()) {
                streams.use(process);
            }
            if (process.waitFor() != 0) {
                throw new IOException(
                        ControlCharacters.escape(new String(errors.get(), StandardCharsets.UTF_8).strip()));
            }
        } catch (ExecutionException e) {
            throw new IOException(command.getFirst() + " failed", e);
        } finally {
            process.destroyForcibly();
        }
    }
}
