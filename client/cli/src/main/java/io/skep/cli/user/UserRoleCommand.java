package io.skep.cli.user;

import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.UserRole;
import io.skep.apitypes.user.UserRoutes;
import io.skep.apitypes.user.UserSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.command.WideningPrompt;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user role}: changes a user's role. */
@Command(
        name = "role",
        description = {"Set the role of a user, for all files and passkeys.", DaemonClient.AWAITS_NODES},
        footer = {"skep user role anna viewer", "skep user role ben operator --stack shop"},
        mixinStandardHelpOptions = true)
final class UserRoleCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Parameters(
            index = "1",
            paramLabel = "ROLE",
            description = "guest (only apps behind the login), viewer, operator or admin")
    private String role = "";

    @Option(
            names = {"--app", "--stack"},
            paramLabel = "APP",
            description = "Limit the role to this app (repeatable)")
    private List<String> stacks = new ArrayList<>();

    @Option(
            names = "--allow",
            paramLabel = "GRANT",
            description = "Further permission, as in skep access grant (repeatable)")
    private List<String> allowed = new ArrayList<>();

    @Mixin
    private WideningOption yes = new WideningOption();

    UserRoleCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        UserAddCommand.checkUserName(user);
        UserDirectory users = UserDirectory.read(daemon);
        RoleGrant granted = new RoleGrant(user, role, stacks, List.of(), List.of(), allowed);
        Optional<String> widening = users.find(user).flatMap(known -> RoleChoice.widening(known, granted));
        if (widening.isPresent() && !new WideningPrompt(terminal, yes.isConfirmed()).accepts(List.of(widening.get()))) {
            throw new IOException("not confirmed, and the role stays as it is");
        }
        daemon.api().call(UserRoutes.SET_ROLE.at(user).withBody(new UserRole(role, stacks, allowed)));
        daemon.awaitApplied("access");
        terminal.out().println(user + " is now " + RoleChoice.describe(List.of(granted)) + ".");
        if (users.find(user).filter(UserRoleCommand::usesCertificates).isPresent()
                && !daemon.api().call(AccessRoutes.LIST.at()).enabled()) {
            UserDirectory.warn(
                    terminal,
                    "the user's files have the admin role while access control is disabled; run \"skep access enable\"");
        }
        return CommandLine.ExitCode.OK;
    }

    private static boolean usesCertificates(UserSummary user) {
        return !user.rules().isEmpty()
                || user.credentials().stream().anyMatch(each -> each.type() == CredentialSummary.Type.CERTIFICATE);
    }
}
