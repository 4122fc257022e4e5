package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep dashboard down}: stops the dashboard behind the proxy. */
@Command(
        name = "down",
        description = "Stop the managers' dashboard, and end all sessions. Passkeys are kept.",
        footer = "skep dashboard down",
        mixinStandardHelpOptions = true)
final class DashboardDownCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    DashboardDownCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(DashboardRoutes.DISABLE.at());
        daemon.awaitApplied("proxy");
        terminal.out().println("The managers no longer serve the dashboard.");
        return CommandLine.ExitCode.OK;
    }
}
