package io.skep.image;

import io.skep.image.distribution.Repository;
import java.io.IOException;

/** A source from which the blobs of an image are downloaded. */
@FunctionalInterface
interface BlobSource {
    /** Opens a blob for reading at an offset. */
    Repository.Download download(String digest, long offset) throws IOException, InterruptedException;

    /** Reports a digest mismatch. Returns whether a retry would use another source. */
    default boolean onDigestMismatch(String digest) {
        return false;
    }
}
