package io.skep.cli.user;

import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.user.UserSummary;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The role of a new credential.
 *
 * <p>It is the user's. Scripts may rely on {@code skep user add} without {@code --role} to make a viewer of all stacks.
 * So that command warns when it inherits more, and in a script it inherits no role that includes that viewer's.
 *
 * @param roles one, unless a file inherits several access rules
 * @param warning empty if the caller gets what they expect
 */
record RoleChoice(List<RoleGrant> roles, String warning) {
    static final String GUEST = "guest";
    static final String VIEWER = "viewer";
    static final String ADMIN = "admin";
    static final String INHERIT = "inherit";

    /** How far the caller has agreed to the user's role. */
    enum Consent {
        /** By {@code --role inherit}, or for an invitation. */
        GIVEN,
        /** For a file, with a warning that somebody reads. */
        TERMINAL,
        /** For a file, without a terminal. */
        SCRIPT
    }

    static RoleChoice of(RoleGrant role) {
        return new RoleChoice(List.of(role), "");
    }

    /** Returns the viewer that {@code --stack} or {@code --allow} alone asks for, by default of the user's stacks. */
    static RoleChoice viewer(UserSummary user, RoleGrant given) {
        List<String> stacks = given.stacks().isEmpty() ? user.defaultRole().stacks() : given.stacks();
        List<RoleGrant> roles =
                List.of(new RoleGrant(user.name(), VIEWER, stacks, List.of(), List.of(), given.allowed()));
        boolean isViewer = user.roles().stream().allMatch(role -> role.role().equals(VIEWER));
        return new RoleChoice(
                roles,
                isViewer
                        ? ""
                        : user.name() + " was " + describe(user.roles())
                                + ", but --stack or --allow without --role gives the viewer role");
    }

    static RoleChoice inherited(UserSummary user, boolean forFile, Consent consent) throws IOException {
        String name = user.name();
        if (user.roles().isEmpty()) {
            return of(RoleGrant.forStacks(name, consent == Consent.GIVEN ? GUEST : VIEWER, List.of()));
        }
        boolean sharesRules = forFile && !user.rules().isEmpty();
        List<RoleGrant> roles = sharesRules ? user.rules() : user.roles();
        String has = name + " is " + describe(roles);
        if (!sharesRules && !isSimple(roles)) {
            if (consent == Consent.GIVEN) {
                throw new IOException(has
                        + ", which one credential cannot inherit; choose its role with --role, or first run \"skep user role "
                        + name + " ROLE\"");
            }
            return of(user.defaultRole());
        }
        if (consent == Consent.GIVEN || roles.stream().noneMatch(RoleChoice::exceedsViewer)) {
            return new RoleChoice(roles, "");
        }
        if (consent == Consent.SCRIPT
                && roles.stream().anyMatch(role -> scope(role).isEmpty())) {
            return new RoleChoice(
                    List.of(user.defaultRole()),
                    name + " was " + describe(roles) + ", but without a terminal the default role is viewer"
                            + ", for all files of the user; to keep a user's role, use --role inherit");
        }
        return new RoleChoice(
                roles,
                has
                        + ", and the new credential inherits that; use --role inherit to confirm it, or --role to choose another");
    }

    /** Returns whether {@code --role}, {@code --stack} and {@code --allow} can express the roles. */
    static boolean isSimple(List<RoleGrant> roles) {
        return roles.size() == 1
                && roles.getFirst().labels().isEmpty()
                && roles.getFirst().nodes().isEmpty();
    }

    /** Returns a warning if a new role drops a limit of the user's. An admin has no scope. */
    static Optional<String> widening(UserSummary user, RoleGrant next) {
        boolean widens = !next.role().equalsIgnoreCase(ADMIN)
                && scope(next).isEmpty()
                && user.roles().stream().anyMatch(role -> !scope(role).isEmpty());
        return widens
                ? Optional.of(user.name() + " is " + describe(user.roles()) + ", and would become " + next.role()
                        + " of the whole cluster; to limit the role, use --app")
                : Optional.empty();
    }

    private static boolean exceedsViewer(RoleGrant role) {
        return !Set.of(GUEST, VIEWER).contains(role.role()) || !role.allowed().isEmpty();
    }

    RoleGrant first() {
        return roles.getFirst();
    }

    static List<String> scope(RoleGrant role) {
        return Stream.of(role.stacks(), role.labels(), role.nodes())
                .flatMap(List::stream)
                .toList();
    }

    /** Returns a text such as "operator of blog with port:80". */
    static String describe(List<RoleGrant> roles) {
        return roles.stream()
                .map(role -> role.role() + listed(" of ", scope(role)) + listed(" with ", role.allowed()))
                .collect(Collectors.joining(" and "));
    }

    private static String listed(String prefix, List<String> values) {
        return values.isEmpty() ? "" : prefix + String.join(",", values);
    }
}
