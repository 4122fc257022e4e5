package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep dashboard revoke}: removes logins. */
@Command(
        name = "revoke",
        description = {
            "Revoke all logins of a user, or one login, and end their sessions.",
            "\"skep user rm\" also revokes files."
        },
        footer = "skep dashboard revoke anna",
        mixinStandardHelpOptions = true)
final class DashboardRevokeCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "USER|ID", description = "User, or ID of a login")
    private String name = "";

    DashboardRevokeCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(DashboardRoutes.REVOKE.at(name));
        daemon.awaitApplied("access");
        terminal.out().println("Revoked " + name + ".");
        return CommandLine.ExitCode.OK;
    }
}
