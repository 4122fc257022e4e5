package io.skep.daemon.adopt;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Runs the host's own tools, such as {@code systemctl} and {@code cp}. */
final class HostCommand {
    private static final int OUTPUT_BYTES_MAX = 16 << 20;
    private static final int ERROR_CHARACTERS_MAX = 1000;

    private HostCommand() {}

    /** Returns a command's output, or throws an exception with that output if the exit code is not 0. */
    static String run(String... command) throws IOException, InterruptedException {
        return run(List.of(command), "");
    }

    static String run(List<String> command, String input) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try (OutputStream out = process.getOutputStream()) {
            out.write(input.getBytes(StandardCharsets.UTF_8));
        }
        String output = new String(process.getInputStream().readNBytes(OUTPUT_BYTES_MAX), StandardCharsets.UTF_8);
        process.getInputStream().transferTo(OutputStream.nullOutputStream());
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", command) + " failed: "
                    + output.substring(0, Math.min(output.length(), ERROR_CHARACTERS_MAX))
                            .strip());
        }
        return output.strip();
    }
}
