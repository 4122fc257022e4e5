package io.skep.apitypes.app;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** Apps. */
public final class AppRoutes {
    /**
     * Lists the apps by name, for the <a href="../guides/dashboard.md">dashboard</a>. It asks no other node, and works
     * without a quorum. An app is left out unless the caller sees all its services.
     */
    public static final ApiRoute<None, None, List<AppSummary>> LIST =
            ApiRoute.of("GET", "/skep/apps").returnsList(AppSummary.class);

    private AppRoutes() {}
}
