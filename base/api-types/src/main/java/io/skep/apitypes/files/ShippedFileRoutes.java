package io.skep.apitypes.files;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Shipped files.
 *
 * <p>{@code skep stack deploy} and {@code skep stack diff} use these endpoints for <a
 * href="../guides/storage.md#project-files">project files</a>. A tree consists of an index and of parts with the files'
 * content. The caller must be an operator of the stack. Send all requests of one upload to the same manager.
 */
public final class ShippedFileRoutes {
    private static final String BYTES = "application/octet-stream";
    private static final String TREE = "/skep/files/trees/{digest}";

    /** Returns the parts that this manager lacks. */
    public static final ApiRoute<FilesOfStack, PartDigests, MissingParts> MISSING = ApiRoute.of(
                    "POST", "/skep/files/missing")
            .withQuery(FilesOfStack.class)
            .takes(PartDigests.class)
            .returns(MissingParts.class);

    /** Stores a part of at most 16 MiB. The status is 400 if it does not match its digest. */
    public static final ApiRoute<FilesOfStack, None, None> PUT_PART = ApiRoute.of("PUT", "/skep/files/parts/{digest}")
            .withQuery(FilesOfStack.class)
            .takesBytes(BYTES)
            .returnsNoBody(200);

    /**
     * Stores a tree's index. The status is 400 if it is invalid or a part is missing, and 503 if no second manager
     * takes it.
     */
    public static final ApiRoute<FilesOfStack, None, None> PUT_TREE = ApiRoute.of("PUT", TREE)
            .withQuery(FilesOfStack.class)
            .takesBytes(BYTES)
            .returnsNoBody(200);

    /** Returns a tree's index. The status is 404 unless the whole tree is stored. */
    public static final ApiRoute<FilesOfStack, None, None> GET_TREE =
            ApiRoute.of("GET", TREE).withQuery(FilesOfStack.class).returnsBytes(BYTES);

    /** Checks for a tree. The status is 404 unless the whole tree is stored. */
    public static final ApiRoute<FilesOfStack, None, None> CHECK_TREE =
            ApiRoute.of("HEAD", TREE).withQuery(FilesOfStack.class).returnsNoBody(200);

    /**
     * Compares a tree with a pinned volume. The body is the tree's index. The status is 503 if the volume's node is
     * unreachable.
     */
    public static final ApiRoute<FilesOfStack, None, VolumeComparison> COMPARE = ApiRoute.of(
                    "POST", "/skep/volumes/{name}/files/compare")
            .withQuery(FilesOfStack.class)
            .takesBytes(BYTES)
            .returns(VolumeComparison.class);

    private ShippedFileRoutes() {}
}
