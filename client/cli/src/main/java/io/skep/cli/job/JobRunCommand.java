package io.skep.cli.job;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep job run}: starts a run and waits for its result. */
@Command(
        name = "run",
        description = {
            "Run a job now, wait for it and print its logs.",
            "Exits with 1 unless the run succeeds. Interrupting the command does not stop the run."
        },
        footer = "skep job run report",
        mixinStandardHelpOptions = true)
final class JobRunCommand implements Callable<Integer> {
    private static final Duration POLL_MIN = Duration.ofMillis(250);
    private static final int POLL_STEPS_MAX = 8;
    private static final int POLLS_BEFORE_HINT = 12;

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "JOB", description = "Name or ID of a job")
    private String name = "";

    @Option(
            names = {"-d", "--detach"},
            description = "Do not wait for the run")
    private boolean detach;

    @Option(names = "--replace", description = "Stop a run in progress instead of failing")
    private boolean replace;

    JobRunCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String path = JobCommand.path(name);
        long number =
                daemon.api().post(path + "/run?replace=" + replace, Map.of()).number("Number");
        String title = "run " + number + " of job " + name;
        (detach ? terminal.out() : terminal.err()).println("Started " + title + ".");
        if (detach) {
            return CommandLine.ExitCode.OK;
        }
        JsonView run = await(path, number);
        JobLogsCommand.print(terminal, daemon, run, false);
        if (!run.text("State").equals("succeeded")) {
            throw new IOException(
                    run.text("State").equals("replaced")
                            ? title + " was replaced by a later run"
                            : title + " " + run.text("State") + ": " + run.text("Error"));
        }
        terminal.err().println("Run " + number + " succeeded in " + JobListCommand.duration(run) + ".");
        return CommandLine.ExitCode.OK;
    }

    private JsonView await(String path, long number) throws IOException, InterruptedException {
        return PollLoop.backingOff(POLL_MIN, POLL_STEPS_MAX).until(polls -> {
            JsonView run = JobCommand.findRun(daemon.api().get(path), number);
            if (!run.text("State").equals("running")) {
                return Optional.of(run);
            }
            if (polls == POLLS_BEFORE_HINT) {
                terminal.err().println("Still in progress; \"skep why " + name + "\" shows what its tasks are doing.");
            }
            return Optional.empty();
        });
    }
}
