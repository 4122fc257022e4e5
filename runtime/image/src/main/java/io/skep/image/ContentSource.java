package io.skep.image;

import io.skep.image.oci.Repository;
import java.io.IOException;

/** A source from which the blobs of an image are downloaded. */
@FunctionalInterface
interface ContentSource {
    /** Begins to read a content. */
    Repository.Download download(String digest, long offset) throws IOException, InterruptedException;

    /** Reports a digest mismatch. Returns whether a retry would use another source. */
    default boolean wasWrong(String digest) {
        return false;
    }
}
