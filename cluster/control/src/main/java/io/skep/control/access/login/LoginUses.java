package io.skep.control.access.login;

import io.skep.common.Times;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import io.skep.wire.LoginUse;
import java.time.Instant;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/** Records the uses that nodes' proxies report: a session is extended, and a passkey or token gets its last use. */
public final class LoginUses {
    private static final int INTERVAL_SECONDS_MAX = 3600;
    private static final int REPORTS_PER_LIFETIME = 10;
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private LoginUses() {}

    /** Returns the time between a node's reports of one credential, each of which is a Raft write. */
    static int intervalSeconds(DashboardLogin login) {
        return login.hasAppToken()
                ? INTERVAL_SECONDS_MAX
                : Math.clamp(login.getSessionLifetime().getSeconds() / REPORTS_PER_LIFETIME, 1, INTERVAL_SECONDS_MAX);
    }

    /** A repeated report changes nothing, and none revives a session that has ended. */
    public static void record(Transaction transaction, Instant now, List<LoginUse> reported) {
        if (reported.isEmpty()) {
            return;
        }
        Map<String, Instant> uses = new HashMap<>();
        for (LoginUse use : reported) {
            uses.put(
                    use.getCredential(),
                    Instant.ofEpochSecond(Math.clamp(use.getEpochSecond(), 0, now.getEpochSecond())));
        }
        DashboardSite site = DashboardSite.of(transaction.state());
        for (DashboardLogin login : transaction.state().dashboardLogins().values()) {
            DashboardLogin.Builder changed = login.toBuilder();
            if (login.hasAppToken()) {
                Instant used =
                        uses.get(HEX.formatHex(login.getAppToken().getHash().toByteArray()));
                if (used != null) {
                    setLastUse(changed, used);
                }
            } else if (site != null) {
                for (DashboardToken.Builder session : changed.getSessionsBuilderList()) {
                    Instant used =
                            uses.get(AppLogins.session(site, session.getHash()).getId());
                    if (used != null) {
                        setLastUse(changed, used);
                        extend(session, endAfterUse(login, session.build(), used), now);
                    }
                }
            }
            if (!changed.build().equals(login)) {
                transaction.put(Kind.DASHBOARD_LOGIN, changed.build());
            }
        }
    }

    private static void setLastUse(DashboardLogin.Builder login, Instant used) {
        if (used.isAfter(Times.of(login.getLastLoginAt()))) {
            login.setLastLoginAt(Times.of(used));
        }
    }

    private static Instant endAfterUse(DashboardLogin login, DashboardToken session, Instant used) {
        long lifetime = login.getSessionLifetime().getSeconds();
        Instant end = used.plusSeconds(lifetime);
        if (!login.hasSessionMax()) {
            return end;
        }
        // An extension leaves the original expiry, which thus gives the session's start.
        Instant limit = Times.of(session.getExpiresAt())
                .plusSeconds(login.getSessionMax().getSeconds() - lifetime);
        return end.isBefore(limit) ? end : limit;
    }

    private static void extend(DashboardToken.Builder session, Instant until, Instant now) {
        Instant expiry = DashboardLogins.expiry(session.build());
        if (now.isBefore(expiry) && until.isAfter(expiry)) {
            session.setExtendedUntil(Times.of(until));
        }
    }
}
