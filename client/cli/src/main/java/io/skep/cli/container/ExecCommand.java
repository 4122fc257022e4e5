package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep exec}: runs a command in a running task. */
@Command(
        name = "exec",
        description = {
            "Run a command, or a shell, in a running container of a service.",
            "It takes the replica with the lowest number, and exits with the command's exit code."
        },
        footer = {"skep exec web", "skep exec -T db pg_dump -U postgres"},
        mixinStandardHelpOptions = true)
public final class ExecCommand implements Callable<Integer> {
    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private ExecOptions exec = new ExecOptions();

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service, task or container name")
    private String name = "";

    @Parameters(index = "1..*", paramLabel = "COMMAND", description = "Command and arguments (default: bash, or sh)")
    private List<String> command = new ArrayList<>();

    private ExecCommand(CommandContext context) {
        this.context = context;
    }

    public static CommandLine commandLine(CommandContext context) {
        return new CommandLine(new ExecCommand(context)).setStopAtPositional(true);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        daemon.surviveInterrupts();
        try (ApiClient api = daemon.reusingApi()) {
            ServiceResolver resolver = project.resolver(context, api);
            String oneOff = resolver.oneOffContainer(name);
            return oneOff != null
                    ? exec.runIn(context, api, oneOff, command)
                    : exec.run(context, api, resolver, resolver.resolve(name), command);
        }
    }
}
