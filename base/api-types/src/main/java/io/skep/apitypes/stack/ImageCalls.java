package io.skep.apitypes.stack;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** The managers' requests about a node's images. */
public final class ImageCalls {
    /** Describes those of the named images that the node has. */
    public static final ApiRoute<None, Names, List<NodeImage>> FIND =
            ApiRoute.of("POST", "/skep/local-images/find").takes(Names.class).returnsList(NodeImage.class);

    /** Removes the images that neither a container nor a service needs. */
    public static final ApiRoute<PrunedImages.Query, None, PrunedImages> PRUNE = ApiRoute.of(
                    "POST", "/skep/local-images/prune")
            .withQuery(PrunedImages.Query.class)
            .returns(PrunedImages.class);

    /**
     * The images to look up.
     *
     * @param names their references
     */
    public record Names(List<String> names) {}

    private ImageCalls() {}
}
