package io.skep.apitypes.access;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Access control. See the <a href="../guides/access-control.md">guide</a> for roles and permissions. */
public final class AccessRoutes {
    /** Returns the rules and the revoked certificates, for {@code skep access ls}. */
    public static final ApiRoute<None, None, AccessSettings> LIST =
            ApiRoute.of("GET", "/skep/access").returns(AccessSettings.class);

    /**
     * Changes access control, for {@code skep access grant}, {@code revoke}, {@code socket}, {@code enable} and
     * {@code disable}. A change that would lock out the caller fails with 400.
     */
    public static final ApiRoute<None, AccessChange, None> CHANGE =
            ApiRoute.of("POST", "/skep/access").takes(AccessChange.class);

    /**
     * Checks whether a user could run a docker command if access control were enabled. {@code skep access check} uses
     * it.
     */
    public static final ApiRoute<None, AccessCheckRequest, AccessDecision> CHECK = ApiRoute.of(
                    "POST", "/skep/access/check")
            .takes(AccessCheckRequest.class)
            .returns(AccessDecision.class);

    /** Returns the caller's name and role. The dashboard and {@code skep user import} use it. */
    public static final ApiRoute<OwnAccess.Query, None, OwnAccess> SELF = ApiRoute.of("GET", "/skep/access/self")
            .withQuery(OwnAccess.Query.class)
            .returns(OwnAccess.class);

    /** Returns the last entries of this node's audit log, for {@code skep access log}. All nodes serve it. */
    public static final ApiRoute<AuditEntries.Query, None, AuditEntries> LOG = ApiRoute.of("GET", "/skep/access/log")
            .withQuery(AuditEntries.Query.class)
            .returns(AuditEntries.class);

    private AccessRoutes() {}
}
