package io.skep.apitypes.registry;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Cluster registry. Managers also serve the registry itself, the OCI distribution API, under {@code /v2/}. See the <a
 * href="../guides/builds.md#registry">registry guide</a>.
 */
public final class RegistryRoutes {
    /** Returns the registry's settings and images. */
    public static final ApiRoute<None, None, RegistryOverview> STATUS =
            ApiRoute.of("GET", "/skep/registry").returns(RegistryOverview.class);

    /**
     * Changes the settings, or removes one image. An operator may only use {@code Remove}; other changes need the admin
     * role.
     */
    public static final ApiRoute<None, RegistryChange, None> CHANGE =
            ApiRoute.of("POST", "/skep/registry").takes(RegistryChange.class);

    private RegistryRoutes() {}
}
