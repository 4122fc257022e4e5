package io.skep.cli.stack;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep stack unfollow}: ends the deployment of a stack from git. */
@Command(
        name = "unfollow",
        description = {
            "Stop deploying a stack from git, and delete its stored credentials and history.",
            "The stack keeps running."
        },
        footer = "skep stack unfollow shop",
        mixinStandardHelpOptions = true)
final class StackUnfollowCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Name of the stack")
    private String name = "";

    StackUnfollowCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(FollowRoutes.UNFOLLOW.at(name));
        terminal.out().println("Stack " + name + " no longer follows a repository. Its services are unchanged.");
        return 0;
    }
}
