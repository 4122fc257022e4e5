package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardSettings;
import io.skep.apitypes.dashboard.DashboardStatus;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep dashboard up}: serves the dashboard behind the proxy. */
@Command(
        name = "up",
        description = "Serve the dashboard from the managers, at an HTTPS name of the proxy.",
        footer = "skep dashboard up skep.home",
        mixinStandardHelpOptions = true)
final class DashboardUpCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "DNS name; passkeys work only with the name that they were made for")
    private String name = "";

    @Option(names = "--public", description = "Accept clients outside the LAN too")
    private boolean isPublic;

    DashboardUpCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        DashboardStatus status =
                daemon.api().call(DashboardRoutes.ENABLE.at().withBody(new DashboardSettings(name, isPublic)));
        daemon.awaitApplied("proxy");
        terminal.out()
                .println("The dashboard's address is " + status.url() + ", for "
                        + (isPublic ? "all clients." : "LAN clients only."));
        terminal.out().println("Invite a user with \"skep dashboard invite USER\".");
        return CommandLine.ExitCode.OK;
    }
}
