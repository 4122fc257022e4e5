package io.skep.e2e.lab;

import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Runs {@code skep} in the tests' JVM, which saves a second of CPU time per command. {@code ManualTest} runs each
 * subcommand as a process.
 */
public final class SkepCli {
    /** With these arguments, the command inspects its own process or uses its standard streams. */
    private static final Set<String> NEEDS_PROCESS = Set.of("doctor", "top", "-");

    private SkepCli() {}

    /** Runs a command as a process. */
    public static Shell.Result runProcess(Duration timeout, Map<String, String> variables, List<String> arguments) {
        List<String> command = new ArrayList<>(arguments);
        command.addFirst(System.getProperty("skep.home") + "/bin/skep");
        return Shell.run(timeout, variables, command);
    }

    /** Runs a command against the daemon that {@code DOCKER_HOST} in the variables names. */
    public static Shell.Result run(Duration timeout, Map<String, String> variables, List<String> arguments) {
        if (arguments.stream().anyMatch(NEEDS_PROCESS::contains)) {
            return runProcess(timeout, variables, arguments);
        }
        List<String> command = new ArrayList<>(arguments);
        command.addFirst("--host=" + variables.get("DOCKER_HOST"));
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.putAll(variables);
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        CommandContext context = new CommandContext(
                new PrintWriter(out), new PrintWriter(err), environment, InstantSource.system(), question -> {
                    throw new AssertionError("unexpected prompt: " + question);
                });
        FutureTask<Integer> status = new FutureTask<>(() -> Main.run(context, command.toArray(String[]::new)));
        Thread.ofPlatform().daemon().start(status);
        try {
            return new Shell.Result(
                    command, status.get(timeout.toMillis(), TimeUnit.MILLISECONDS), out.toString(), err.toString());
        } catch (ExecutionException | TimeoutException e) {
            throw new AssertionError(String.join(" ", command) + " did not finish; it printed: " + out + err, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted in " + command, e);
        } finally {
            status.cancel(true);
        }
    }
}
