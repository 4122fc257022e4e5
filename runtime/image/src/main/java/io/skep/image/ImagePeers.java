package io.skep.image;

import io.skep.image.oci.ContentDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.Optional;

/** Fetches manifests and blobs from other nodes of the cluster. */
@FunctionalInterface
public interface ImagePeers {
    /** Of an engine that is alone. */
    ImagePeers NONE = image -> (content, offset, fingerprint) -> Optional.empty();

    /**
     * Begins to ask for one image; nothing is sent yet.
     *
     * @param image as the user wrote it
     */
    Lookup lookup(String image);

    /** The peer requests for one image. */
    @FunctionalInterface
    interface Lookup extends AutoCloseable {
        /**
         * Asks for a part.
         *
         * @param digest of the part, or empty for what the name of the image stands for
         * @param offset of the first byte that is wanted
         * @param fingerprint of the credentials of the pull; empty for none
         * @return empty if no peer can be queried
         */
        Optional<Response> read(String digest, long offset, String fingerprint) throws InterruptedException;

        @Override
        default void close() {}
    }

    /**
     * The response to a peer request. If no node has the blob, other nodes that request it wait until this response is
     * closed.
     */
    interface Response extends AutoCloseable {
        /** Whether no node has the blob. */
        boolean isMissing();

        ContentDescriptor content();

        /** Returns when the image got its name there. */
        Instant taggedAt();

        /** Whether it was fetched with the credentials of this pull, and must not be passed on without them. */
        boolean isPrivate();

        /** Whether it is a worker's image for a manager, which must not replace one that the manager has. */
        boolean isFallback();

        InputStream in();

        @Override
        void close() throws IOException;
    }
}
