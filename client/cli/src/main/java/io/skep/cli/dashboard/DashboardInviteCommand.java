package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.InvitationLink;
import io.skep.apitypes.dashboard.InvitationRequest;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.HumanDuration;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep dashboard invite}: creates an invitation. */
@Command(
        name = "invite",
        description = "Print a one-time link and QR code with which a user creates a passkey.",
        footer = {"skep dashboard invite anna", "skep dashboard invite ben --role operator --stack shop"},
        mixinStandardHelpOptions = true)
final class DashboardInviteCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description = "guest (only apps behind the login), viewer, operator or admin (default: viewer)")
    private String role = "viewer";

    @Option(names = "--stack", paramLabel = "STACK", description = "Limit the role to this stack (repeatable)")
    private List<String> stacks = new ArrayList<>();

    @Option(
            names = "--allow",
            paramLabel = "GRANT",
            description = "Further permission, as in skep access grant (repeatable)")
    private List<String> allowed = new ArrayList<>();

    @Option(
            names = "--expires",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Lifetime of the link, up to 7d (default: 1h)")
    private Duration lifetime = Duration.ofHours(1);

    @Option(
            names = "--session",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time until the user must log in again, up to 90d (default: 24h)")
    private Duration sessionLifetime = Duration.ofDays(1);

    DashboardInviteCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        InvitationRequest request = new InvitationRequest(
                user,
                role,
                stacks,
                allowed,
                TimeUnit.NANOSECONDS.convert(lifetime),
                TimeUnit.NANOSECONDS.convert(sessionLifetime));
        JsonView json = daemon.api().json(DashboardRoutes.INVITE.at().withBody(request));
        InvitationLink invitation = DashboardRoutes.INVITE.response().read(json);
        if (format.isJson()) {
            terminal.printJson(json);
        } else {
            terminal.out().println(invitation.url());
            String root = invitation.rootUrl();
            if (!root.isEmpty()) {
                // A link of its own, because the token must not reach a page that is served over plain HTTP.
                terminal.out().println("\n1. On a new device, first install the cluster's root certificate: " + root);
                TerminalQrCode.lines(root).forEach(terminal.out()::println);
                terminal.out().println("SHA-256 fingerprint: " + invitation.rootFingerprint());
                terminal.out().println("\n2. Open the invitation:");
            }
            TerminalQrCode.lines(invitation.url()).forEach(terminal.out()::println);
            terminal.out()
                    .println("This link logs in " + user + " as " + role + ". It works once, and expires in "
                            + HumanDuration.format(lifetime).toLowerCase(Locale.ROOT) + ".");
        }
        return CommandLine.ExitCode.OK;
    }
}
