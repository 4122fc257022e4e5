package io.skep.apitypes.update;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;

/** Image updates. See <a href="../guides/image-updates.md#automatic-image-updates">automatic image updates</a>. */
public final class ImageUpdateRoutes {
    /** Lists the services with an update policy, for {@code skep update ls}. */
    public static final ApiRoute<None, None, ImageUpdateListing> LIST =
            ApiRoute.of("GET", "/skep/updates").returns(ImageUpdateListing.class);

    /** Has the leader query the registries, for {@code skep update ls --check} and {@code skep update run}. */
    public static final ApiRoute<None, ImageCheckRequest, RequestedImageChecks> CHECK = ApiRoute.of(
                    "POST", "/skep/updates/check")
            .takes(ImageCheckRequest.class)
            .returns(RequestedImageChecks.class);

    /**
     * Starts a safe update of a service to the newest image of the last check. The status is 409 if there is none.
     * {@code skep update run} uses it.
     */
    public static final ApiRoute<StartedImageUpdate.Query, None, StartedImageUpdate> RUN = ApiRoute.of(
                    "POST", "/skep/updates/{id}/run")
            .withQuery(StartedImageUpdate.Query.class)
            .returns(StartedImageUpdate.class);

    /**
     * Replaces the defaults, for {@code skep cluster apply}. An unknown field is an error. {@code Change} is
     * {@code updated} or {@code unchanged}.
     */
    public static final ApiRoute<DryRunQuery, ImageUpdateDefaults, PutResult> SET_DEFAULTS = ApiRoute.of(
                    "PUT", "/skep/updates/defaults")
            .withQuery(DryRunQuery.class)
            .takes(ImageUpdateDefaults.class)
            .returns(PutResult.class);

    private ImageUpdateRoutes() {}
}
