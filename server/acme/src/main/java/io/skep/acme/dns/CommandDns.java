package io.skep.acme.dns;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;

/**
 * Edits records with the user's command, which gets the arguments of lego's {@code exec} provider, and the secret on
 * standard input. Its output is discarded: failures are shown to users who may not read the secret.
 */
public final class CommandDns implements DnsProvider {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private final String command;
    private final String secret;

    public CommandDns(String command, String secret) {
        this.command = command;
        this.secret = secret;
    }

    @Override
    public void add(String name, String value) throws IOException, InterruptedException {
        run("present", name, value);
    }

    @Override
    public void remove(String name, String value) throws IOException, InterruptedException {
        run("cleanup", name, value);
    }

    private void run(String action, String name, String value) throws IOException, InterruptedException {
        List<String> arguments = List.of(command, action, name + ".", value);
        Process process = new ProcessBuilder(arguments)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (OutputStream input = process.getOutputStream()) {
            input.write(secret.getBytes(StandardCharsets.UTF_8));
        } catch (IOException _) {
            // The command need not read its input.
        }
        if (!process.waitFor(TIMEOUT)) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
            throw new IOException(String.join(" ", arguments) + " timed out after " + TIMEOUT.toMinutes() + " minutes");
        }
        if (process.exitValue() != 0) {
            throw new IOException(String.join(" ", arguments) + " exited with status " + process.exitValue());
        }
    }
}
