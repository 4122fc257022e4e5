package io.skep.image;

import io.skep.image.oci.ContentDescriptor;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.Optional;

/** The port to other nodes that may have an image, or parts of it. */
@FunctionalInterface
public interface ImagePeers {
    /** Of an engine that is alone. */
    ImagePeers NONE = image -> (content, offset, fingerprint) -> Optional.empty();

    /**
     * Begins to ask for one image; nothing is sent yet.
     *
     * @param image as the user wrote it
     */
    Asking ask(String image);

    /** Questions about one image. */
    @FunctionalInterface
    interface Asking extends AutoCloseable {
        /**
         * Asks for a part.
         *
         * @param digest of the part, or empty for what the name of the image stands for
         * @param offset of the first byte that is wanted
         * @param fingerprint of the credentials of the pull; empty for none
         * @return nothing when nobody can be asked
         */
        Optional<Answer> read(String digest, long offset, String fingerprint) throws InterruptedException;

        @Override
        default void close() {}
    }

    /** What another node has. Until it is closed, nodes that ask for a part that nobody has wait for this one. */
    interface Answer extends AutoCloseable {
        /** Whether nobody has it. */
        boolean isNowhere();

        ContentDescriptor content();

        /** Returns when the image got its name there. */
        Instant named();

        /** Whether it was fetched with the credentials of this pull, and must not be passed on without them. */
        boolean isPrivate();

        /** Whether it is a worker's image for a manager, which must not replace one that the manager has. */
        boolean isFallback();

        InputStream in();

        @Override
        void close() throws IOException;
    }
}
