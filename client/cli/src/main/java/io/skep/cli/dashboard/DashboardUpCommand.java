package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardSettings;
import io.skep.apitypes.dashboard.DashboardStatus;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.List;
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

    @Option(
            names = "--public-login",
            description = "Let clients outside the LAN log in to apps, but not use the dashboard")
    private boolean publicLogin;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask on a terminal before a new name makes the passkeys unusable, or access widens")
    private boolean confirmed;

    DashboardUpCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        announceRename(daemon.api().call(DashboardRoutes.STATUS.at()));
        DashboardStatus status = daemon.api()
                .call(DashboardRoutes.ENABLE.at().withBody(new DashboardSettings(name, isPublic, publicLogin)));
        if (publicLogin && !status.isPublic() && !status.publicLogin()) {
            throw new IOException("the dashboard is up for LAN clients only, because this manager does not support"
                    + " --public-login; upgrade Skep on the managers");
        }
        daemon.awaitApplied("proxy");
        terminal.out()
                .println("The dashboard's address is " + status.url() + ", for "
                        + (isPublic ? "all clients." : "LAN clients only."));
        if (publicLogin && !isPublic) {
            terminal.out().println("Its login page accepts all clients.");
        }
        terminal.out().println("Invite a user with \"skep user invite USER\".");
        return CommandLine.ExitCode.OK;
    }

    /** A script gets only the warning. */
    private void announceRename(DashboardStatus before) throws IOException {
        // Managers before 0.5.0 report only the URL.
        String current = before.name().isEmpty() ? before.url().replaceAll("^https://|:[0-9]+$", "") : before.name();
        List<String> users = before.logins().stream()
                .map(DashboardStatus.Login::user)
                .distinct()
                .toList();
        if (current.isEmpty()
                || users.isEmpty()
                || current.equalsIgnoreCase(name.strip().replaceFirst("\\.$", ""))) {
            return;
        }
        terminal.err()
                .println("WARNING: passkeys, invitations and sessions for " + current + " do not work at " + name
                        + ". These users lose the dashboard and their apps until you invite them again, or return to "
                        + current + ": " + String.join(", ", users));
        if (!confirmed && CommandContext.hasTerminal()) {
            Confirmation.require(terminal, "nothing was changed");
        }
    }
}
