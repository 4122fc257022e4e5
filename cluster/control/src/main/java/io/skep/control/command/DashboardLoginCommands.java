package io.skep.control.command;

import com.google.protobuf.ByteString;
import io.skep.common.Times;
import io.skep.common.network.UserNames;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.Person;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.network.proxy.ProxyCommands;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import io.skep.wire.UpdateDashboardLogins;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Handles the dashboard's address, invitations, passkeys and sessions. A cluster has at most {@value #LOGINS_MAX}
 * logins. Each has at most {@value #SESSIONS_MAX} sessions; a further one ends the oldest.
 */
final class DashboardLoginCommands {
    private static final int LOGINS_MAX = 256;
    private static final int SESSIONS_MAX = 16;
    private static final Duration INVITATION_LIFETIME_MAX = Duration.ofDays(7);
    private static final Duration SESSION_LIFETIME_MAX = Duration.ofDays(90);
    private static final Duration SESSION_LIMIT_MAX = Duration.ofDays(365);

    private final Transaction transaction;
    private final Instant now;

    private DashboardLoginCommands(Transaction transaction, Instant now) {
        this.transaction = transaction;
        this.now = now;
    }

    static CommandResult update(Transaction transaction, Instant now, UpdateDashboardLogins change) {
        DashboardLoginCommands commands = new DashboardLoginCommands(transaction, now);
        switch (change.getChangeCase()) {
            case INVITE -> commands.invite(change.getInvite());
            case ADD_TOKEN -> commands.addToken(change.getAddToken());
            case REGISTER -> commands.register(change.getRegister());
            case LOG_IN -> commands.logIn(change.getLogIn());
            case LOG_OUT -> commands.logOut(change.getLogOut());
            case REVOKE -> commands.revoke(change.getRevoke());
            case ENABLE -> commands.enable(change.getEnable());
            case DISABLE -> commands.disable();
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResults.empty();
    }

    private void invite(UpdateDashboardLogins.Invite invite) {
        DashboardLogin login = invite.getLogin();
        checkNew(login);
        List<String> allowed =
                AccessCommands.validatedRole(Person.roleOf(login)).getAllowedList();
        checkLifetime("invitation", invite.getLifetime().getSeconds(), INVITATION_LIFETIME_MAX);
        checkLifetime("session", login.getSessionLifetime().getSeconds(), SESSION_LIFETIME_MAX);
        DashboardLogin.Builder stored = login.toBuilder();
        if (login.hasSessionMax()) {
            checkLifetime("maximum session", login.getSessionMax().getSeconds(), SESSION_LIMIT_MAX);
            if (login.getSessionMax().getSeconds() < login.getSessionLifetime().getSeconds()) {
                stored.setSessionLifetime(login.getSessionMax());
            }
        }
        UserLogins logins = new UserLogins(transaction, now);
        logins.removeExpiredInvitations();
        logins.forgetRole(login.getUser());
        logins.put(stored.clearAllowed()
                .addAllAllowed(allowed)
                .setLimitsApps(!logins.opensAllApps(login.getUser()))
                .setInvitation(token(
                        login.getInvitation().getHash(), invite.getLifetime().getSeconds()))
                .build());
    }

    private void addToken(DashboardLogin login) {
        checkNew(login);
        put(login.toBuilder());
    }

    private void checkNew(DashboardLogin login) {
        UserLogins.checkName(login.getName());
        if (!UserNames.isValid(login.getUser())) {
            throw new CommandException(Code.INVALID_ARGUMENT, "invalid user name: expected " + UserNames.EXPECTED);
        }
        if (DashboardLogins.usable(transaction.state(), now).count() >= LOGINS_MAX) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "limit of " + LOGINS_MAX + " dashboard logins reached; remove some with \"skep user rm\"");
        }
    }

    private static void checkLifetime(String what, long seconds, Duration max) {
        if (seconds < 1 || seconds > max.toSeconds()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "invalid " + what + " lifetime: expected 1 second to " + max.toDays() + " days");
        }
    }

    private void register(UpdateDashboardLogins.Register register) {
        DashboardLogin login = DashboardLogins.byInvitation(transaction.state(), register.getInvitationHash(), now)
                .orElseThrow(() -> new CommandException(Code.PERMISSION_DENIED, DashboardLogins.INVALID_INVITATION));
        put(withSession(login, register.getSessionHash()).clearInvitation().setPasskey(register.getPasskey()));
    }

    private void logIn(UpdateDashboardLogins.LogIn logIn) {
        DashboardLogin login = transaction.state().dashboardLogins().get(logIn.getLoginId());
        if (login == null || !login.hasPasskey()) {
            throw new CommandException(Code.PERMISSION_DENIED, DashboardLogins.UNKNOWN_PASSKEY);
        }
        // Passkeys that are synchronized between devices always report zero.
        int known = login.getPasskey().getSignCount();
        if (known != 0 && Integer.compareUnsigned(logIn.getSignCount(), known) <= 0) {
            throw new CommandException(
                    Code.PERMISSION_DENIED,
                    "the passkey's signature counter did not increase, so it may have been copied;"
                            + " ask an administrator to revoke it");
        }
        put(withSession(login, logIn.getSessionHash())
                .setPasskey(login.getPasskey().toBuilder().setSignCount(logIn.getSignCount())));
    }

    private DashboardLogin.Builder withSession(DashboardLogin login, ByteString hash) {
        List<DashboardToken> sessions = DashboardLogins.sessions(login, now);
        return login.toBuilder()
                .clearSessions()
                .addAllSessions(sessions.subList(Math.max(0, sessions.size() - SESSIONS_MAX + 1), sessions.size()))
                .addSessions(token(hash, login.getSessionLifetime().getSeconds()))
                .setLastLoginAt(Times.of(now));
    }

    private DashboardToken token(ByteString hash, long lifetimeSeconds) {
        return DashboardToken.newBuilder()
                .setHash(hash)
                .setExpiresAt(Times.of(now.plusSeconds(lifetimeSeconds)))
                .build();
    }

    private void logOut(ByteString hash) {
        DashboardLogins.bySession(transaction.state(), hash, now).ifPresent(login -> {
            List<DashboardToken> others = login.getSessionsList().stream()
                    .filter(session -> !session.getHash().equals(hash))
                    .toList();
            put(login.toBuilder().clearSessions().addAllSessions(others));
        });
    }

    private void revoke(String name) {
        if (DashboardLogins.usable(transaction.state(), now)
                .noneMatch(
                        login -> login.getUser().equals(name) || login.getId().equals(name))) {
            throw new CommandException(
                    Code.NOT_FOUND, "no dashboard login found for " + name + "; list them with \"skep dashboard ls\"");
        }
        new UserLogins(transaction, now).revoke(name);
    }

    private void enable(UpdateDashboardLogins.Enable enable) {
        if (!RouteTable.settings(transaction.state()).getEnabled()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "the dashboard needs the proxy; start it with \"skep proxy up\"");
        }
        if (enable.getHost().isBlank()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "missing dashboard name: expected a DNS name such as skep.home");
        }
        ProxyCommands.setDashboard(transaction, enable.getHost(), enable.getPublic(), enable.getPublicLogin());
        Cluster cluster = Lookups.requireCluster(transaction.state());
        if (!cluster.hasDashboardKeys()) {
            transaction.put(
                    Kind.CLUSTER,
                    cluster.toBuilder().setDashboardKeys(enable.getKeys()).build());
        }
    }

    private void disable() {
        ProxyCommands.setDashboard(transaction, "", false, false);
        Cluster cluster = Lookups.requireCluster(transaction.state());
        transaction.put(Kind.CLUSTER, cluster.toBuilder().clearDashboardKeys().build());
        for (DashboardLogin login : transaction.state().dashboardLogins().values()) {
            put(login.toBuilder().clearSessions());
        }
    }

    private void put(DashboardLogin.Builder login) {
        transaction.put(Kind.DASHBOARD_LOGIN, login.build());
    }
}
