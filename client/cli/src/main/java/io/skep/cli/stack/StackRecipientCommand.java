package io.skep.cli.stack;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep stack recipient}: prints the cluster's public age key. */
@Command(
        name = "recipient",
        description = {
            "Print the cluster's age recipient, to encrypt secrets in git with SOPS.",
            "The first call creates the key."
        },
        footer = "skep stack recipient",
        mixinStandardHelpOptions = true)
final class StackRecipientCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    StackRecipientCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        terminal.out()
                .println(daemon.api().call(FollowRoutes.AGE_RECIPIENT.at()).recipient());
        return 0;
    }
}
