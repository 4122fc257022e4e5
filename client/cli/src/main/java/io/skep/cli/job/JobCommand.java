package io.skep.cli.job;

import io.skep.apitypes.job.JobDetails;
import io.skep.cli.command.CommandContext;
import io.skep.cli.service.ProjectOptions;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep job}: manages the runs of jobs. Each subcommand is a class of its own. */
@Command(
        name = "job",
        description = {
            "List and run jobs, and read their logs.",
            "A job with the label io.skep.schedule runs on that schedule."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep job ls",
        mixinStandardHelpOptions = true)
public final class JobCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private JobCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new JobCommand())
                .addSubcommand(new JobLogsCommand(terminal))
                .addSubcommand(new JobListCommand(terminal))
                .addSubcommand(new JobRunCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Returns the name if it can be part of an API path. */
    static String resolve(CommandContext terminal, ApiClient api, String name) throws IOException {
        if (name.isEmpty() || name.contains("/")) {
            throw new IOException("invalid job name \"" + name + "\"; see \"skep job ls\"");
        }
        return ProjectOptions.serviceName(terminal, api, name);
    }

    static JobDetails.Run findRun(JobDetails job, long number) throws IOException {
        String name = job.name();
        return job.runs().stream()
                .filter(run -> run.number() == number)
                .findFirst()
                .orElseThrow(() -> new IOException(
                        "job " + name + " keeps no run " + number + "; see \"skep job ls " + name + "\""));
    }
}
