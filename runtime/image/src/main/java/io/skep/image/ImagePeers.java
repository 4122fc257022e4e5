package io.skep.image;

import io.skep.image.oci.ContentDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.Optional;

/** Fetches manifests and blobs from other nodes of the cluster. */
@FunctionalInterface
public interface ImagePeers {
    /** For an engine without peers. */
    ImagePeers NONE = image -> (content, offset, fingerprint) -> Optional.empty();

    /**
     * Creates a lookup for one image without sending a request.
     *
     * @param image as the user wrote it
     */
    Lookup lookup(String image);

    /** The peer requests for one image. */
    @FunctionalInterface
    interface Lookup extends AutoCloseable {
        /**
         * Requests a blob or manifest.
         *
         * @param digest empty to resolve the image name
         * @param offset of the first byte to read
         * @param fingerprint of the pull's credentials; empty for none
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

        /** Returns when the image was tagged on the peer. */
        Instant taggedAt();

        /** Whether the blob was fetched with this pull's credentials, and must not be served without them. */
        boolean isPrivate();

        /** Whether a worker serves this image to a manager. It must not replace the manager's own image. */
        boolean isFallback();

        /**
         * Whether the cluster keeps this version for a service, so that it stands in for whatever the registry says.
         */
        boolean isKept();

        InputStream in();

        @Override
        void close() throws IOException;
    }
}
