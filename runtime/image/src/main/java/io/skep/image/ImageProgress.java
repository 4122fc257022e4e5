package io.skep.image;

import io.skep.image.oci.ContentDescriptor;

/** A progress event of an image operation. */
public sealed interface ImageProgress {
    /**
     * The status of the operation or of one layer.
     *
     * @param id a short layer ID or a tag; empty for the whole operation
     */
    record Status(String id, String text) implements ImageProgress {}

    /**
     * The transfer progress of a layer.
     *
     * @param total the size in bytes, or 0 if unknown
     */
    record Transfer(String id, String text, long current, long total) implements ImageProgress {}

    /** Text to print verbatim. */
    record Output(String text) implements ImageProgress {}

    /** An image was built. */
    record Built(String id) implements ImageProgress {}

    /** A single manifest was pushed instead of its index, because some of the index's content is missing locally. */
    record PushedInsteadOfIndex(ContentDescriptor index, ContentDescriptor manifest) implements ImageProgress {}

    /** A tag was pushed. */
    record Pushed(String tag, String digest, long size) implements ImageProgress {}
}
