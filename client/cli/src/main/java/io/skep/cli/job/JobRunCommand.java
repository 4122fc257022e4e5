package io.skep.cli.job;

import io.skep.apitypes.job.JobDetails;
import io.skep.apitypes.job.JobDetails.RunState;
import io.skep.apitypes.job.JobRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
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
        name = JobCommand.resolve(terminal, daemon.api(), name);
        long number = daemon.api()
                .call(JobRoutes.RUN.at(name).withQuery(new JobRoutes.RunQuery(replace)))
                .number();
        String title = "run " + number + " of job " + name;
        (detach ? terminal.out() : terminal.err()).println("Started " + title + ".");
        if (detach) {
            return CommandLine.ExitCode.OK;
        }
        JobDetails.Run run = await(number);
        JobLogsCommand.print(terminal, daemon, run, false);
        if (run.state() != RunState.SUCCEEDED) {
            throw new IOException(
                    run.state() == RunState.REPLACED
                            ? title + " was replaced by a later run"
                            : title + " " + JsonEnums.name(run.state()) + ": " + run.error());
        }
        terminal.err().println("Run " + number + " succeeded in " + JobListCommand.duration(run) + ".");
        return CommandLine.ExitCode.OK;
    }

    private JobDetails.Run await(long number) throws IOException, InterruptedException {
        return PollLoop.backingOff(POLL_MIN, POLL_STEPS_MAX).until(polls -> {
            JobDetails.Run run = JobCommand.findRun(daemon.api().call(JobRoutes.INSPECT.at(name)), number);
            if (run.state() != RunState.RUNNING) {
                return Optional.of(run);
            }
            if (polls == POLLS_BEFORE_HINT) {
                terminal.err().println("Still in progress; \"skep why " + name + "\" shows what its tasks are doing.");
            }
            return Optional.empty();
        });
    }
}
