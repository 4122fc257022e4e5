package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardSettings;
import io.skep.apitypes.dashboard.DashboardStatus;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyChange;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.user.UserInviteCommand;
import io.skep.common.network.ProxySyntax;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep dashboard up}: serves the dashboard behind the proxy. */
@Command(
        name = "up",
        description = {
            "Serve the dashboard from the managers, at an HTTPS name of the proxy.",
            "On a new server, add --invite: it also starts the proxy, and prints the first invitation."
        },
        footer = {"skep dashboard up skep.home", "skep dashboard up skep.home --lan-domain home --invite anna"},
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
            names = "--invite",
            paramLabel = "USER",
            description = "Start the proxy if it is off, and print an invitation for USER as an administrator")
    private @Nullable String administrator;

    @Option(
            names = "--lan-domain",
            paramLabel = "DOMAIN",
            description = "With --invite: the proxy's LAN domain, whose names get certificates from the private CA"
                    + " (default: as before, or the nodes' lan-domain)")
    private @Nullable String lanDomain;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask on a terminal before a new name makes the passkeys unusable, or access widens")
    private boolean confirmed;

    DashboardUpCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (lanDomain != null && administrator == null) {
            throw new IOException("--lan-domain needs --invite; otherwise set it with \"skep proxy up --lan-domain\"");
        }
        UserInviteCommand invitation =
                administrator == null ? null : UserInviteCommand.forAdministrator(terminal, daemon, administrator);
        announceRename(daemon.api().call(DashboardRoutes.STATUS.at()));
        if (invitation != null) {
            startProxy();
        }
        DashboardStatus status = daemon.api()
                .call(DashboardRoutes.ENABLE.at().withBody(new DashboardSettings(name, isPublic, publicLogin)));
        daemon.awaitApplied("proxy");
        terminal.out()
                .println("The dashboard's address is " + status.url() + ", for "
                        + (isPublic ? "all clients." : "LAN clients only."));
        if (publicLogin && !isPublic) {
            terminal.out().println("Its login page accepts all clients.");
        }
        if (invitation == null) {
            terminal.out().println("Invite a user with \"skep user invite USER\".");
            return CommandLine.ExitCode.OK;
        }
        requireCertificateSource();
        terminal.out()
                .println("Your devices must resolve " + name + " to a node, as by an entry in your router's DNS.\n");
        return invitation.call();
    }

    private void startProxy() throws IOException {
        if (!ProxySyntax.isHost(name)) {
            throw new IOException("invalid dashboard name \"" + name + "\": " + ProxySyntax.HOST_EXPECTED);
        }
        ProxyDetails before = daemon.api().call(HttpsProxyRoutes.STATUS.at());
        if (before.enabled() && lanDomain == null) {
            return;
        }
        ProxyChange change = new ProxyChange(null, null, lanDomain, null, List.of(), null, null, null, null);
        ProxyDetails after = daemon.api().call(HttpsProxyRoutes.ENABLE.at().withBody(change));
        terminal.out().println("The proxy is on, at the ports " + after.httpPort() + " and " + after.httpsPort() + ".");
    }

    /** Without a certificate, no browser could accept the invitation. */
    private void requireCertificateSource() throws IOException {
        for (ProxyDetails.Route route :
                daemon.api().call(HttpsProxyRoutes.STATUS.at()).routes()) {
            if (route.dashboard() && route.certificateProblemCode() == FindingCode.PROXY_CERTIFICATE_NO_SOURCE) {
                throw new IOException("nobody was invited, because " + route.host() + " gets no certificate;"
                        + " for a name in your LAN, repeat the command with --lan-domain "
                        + route.host().substring(route.host().indexOf('.') + 1)
                        + "; for a public name, first run \"skep proxy acme set\"");
            }
        }
    }

    /** A script gets only the warning. */
    private void announceRename(DashboardStatus before) throws IOException {
        String current = before.name();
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
