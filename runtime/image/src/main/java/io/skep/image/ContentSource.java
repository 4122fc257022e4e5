package io.skep.image;

import io.skep.image.oci.Repository;
import java.io.IOException;

/** Where the contents of an image come from. */
@FunctionalInterface
interface ContentSource {
    /** Begins to read a content. */
    Repository.Download download(String digest, long offset) throws IOException, InterruptedException;

    /** Hears that what came was something else; returns whether it may come from another place. */
    default boolean wasWrong(String digest) {
        return false;
    }
}
