package io.skep.apitypes.rotation;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Rotation of secrets and configs. {@code skep secret} and {@code skep config} use these endpoints. A service spec may
 * keep an old version, but cannot add one.
 */
public final class RotationRoutes {
    /** Makes the version of a secret with the given content current, and creates it if there is none. */
    public static final ApiRoute<None, RotateRequest, RotateResponse> ROTATE_SECRET = ApiRoute.of(
                    "POST", "/skep/secrets/{name}/rotate")
            .takes(RotateRequest.class)
            .returns(RotateResponse.class);

    /** Lists the versions of a secret. */
    public static final ApiRoute<None, None, VersionList> SECRET_VERSIONS =
            ApiRoute.of("GET", "/skep/secrets/{name}/versions").returns(VersionList.class);

    /** Makes the version of a config with the given content current, and creates it if there is none. */
    public static final ApiRoute<None, RotateRequest, RotateResponse> ROTATE_CONFIG = ApiRoute.of(
                    "POST", "/skep/configs/{name}/rotate")
            .takes(RotateRequest.class)
            .returns(RotateResponse.class);

    /** Lists the versions of a config. */
    public static final ApiRoute<None, None, VersionList> CONFIG_VERSIONS =
            ApiRoute.of("GET", "/skep/configs/{name}/versions").returns(VersionList.class);

    private RotationRoutes() {}

    /** Returns the route for the kind {@code secret} or {@code config}. */
    public static ApiRoute<None, RotateRequest, RotateResponse> rotate(String kind) {
        return kind.equals("secret") ? ROTATE_SECRET : ROTATE_CONFIG;
    }

    public static ApiRoute<None, None, VersionList> versions(String kind) {
        return kind.equals("secret") ? SECRET_VERSIONS : CONFIG_VERSIONS;
    }
}
