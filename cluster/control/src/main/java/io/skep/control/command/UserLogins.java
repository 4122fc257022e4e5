package io.skep.control.command;

import com.google.protobuf.Message;
import io.skep.common.text.ControlCharacters;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.Person;
import io.skep.control.access.login.UserApps;
import io.skep.control.access.login.UserCredential;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.OlderNodes;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.DashboardLogin;
import io.skep.wire.FollowedStack;
import io.skep.wire.ImageWatch;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Changes the logins of a {@link Person}, so that the role outlasts a lost passkey or an expired invitation. Beyond
 * {@value #RECORDS_MAX} records of users, the least recently changed one is dropped.
 */
final class UserLogins {
    private static final int RECORDS_MAX = 2000;
    private static final int NAME_LENGTH_MAX = 64;

    private final Transaction transaction;
    private final Instant now;

    UserLogins(Transaction transaction, Instant now) {
        this.transaction = transaction;
        this.now = now;
    }

    /** Checks a credential's name, which is empty for the default. */
    static void checkName(String name) {
        if (name.length() > NAME_LENGTH_MAX
                || !name.equals(name.strip())
                || name.chars().anyMatch(ControlCharacters::isControl)) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "invalid credential name: expected up to " + NAME_LENGTH_MAX
                            + " characters, without control characters or surrounding spaces");
        }
    }

    /** Removes all logins of a user, or one by its ID. Returns whether there was any. */
    boolean remove(String name) {
        DashboardLogin one = transaction.state().dashboardLogins().get(name);
        List<DashboardLogin> all = of(name);
        all.forEach(this::delete);
        if (one != null) {
            delete(one);
            if (Person.carriesRole(one, now)) {
                remember(Person.roleOf(one));
            }
        }
        return one != null || !all.isEmpty();
    }

    /** Like {@link #remove}, for a user whose certificates stay valid. */
    void revoke(String name) {
        DashboardLogin record = Person.record(transaction.state(), name);
        if (record.getCertificateUsesCount() > 0) {
            of(name).stream().filter(login -> !Person.isRecord(login)).forEach(this::delete);
        } else {
            var _ = remove(name);
        }
    }

    void removeExpiredInvitations() {
        Set<String> users = transaction.state().dashboardLogins().values().stream()
                .filter(this::isExpired)
                .map(DashboardLogin::getUser)
                .collect(Collectors.toSet());
        Person.all(transaction.state(), now).stream()
                .filter(person -> users.contains(person.name()))
                .forEach(person -> remember(person.roles().getFirst()));
    }

    private boolean isExpired(DashboardLogin login) {
        return login.hasInvitation() && !Person.carriesRole(login, now);
    }

    /** Keeps a role in the user's record, unless a rule or a credential has one. */
    private void remember(AccessRule role) {
        String user = role.getSubject();
        forgetRole(user);
        boolean isCarried = Person.find(transaction.state(), now, user)
                .filter(person -> !person.rules().isEmpty()
                        || person.credentials().stream().anyMatch(each -> each.type() != UserCredential.Type.TOKEN))
                .isPresent();
        if (!isCarried) {
            putRecord(withRole(Person.record(transaction.state(), user), role));
        }
    }

    /** Drops the role that no credential has, so that it cannot return after the user has had another. */
    void forgetRole(String user) {
        for (DashboardLogin login : of(user)) {
            if (login.getCertificateUsesCount() > 0) {
                put(withRole(login, AccessRule.getDefaultInstance()));
            } else if (Person.isRecord(login) || isExpired(login)) {
                delete(login);
            }
        }
    }

    /** Gives all passkeys and invitations of the subject a role. The access rules must have it already. */
    void setRole(AccessRule role) {
        Map<String, ApiCaller> callers = new HashMap<>();
        for (DashboardLogin login : of(role.getSubject())) {
            if (Person.carriesRole(login, now)) {
                DashboardLogin changed = withRole(login, role);
                put(changed);
                callers.put(login.getId(), DashboardLogins.caller(changed));
            }
        }
        remember(role);
        // Work on a login's behalf has a copy of its role, and would otherwise stop as if it had been revoked.
        replace(
                callers,
                Kind.FOLLOWED_STACK,
                FollowedStack::getOwner,
                (stack, owner) -> stack.toBuilder().setOwner(owner).build());
        replace(
                callers,
                Kind.IMAGE_WATCH,
                ImageWatch::getOwner,
                (watch, owner) -> watch.toBuilder().setOwner(owner).build());
        replace(
                callers,
                Kind.STACK_UPDATE,
                update -> update.hasFinishedAt() ? ApiCaller.getDefaultInstance() : update.getCaller(),
                (update, caller) -> update.toBuilder().setCaller(caller).build());
    }

    private <T extends Message> void replace(
            Map<String, ApiCaller> callers,
            Kind<T> kind,
            Function<T, ApiCaller> callerOf,
            BiFunction<T, ApiCaller, T> withCaller) {
        for (T object : transaction.state().table(kind).values()) {
            ApiCaller caller = callers.get(callerOf.apply(object).getLoginId());
            if (caller != null) {
                transaction.put(kind, withCaller.apply(object, caller));
            }
        }
    }

    /** Names a login, and returns whether it exists. */
    boolean rename(String id, String name) {
        DashboardLogin login = transaction.state().dashboardLogins().get(id);
        if (login == null || Person.isRecord(login)) {
            return false;
        }
        put(login.toBuilder().setName(name).build());
        return true;
    }

    void putRecord(DashboardLogin record) {
        transaction.state().dashboardLogins().values().stream()
                .filter(other -> Person.isRecord(other) && !other.getId().equals(record.getId()))
                .sorted(Comparator.comparingLong(
                        other -> -other.getMeta().getVersion().getIndex()))
                .skip(RECORDS_MAX - 1)
                .forEach(this::delete);
        put(record);
    }

    private static DashboardLogin withRole(DashboardLogin login, AccessRule role) {
        return login.toBuilder()
                .setRole(role.getRoleValue())
                .clearStacks()
                .addAllStacks(role.getStacksList())
                .clearAllowed()
                .addAllAllowed(role.getAllowedList())
                .build();
    }

    private List<DashboardLogin> of(String user) {
        return transaction.state().dashboardLogins().values().stream()
                .filter(login -> login.getUser().equals(user))
                .toList();
    }

    void put(DashboardLogin login) {
        if (UserApps.isLimited(login)) {
            Cluster cluster = Lookups.requireCluster(transaction.state());
            Cluster raised = OlderNodes.withCurrentLevel(transaction.state(), cluster, "a user with only some apps");
            if (!raised.equals(cluster)) {
                transaction.put(Kind.CLUSTER, raised);
            }
        }
        transaction.put(Kind.DASHBOARD_LOGIN, login);
    }

    /** Returns whether a user's passkeys open apps outside their stacks, which a further one then does too. */
    boolean opensAllApps(String user) {
        return of(user).stream()
                .anyMatch(login -> login.hasPasskey() && login.getStacksCount() > 0 && !UserApps.isLimited(login));
    }

    private void delete(DashboardLogin login) {
        transaction.remove(Kind.DASHBOARD_LOGIN, login.getId());
    }
}
