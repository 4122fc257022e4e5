package io.skep.control.access.login;

import com.google.protobuf.ByteString;
import io.skep.common.Times;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** Looks up the dashboard's invitations, logins and sessions. Expired ones stay stored until a later change. */
public final class DashboardLogins {
    public static final String INVALID_INVITATION =
            "this invitation has expired, or was used or revoked; ask an administrator for a new one";
    public static final String UNKNOWN_PASSKEY =
            "this passkey is unknown or was revoked; ask an administrator for a new invitation";

    /** The role that opens apps behind the login, and nothing else. */
    public static final String GUEST = "guest";

    private DashboardLogins() {}

    public static boolean isGuest(DashboardLogin login) {
        return login.getRole() == AccessRule.Role.NONE_VALUE;
    }

    public static String roleName(DashboardLogin login) {
        return isGuest(login)
                ? GUEST
                : caller(login).getLoginRule().getRole().name().toLowerCase(Locale.ROOT);
    }

    /** Returns the logins that have a passkey, a token or a valid invitation. */
    public static Stream<DashboardLogin> usable(ClusterState state, Instant now) {
        return state.dashboardLogins().values().stream()
                .filter(login -> login.hasPasskey() || login.hasAppToken() || isValid(login.getInvitation(), now));
    }

    public static Optional<DashboardLogin> byInvitation(ClusterState state, ByteString hash, Instant now) {
        return usable(state, now)
                .filter(login -> matches(login.getInvitation(), hash, now))
                .findFirst();
    }

    public static Optional<DashboardLogin> bySession(ClusterState state, ByteString hash, Instant now) {
        return usable(state, now).filter(login -> hasSession(login, hash, now)).findFirst();
    }

    /** Ignores a session's extension, so that an app's open page cannot prolong its user's control of the cluster. */
    public static boolean opensDashboard(DashboardLogin login, ByteString hash, Instant now) {
        return login.getSessionsList().stream()
                .anyMatch(session -> session.getHash().equals(hash) && now.isBefore(Times.of(session.getExpiresAt())));
    }

    private static boolean hasSession(DashboardLogin login, ByteString hash, Instant now) {
        return login.getSessionsList().stream().anyMatch(session -> matches(session, hash, now));
    }

    /** Returns the sessions that have not expired, oldest first. */
    public static List<DashboardToken> sessions(DashboardLogin login, Instant now) {
        return login.getSessionsList().stream()
                .filter(session -> isValid(session, now))
                .toList();
    }

    private static boolean matches(DashboardToken token, ByteString hash, Instant now) {
        return token.getHash().equals(hash) && isValid(token, now);
    }

    public static boolean isValid(DashboardToken token, Instant now) {
        return token.hasExpiresAt() && now.isBefore(expiry(token));
    }

    /** Returns when an invitation ends, or a session with its extension. */
    public static Instant expiry(DashboardToken token) {
        return Times.of(token.hasExtendedUntil() ? token.getExtendedUntil() : token.getExpiresAt());
    }

    /** Returns a login's identity. Its prefix distinguishes it from a certificate of the same name in the audit log. */
    public static ApiCaller caller(DashboardLogin login) {
        String name = "dashboard:" + login.getUser();
        return ApiCaller.newBuilder()
                .setName(name)
                .setLoginId(login.getId())
                .setLoginRule(AccessRule.newBuilder()
                        .setSubject(name)
                        .setRoleValue(login.getRole())
                        .addAllStacks(login.getStacksList())
                        .addAllAllowed(login.getAllowedList()))
                .build();
    }

    /** Returns whether a caller's login exists, with the permissions that the caller names. */
    public static boolean isCurrent(ClusterState state, ApiCaller caller) {
        DashboardLogin login = state.dashboardLogins().get(caller.getLoginId());
        return login != null && login.hasPasskey() && caller(login).equals(caller);
    }
}
