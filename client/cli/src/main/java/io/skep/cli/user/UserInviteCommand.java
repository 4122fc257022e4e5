package io.skep.cli.user;

import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.InvitationLink;
import io.skep.apitypes.dashboard.InvitationRequest;
import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.UserSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.common.network.UserNames;
import io.skep.common.text.HumanDuration;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user invite}: creates an invitation. */
@Command(
        name = "invite",
        description = "Print a one-time link and QR code with which a user creates a passkey.",
        footer = {"skep user invite carla --app photos", "skep user invite ben --role operator --app shop"},
        mixinStandardHelpOptions = true)
public final class UserInviteCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Mixin
    private CredentialOptions credential = new CredentialOptions();

    @Option(names = "--all-apps", description = "Give the role for all apps, also future ones")
    private boolean allApps;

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
            description =
                    "Time until the user must log in again, up to 90d; for apps, since the last use (default: 24h)")
    private Duration sessionLifetime = Duration.ofDays(1);

    @Option(
            names = "--session-max",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time until the user must log in again even while using apps, up to 365d (default: no limit)")
    private @Nullable Duration sessionMax;

    UserInviteCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    /**
     * Returns the command that invites an administrator.
     *
     * @throws IOException if it would be rejected because of the user's name or present role
     */
    public static UserInviteCommand forAdministrator(CommandContext terminal, DaemonClient daemon, String user)
            throws IOException {
        if (!UserNames.isValid(user)) {
            throw new IOException("invalid user name \"" + user + "\": expected " + UserNames.EXPECTED);
        }
        UserSummary known = UserDirectory.read(daemon).find(user).orElse(null);
        if (known != null
                && !known.roles().stream().allMatch(role -> role.role().equals(RoleChoice.ADMIN))) {
            throw new IOException(user + " is " + RoleChoice.describe(known.roles())
                    + ", but --invite makes an administrator; to keep that role, use \"skep user invite " + user
                    + "\"");
        }
        UserInviteCommand command = new UserInviteCommand(terminal);
        command.daemon = daemon;
        command.user = user;
        command.credential = CredentialOptions.withRole(RoleChoice.ADMIN);
        return command;
    }

    @Override
    public Integer call() throws IOException {
        UserDirectory users = UserDirectory.read(daemon);
        RoleChoice choice = credential.choose(users, user, false);
        RoleGrant role = choice.first();
        UserSummary known = users.find(user).orElse(null);
        if (known != null) {
            requireSameRole(known, role);
        }
        InvitationRequest request = new InvitationRequest(
                user,
                role.role(),
                role.stacks(),
                allApps,
                role.allowed(),
                TimeUnit.NANOSECONDS.convert(lifetime),
                TimeUnit.NANOSECONDS.convert(sessionLifetime),
                sessionMax == null ? null : TimeUnit.NANOSECONDS.convert(sessionMax),
                credential.name());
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
                    .println("This link logs in " + user + " as " + RoleChoice.describe(choice.roles())
                            + (role.stacks().isEmpty() && !role.role().equalsIgnoreCase(RoleChoice.ADMIN)
                                    ? ", for all apps"
                                    : "")
                            + ". It works once, and expires in "
                            + HumanDuration.format(lifetime).toLowerCase(Locale.ROOT) + ".");
            terminal.out()
                    .println(
                            sessionMax == null
                                    ? "Using an app extends a session without limit; --session-max sets one."
                                    : "Using an app extends a session, but not beyond --session-max after its login.");
        }
        users.reportCreated(terminal, daemon, user, choice);
        return CommandLine.ExitCode.OK;
    }

    /** A user with one role keeps one. A role that no rule or credential has is simply replaced. */
    private void requireSameRole(UserSummary known, RoleGrant wanted) throws IOException {
        boolean isInUse = !known.rules().isEmpty()
                || known.credentials().stream().anyMatch(each -> each.type() != CredentialSummary.Type.TOKEN);
        if (!isInUse || !RoleChoice.isSimple(known.roles())) {
            return;
        }
        RoleGrant current = known.roles().getFirst();
        if (!current.role().equalsIgnoreCase(wanted.role())
                || !Set.copyOf(current.stacks()).equals(Set.copyOf(wanted.stacks()))
                || !Set.copyOf(current.allowed()).equals(Set.copyOf(wanted.allowed()))) {
            throw new IOException(user + " is " + RoleChoice.describe(known.roles())
                    + "; omit --role, --app and --allow to keep that, or first run \"skep user role " + user
                    + " ROLE\"");
        }
    }
}
