package io.skep.cli.user;

import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.UserRoutes;
import io.skep.apitypes.user.UserSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.network.UserNames;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The cluster's users at one moment, and the warnings about them. */
public final class UserDirectory {
    private final List<UserSummary> users;

    private UserDirectory(List<UserSummary> users) {
        this.users = users;
    }

    public static UserDirectory read(DaemonClient daemon) throws IOException {
        return new UserDirectory(daemon.api().call(UserRoutes.PEOPLE.at()));
    }

    List<UserSummary> all() {
        return users;
    }

    List<String> names() {
        return all().stream().map(UserSummary::name).toList();
    }

    Optional<UserSummary> find(String name) {
        return all().stream().filter(user -> user.name().equals(name)).findAny();
    }

    /** Returns the ID of a user's credential, given its name or ID. */
    String credentialId(String user, String credential) throws IOException {
        List<String> ids = find(user)
                .orElseThrow(() -> new IOException(UserNames.unknown(user, names()) + "; see \"skep user ls\""))
                .credentials()
                .stream()
                .filter(each -> each.name().equals(credential) || each.id().equals(credential))
                .map(CredentialSummary::id)
                .toList();
        if (ids.isEmpty()) {
            throw new IOException(user + " has no credential \"" + credential + "\"; see \"skep user ls\"");
        }
        if (ids.size() > 1) {
            throw new IOException(user + " has several credentials named \"" + credential + "\"; use one of the IDs "
                    + String.join(", ", ids));
        }
        return ids.getFirst();
    }

    /** Warns of the names in a route's login that no user has. */
    public void warnOfUnknownLogins(CommandContext terminal, List<String> login) {
        UserNames.loginWarnings(login, names()).forEach(warning -> warn(terminal, warning));
    }

    void warnIfNew(CommandContext terminal, String user) {
        if (find(user).isEmpty()) {
            warn(
                    terminal,
                    UserNames.unknown(user, names()) + ", so this created a new user; to undo it: skep user rm "
                            + user);
        }
    }

    /** Prints the warnings about a file or an invitation that was created after this directory was read. */
    void reportCreated(CommandContext terminal, DaemonClient daemon, String user, RoleChoice choice) {
        if (!choice.warning().isEmpty()) {
            warn(terminal, choice.warning());
        }
        if (names().stream().anyMatch(user::equalsIgnoreCase)) {
            warnIfNew(terminal, user);
            try {
                read(daemon).find(user).ifPresent(changed -> warnIfMixed(terminal, changed));
            } catch (IOException e) {
                warn(terminal, "failed to compare the roles of " + user + "'s credentials: " + e.getMessage());
            }
        }
    }

    /** Several rules for the same certificates are deliberate, and differ from no passkey. */
    static void warnIfMixed(CommandContext terminal, UserSummary user) {
        if (user.roles().size() > 1 && hasPasskey(user)) {
            warn(
                    terminal,
                    "the credentials of " + user.name() + " have different roles: " + RoleChoice.describe(user.roles())
                            + "; give them one with \"skep user role " + user.name() + " ROLE\"");
        }
    }

    private static boolean hasPasskey(UserSummary user) {
        return user.credentials().stream()
                .anyMatch(each -> each.type() == CredentialSummary.Type.PASSKEY
                        || each.type() == CredentialSummary.Type.INVITATION);
    }

    static void warn(CommandContext terminal, String text) {
        terminal.err().println("WARNING: " + text);
    }
}
