package io.skep.control.access.login;

import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.ProxySettings;
import org.jspecify.annotations.Nullable;

/**
 * The address of the dashboard behind the proxy.
 *
 * @param host the name that passkeys and tokens are bound to
 */
public record DashboardSite(String host, int port) {
    /** Returns the address, or null while the dashboard is not served. */
    public static @Nullable DashboardSite of(ClusterState state) {
        ProxySettings settings = RouteTable.settings(state);
        return settings.getEnabled() && !settings.getDashboardHost().isEmpty()
                ? new DashboardSite(
                        settings.getDashboardHost(), RouteTable.httpsPort(settings, settings.getDashboardHost()))
                : null;
    }

    /** Returns the origin, as browsers send it. */
    public String origin() {
        return "https://" + host + (port == RouteTable.HTTPS_PORT ? "" : ":" + port);
    }
}
