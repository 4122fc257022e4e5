package io.skep.cli.job;

import io.skep.apitypes.job.JobDetails;
import io.skep.apitypes.job.JobRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.LogStream;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep job logs}: prints the logs of one run, task by task. */
@Command(
        name = "logs",
        description = {"Print the logs of one run of a job.", "To follow all runs, use skep logs -f."},
        footer = "skep job logs report --run 3",
        mixinStandardHelpOptions = true)
final class JobLogsCommand implements Callable<Integer> {
    private static final Set<String> NOT_STARTED =
            Set.of("new", "pending", "assigned", "accepted", "preparing", "ready", "rejected");

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "JOB", description = "Name or ID of a job")
    private String name = "";

    @Option(names = "--run", paramLabel = "NUMBER", description = "Run to show (default: the latest)")
    private @Nullable Long number;

    @Option(
            names = {"-t", "--timestamps"},
            description = "Show timestamps")
    private boolean timestamps;

    JobLogsCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        name = JobCommand.resolve(terminal, daemon.api(), name);
        JobDetails job = daemon.api().call(JobRoutes.INSPECT.at(name));
        List<JobDetails.Run> runs = job.runs();
        if (runs.isEmpty()) {
            throw new IOException(
                    "job " + job.name() + " has not run yet; run it now with \"skep job run " + name + "\"");
        }
        JobDetails.Run run = number == null ? runs.getFirst() : JobCommand.findRun(job, number);
        if (!print(terminal, daemon, run, timestamps)) {
            terminal.err().println("No task of run " + run.number() + " has started; see \"skep why " + name + "\".");
        }
        return CommandLine.ExitCode.OK;
    }

    /** Prints the logs of a run; returns false if none of its tasks has started. */
    static boolean print(CommandContext terminal, DaemonClient daemon, JobDetails.Run run, boolean timestamps)
            throws IOException {
        List<JobDetails.RunTask> started = run.tasks().stream()
                .filter(task -> !task.nodeId().isEmpty() && !NOT_STARTED.contains(task.state()))
                .toList();
        for (JobDetails.RunTask task : started) {
            if (started.size() > 1) {
                terminal.err().println("==> " + task.name() + " (" + task.state() + ") <==");
            }
            LogStream.print(
                    daemon,
                    "/tasks/" + task.id() + "/logs?stdout=1&stderr=1&timestamps=" + timestamps,
                    terminal.out(),
                    terminal.err());
        }
        return !started.isEmpty();
    }
}
