package io.skep.e2e.lab;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Runs commands on this machine and captures their output. */
public final class Shell {
    public static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(2);

    private Shell() {}

    /** The output and exit status of a command. */
    public record Result(List<String> command, int status, String out, String err) {
        /** Returns the trimmed output of a command that must succeed. */
        public String expect() {
            if (status != 0) {
                throw new AssertionError(
                        String.join(" ", command) + " ended with status " + status + ": " + (out + err).strip());
            }
            return out.strip();
        }

        /** Returns the trimmed error text of a command that must fail. */
        public String expectFailure() {
            if (status == 0) {
                throw new AssertionError(String.join(" ", command) + " should have failed, but printed: " + out);
            }
            return err.strip();
        }

        public List<String> lines() {
            return expect().lines().filter(line -> !line.isBlank()).toList();
        }
    }

    public static Result run(String... command) {
        return run(COMMAND_TIMEOUT, Map.of(), List.of(command));
    }

    public static Result run(Duration timeout, Map<String, String> environment, List<String> command) {
        try {
            ProcessBuilder builder = new ProcessBuilder(command);
            builder.environment().putAll(environment);
            builder.redirectInput(ProcessBuilder.Redirect.from(new java.io.File("/dev/null")));
            Process process = builder.start();
            CompletableFuture<String> out =
                    CompletableFuture.supplyAsync(() -> read(process.getInputStream()), Thread::startVirtualThread);
            CompletableFuture<String> err =
                    CompletableFuture.supplyAsync(() -> read(process.getErrorStream()), Thread::startVirtualThread);
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                kill(process);
                throw new AssertionError(String.join(" ", command) + " did not end within " + timeout.toSeconds()
                        + " s; it printed: " + out.join() + err.join());
            }
            return new Result(command, process.exitValue(), out.join(), err.join());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted in " + command, e);
        }
    }

    /** Kills a process with its descendants, which would keep its output open. The output can still be read. */
    static void kill(Process process) {
        List<ProcessHandle> descendants = process.descendants().toList();
        process.toHandle().destroyForcibly();
        descendants.forEach(ProcessHandle::destroyForcibly);
    }

    private static String read(java.io.InputStream in) {
        try (in) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
