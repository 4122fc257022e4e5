package io.skep.apitypes.stack;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** Stacks. These requests prepare a deployment, and manage the images of stacks. */
public final class StackRoutes {
    /**
     * Runs the requests of a deployment as a dry run. It uses a copy of the state, with the same validation and access
     * rules, and changes nothing. The status is 200 even if a request would fail. {@code skep stack deploy} and
     * {@code diff} use it.
     */
    public static final ApiRoute<None, StackCheckRequest, StackCheckResult> CHECK = ApiRoute.of(
                    "POST", "/skep/stacks/check")
            .takes(StackCheckRequest.class)
            .returns(StackCheckResult.class);

    /**
     * Lists the volumes that an image declares. The manager reads its own copy, or else that of another node or the
     * registry, with {@code X-Registry-Auth}. {@code skep stack deploy} and {@code diff} use it.
     */
    public static final ApiRoute<DeclaredVolumes.Query, None, DeclaredVolumes> IMAGE_VOLUMES = ApiRoute.of(
                    "GET", "/skep/image-volumes/{name...}")
            .withQuery(DeclaredVolumes.Query.class)
            .returns(DeclaredVolumes.class);

    /**
     * Builds an image from directories of this node, and pushes it. <a
     * href="../guides/image-updates.md#build-images">Followed stacks</a> use it.
     *
     * <p>The response is a stream like that of {@code POST /build}. Its last line has the image's digest or an error.
     * The build history has no record of it.
     */
    public static final ApiRoute<None, DirectoryBuildRequest, BuildOutputLine> BUILD = ApiRoute.of(
                    "POST", "/skep/build")
            .takes(DirectoryBuildRequest.class)
            .returnsLines(BuildOutputLine.class, "application/json");

    /**
     * Looks up the images that {@code skep compose up} uses. For each tag, that is the image that the stack has
     * deployed, unless the tag has been pulled or built on a manager since.
     */
    public static final ApiRoute<None, KeptImages.Request, KeptImages> KEPT_IMAGES = ApiRoute.of(
                    "POST", "/skep/stacks/{name}/images/lookup")
            .takes(KeptImages.Request.class)
            .returns(KeptImages.class);

    /** Lists the images of a stack's replicas, except for services that are down. */
    public static final ApiRoute<None, None, List<ReplicaImage>> IMAGES =
            ApiRoute.of("GET", "/skep/stacks/{name}/images").returnsList(ReplicaImage.class);

    /**
     * Pulls an image to this node, with {@code X-Registry-Auth}. The response is that of {@code POST /images/create},
     * which only administrators may call.
     */
    public static final ApiRoute<ImagePullQuery, None, None> PULL_IMAGE = ApiRoute.of(
                    "POST", "/skep/image-pulls/{name...}")
            .withQuery(ImagePullQuery.class)
            .returnsBytes("application/json");

    /** Removes the images that no container, service or kept deployment needs, on all Skep nodes that are ready. */
    public static final ApiRoute<PrunedImages.Query, None, List<PrunedImages>> PRUNE_IMAGES = ApiRoute.of(
                    "POST", "/skep/images/prune")
            .withQuery(PrunedImages.Query.class)
            .returnsList(PrunedImages.class);

    private StackRoutes() {}
}
