package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRemoval;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep stack rm}: removes stacks, but not their volumes. */
@Command(
        name = "rm",
        description = {
            "Remove the services, secrets, configs and networks of stacks, and wait until their tasks have stopped.",
            "Volumes are kept."
        },
        footer = "skep stack rm shop",
        mixinStandardHelpOptions = true)
final class StackRemoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", arity = "1..*", description = "Name of a stack")
    private List<String> names = new ArrayList<>();

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Longest time to wait for a stack's tasks (default: 5m)")
    private Duration timeout = Duration.ofMinutes(5);

    StackRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        StackOutput output = new StackOutput(terminal);
        try (StackApi api = new StackApi(daemon::connect)) {
            for (String name : names) {
                new StackRemoval(api, terminal.clock(), output::print).remove(name, timeout);
                output.print("Stack " + name + " is removed.");
                if (api.find(new FollowedStackClient(api, name).path()).has("URL")) {
                    output.print("The next commit deploys it again, unless you run: skep stack unfollow " + name);
                }
            }
        }
        return 0;
    }
}
