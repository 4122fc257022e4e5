package io.skep.cli.user;

import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.user.UserSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.user.RoleChoice.Consent;
import io.skep.common.network.UserNames;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The name and the role of a new file or passkey. */
final class CredentialOptions {
    @Option(names = "--name", paramLabel = "NAME", description = "Name of the credential, such as laptop")
    private String name = "";

    @Option(
            names = "--role",
            paramLabel = "ROLE",
            description =
                    "guest (only for passkeys), viewer, operator, admin, or inherit (default: the user's role; for a new user, viewer with a file and guest with a passkey)")
    private @Nullable String role;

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

    static CredentialOptions withRole(String role) {
        CredentialOptions options = new CredentialOptions();
        options.role = role;
        return options;
    }

    String name() {
        return name;
    }

    boolean namesRole() {
        return role != null && !asksToInherit();
    }

    private boolean asksToInherit() {
        return RoleChoice.INHERIT.equalsIgnoreCase(role);
    }

    RoleChoice choose(UserDirectory users, String user, boolean forFile) throws IOException {
        boolean asked = asksToInherit();
        boolean hasDetails = !stacks.isEmpty() || !allowed.isEmpty();
        if (asked && hasDetails) {
            throw new IOException("conflicting options: --role inherit takes no --stack or --allow");
        }
        RoleGrant given = new RoleGrant(
                user,
                role != null && !asked ? role : forFile ? RoleChoice.VIEWER : RoleChoice.GUEST,
                stacks,
                List.of(),
                List.of(),
                allowed);
        if (namesRole()) {
            return RoleChoice.of(given);
        }
        if (hasDetails) {
            return users.find(user)
                    .filter(_ -> forFile)
                    .map(existing -> RoleChoice.viewer(existing, given))
                    .orElseGet(() -> RoleChoice.of(given));
        }
        UserSummary known = users.find(user).orElse(null);
        if (known == null) {
            if (asked) {
                throw new IOException(
                        UserNames.unknown(user, users.names()) + "; choose the role of a new user with --role");
            }
            return RoleChoice.of(given);
        }
        Consent implied = CommandContext.hasTerminal() ? Consent.TERMINAL : Consent.SCRIPT;
        return RoleChoice.inherited(known, forFile, asked || !forFile ? Consent.GIVEN : implied);
    }
}
