package io.skep.cli.job;

import io.skep.cli.command.CommandContext;
import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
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
    static final String PATH = "/skep/jobs";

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

    /** Returns the API path of a job. */
    static String path(String name) throws IOException {
        if (name.isEmpty() || name.contains("/")) {
            throw new IOException("invalid job name \"" + name + "\"; see \"skep job ls\"");
        }
        return PATH + "/" + ApiRequest.encode(name);
    }

    static JsonView findRun(JsonView job, long number) throws IOException {
        String name = job.text("Name");
        return job.list("Runs").stream()
                .filter(run -> run.number("Number") == number)
                .findFirst()
                .orElseThrow(() -> new IOException(
                        "job " + name + " keeps no run " + number + "; see \"skep job ls " + name + "\""));
    }
}
