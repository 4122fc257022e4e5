package io.skep.control.access.login;

import com.google.protobuf.ByteString;
import io.skep.common.Digests;
import io.skep.common.Times;
import io.skep.common.network.ProxySyntax;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DashboardToken;
import io.skep.wire.ProxyLogins;
import io.skep.wire.ProxyRoute;
import java.util.HexFormat;
import java.util.List;

/** The login in front of apps. An app's session is derived from the dashboard's. */
public final class AppLogins {
    private static final int ID_BYTES = 8;

    private AppLogins() {}

    /** Returns the sessions and tokens for the proxies; nothing while no route has a login. */
    public static ProxyLogins of(ClusterState state, RouteTable routes) {
        if (!isInUse(routes)) {
            return ProxyLogins.getDefaultInstance();
        }
        DashboardSite site = DashboardSite.of(state);
        ProxyLogins.Builder logins = ProxyLogins.newBuilder().setDashboardOrigin(site == null ? "" : site.origin());
        logins.setAppInQuery(true).addAllUserApps(new UserApps(state).describe());
        for (DashboardLogin login : state.dashboardLogins().values()) {
            int interval = LoginUses.intervalSeconds(login);
            if (login.hasAppToken()) {
                logins.addTokensBuilder()
                        .setReportIntervalSeconds(interval)
                        .setUser(login.getUser())
                        .setHash(login.getAppToken().getHash());
            } else if (site != null) {
                for (DashboardToken session : login.getSessionsList()) {
                    logins.addSessions(session(site, session.getHash()).toBuilder()
                            .setUser(login.getUser())
                            .setReportIntervalSeconds(interval)
                            .setExpiresAt(Times.of(DashboardLogins.expiry(session))));
                }
            }
        }
        return logins.build();
    }

    /** Returns the ID and key for a session of the dashboard. Like that session, they end with its name. */
    public static ProxyLogins.Session session(DashboardSite site, ByteString tokenHash) {
        byte[] key = Digests.sha256()
                .digest(tokenHash.concat(ByteString.copyFromUtf8(site.host())).toByteArray());
        return ProxyLogins.Session.newBuilder()
                .setId(HexFormat.of().formatHex(Digests.sha256().digest(key), 0, ID_BYTES))
                .setKey(ByteString.copyFrom(key))
                .build();
    }

    /** Returns a value by which a node confirms that it enforces these logins. */
    public static String digest(ProxyLogins logins) {
        return HexFormat.of().formatHex(Digests.sha256().digest(logins.toByteArray()));
    }

    /** Returns the digest that nodes must confirm; empty while no route has a login. */
    public static String expectedDigest(ClusterState state) {
        RouteTable routes = RouteTable.of(state);
        return isInUse(routes) ? digest(of(state, routes)) : "";
    }

    private static boolean isInUse(RouteTable routes) {
        return routes.routes().stream().anyMatch(route -> route.getOptions().hasLogin());
    }

    /** Returns the routes with a login that serve a name, directly or by a wildcard. */
    public static List<ProxyRoute> routesFor(RouteTable routes, String host) {
        if (!ProxySyntax.isHost(host)) {
            return List.of();
        }
        return routes.routesOf(routes.hosts().contains(host) ? host : host.replaceFirst("[^.]+", "*")).stream()
                .filter(route -> route.getOptions().hasLogin())
                .toList();
    }

    /** Returns whether a route has a login whose label includes a user. See also {@link UserApps}. */
    public static boolean lists(ProxyRoute route, String user) {
        List<String> users = route.getOptions().getLogin().getUsersList();
        return route.getOptions().hasLogin() && (users.isEmpty() || users.contains(user));
    }
}
