package io.skep.apitypes.dashboard;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Dashboard. The managers serve the <a href="../guides/dashboard.md">dashboard</a> at a name of the HTTPS proxy. */
public final class DashboardRoutes {
    /** Returns the dashboard's address and logins, for {@code skep dashboard ls}. */
    public static final ApiRoute<None, None, DashboardStatus> STATUS =
            ApiRoute.of("GET", "/skep/dashboard").returns(DashboardStatus.class);

    /** Starts the dashboard, for {@code skep dashboard up}. */
    public static final ApiRoute<None, DashboardSettings, DashboardStatus> ENABLE = ApiRoute.of(
                    "POST", "/skep/dashboard")
            .takes(DashboardSettings.class)
            .returns(DashboardStatus.class);

    /** Stops the dashboard and ends all sessions, for {@code skep dashboard down}. */
    public static final ApiRoute<None, None, None> DISABLE = ApiRoute.of("DELETE", "/skep/dashboard");

    /** Creates an invitation, for {@code skep user invite}. The status is 409 while the dashboard has no address. */
    public static final ApiRoute<None, InvitationRequest, InvitationLink> INVITE = ApiRoute.of(
                    "POST", "/skep/dashboard/logins")
            .takes(InvitationRequest.class)
            .returns(InvitationLink.class)
            .withStatus(201);

    /** Revokes all logins of a user, or one login by its ID. {@code skep dashboard revoke} uses it. */
    public static final ApiRoute<None, None, None> REVOKE = ApiRoute.of("DELETE", "/skep/dashboard/logins/{name}");

    private DashboardRoutes() {}
}
