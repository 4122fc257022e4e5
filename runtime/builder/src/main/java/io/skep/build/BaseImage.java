package io.skep.build;

import io.skep.image.oci.Platform;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An image that a stage starts from or copies files from.
 *
 * @param name the display name
 * @param id the digest of the image configuration
 * @param document the image configuration as a JSON tree
 */
public record BaseImage(String name, String id, Map<String, @Nullable Object> document) {
    public Platform platform() {
        return platform(document);
    }

    /** Returns the platform that the configuration of an image names. */
    static Platform platform(Map<String, @Nullable Object> document) {
        return new Platform(
                Objects.toString(document.get("os"), ""),
                Objects.toString(document.get("architecture"), ""),
                Objects.toString(document.get("variant"), ""));
    }
}
