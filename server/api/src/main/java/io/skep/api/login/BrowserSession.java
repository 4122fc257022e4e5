package io.skep.api.login;

import com.google.protobuf.ByteString;
import io.skep.apitypes.ApiException;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.access.login.DashboardSite;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.DashboardLogin;
import org.jspecify.annotations.Nullable;

/**
 * The session for which the dashboard's process uses an API connection.
 *
 * @param client the browser's address
 */
public record BrowserSession(ApiCaller caller, String user, String client, DashboardSite site, ByteString tokenHash) {
    /** Returns false once the session no longer opens the dashboard. It needs no quorum, and does not block. */
    public boolean isValid(@Nullable ClusterAccess cluster) {
        if (cluster == null) {
            return false;
        }
        ClusterState state = cluster.localState();
        DashboardLogin login = state.dashboardLogins().get(caller.getLoginId());
        return login != null
                && DashboardLogins.caller(login).equals(caller)
                && site.equals(DashboardSite.of(state))
                && DashboardLogins.opensDashboard(login, tokenHash, cluster.now());
    }

    boolean isGuest() {
        return caller.getLoginRule().getRole() == AccessRule.Role.NONE;
    }

    /** Returns the error for a request without a valid session. */
    public static ApiException missing() {
        return new ApiException(401, "your session has ended; log in again");
    }
}
