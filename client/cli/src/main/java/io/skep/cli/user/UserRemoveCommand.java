package io.skep.cli.user;

import io.skep.apitypes.user.UserRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep user rm}: revokes credentials. */
@Command(
        name = "rm",
        description = {
            "Revoke all files, passkeys, tokens and rules of a user, or one credential.",
            DaemonClient.AWAITS_NODES
        },
        footer = "skep user rm anna",
        mixinStandardHelpOptions = true)
final class UserRemoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "USER|ID", description = "User, or ID from skep user ls")
    private String name = "";

    UserRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(UserRoutes.REMOVE.at(name));
        daemon.awaitApplied("access");
        terminal.out().println("Revoked " + name + ".");
        return CommandLine.ExitCode.OK;
    }
}
