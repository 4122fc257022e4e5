package io.skep.control.access.login;

import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.KnownUsers;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.DashboardLogin;
import io.skep.wire.UserCertificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * A user, with a role and credentials.
 *
 * <p>The role is stored where it is enforced: in the access rules for certificates, and in each passkey's login.
 * Credentials with different roles keep them until one role is set.
 *
 * @param roles distinct; several if the credentials differ, and none for a user who has only ever had tokens
 * @param rules the access rules, which apply to all certificates of this name
 */
public record Person(String name, List<AccessRule> roles, List<AccessRule> rules, List<UserCredential> credentials) {
    private static final String RECORD_PREFIX = "user:";

    /** Returns all users, sorted by name. */
    public static List<Person> all(ClusterState state, Instant now) {
        return matching(state, now, _ -> true);
    }

    public static Optional<Person> find(ClusterState state, Instant now, String name) {
        return matching(state, now, name::equals).stream().findAny();
    }

    private static List<Person> matching(ClusterState state, Instant now, Predicate<String> wanted) {
        Access access = Lookups.requireCluster(state).getAccess();
        Map<String, List<AccessRule>> rules =
                access.getRulesList().stream().collect(Collectors.groupingBy(AccessRule::getSubject));
        Map<String, List<UserCertificate>> certificates =
                access.getIssuedList().stream().collect(Collectors.groupingBy(UserCertificate::getUser));
        Map<String, List<DashboardLogin>> logins =
                state.dashboardLogins().values().stream().collect(Collectors.groupingBy(DashboardLogin::getUser));
        return KnownUsers.names(state).stream()
                .filter(wanted)
                .map(name -> of(
                        record(state, name),
                        rules.getOrDefault(name, List.of()),
                        certificates.getOrDefault(name, List.of()),
                        logins.getOrDefault(name, List.of()),
                        now))
                .toList();
    }

    private static Person of(
            DashboardLogin record,
            List<AccessRule> rules,
            List<UserCertificate> certificates,
            List<DashboardLogin> logins,
            Instant now) {
        List<AccessRule> roles = new ArrayList<>(rules);
        if (rules.isEmpty() && !certificates.isEmpty()) {
            roles.add(AccessRule.newBuilder().setSubject(record.getUser()).build());
        }
        List<UserCredential> credentials = new ArrayList<>();
        certificates.forEach(certificate -> credentials.add(UserCredential.of(certificate, rules, record)));
        for (DashboardLogin login : logins) {
            if (login.hasAppToken()) {
                credentials.add(UserCredential.of(login));
            } else if (carriesRole(login, now)) {
                credentials.add(UserCredential.of(login));
                roles.add(roleOf(login));
            }
        }
        if (roles.isEmpty()) {
            // The last invitation to expire, or else the record.
            logins.stream()
                    .filter(login -> !login.hasAppToken())
                    .max(Comparator.comparingLong(
                            login -> login.getInvitation().getExpiresAt().getSeconds()))
                    .ifPresent(login -> roles.add(roleOf(login)));
        }
        credentials.sort(Comparator.comparing(UserCredential::type));
        return new Person(
                record.getUser(),
                roles.stream().map(Person::normalized).distinct().toList(),
                rules,
                credentials);
    }

    /** Returns whether a login is a passkey or a valid invitation. */
    public static boolean carriesRole(DashboardLogin login, Instant now) {
        return login.hasPasskey() || DashboardLogins.isValid(login.getInvitation(), now);
    }

    /** Returns the login without a credential that keeps what belongs to the user; a new one if none is stored. */
    public static DashboardLogin record(ClusterState state, String name) {
        String id = RECORD_PREFIX + name;
        return Objects.requireNonNullElseGet(
                state.dashboardLogins().get(id),
                () -> DashboardLogin.newBuilder().setId(id).setUser(name).build());
    }

    public static boolean isRecord(DashboardLogin login) {
        return login.getId().startsWith(RECORD_PREFIX);
    }

    public static AccessRule roleOf(DashboardLogin login) {
        return DashboardLogins.caller(login).getLoginRule().toBuilder()
                .setSubject(login.getUser())
                .build();
    }

    private static AccessRule normalized(AccessRule role) {
        return role.toBuilder()
                .clearStacks()
                .addAllStacks(new TreeSet<>(role.getStacksList()))
                .clearAllowed()
                .addAllAllowed(new TreeSet<>(role.getAllowedList()))
                .build();
    }

    /**
     * Returns the role for a request that names none. It is the viewer, narrowed to the stacks that the user has, so it
     * is never stronger than such a caller expects.
     */
    public AccessRule defaultRole() {
        AccessRule.Builder role = AccessRule.newBuilder().setSubject(name);
        List<AccessRule> granted =
                roles.stream().filter(each -> each.getRole() != Role.NONE).toList();
        if (granted.isEmpty() && !roles.isEmpty()) {
            roles.forEach(each -> role.addAllStacks(each.getStacksList()));
            return normalized(role.build());
        }
        if (granted.stream().allMatch(each -> each.getStacksCount() > 0)) {
            granted.forEach(each -> role.addAllStacks(each.getStacksList()));
        }
        return normalized(role.setRole(Role.VIEWER).build());
    }
}
