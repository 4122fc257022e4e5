package io.skep.build;

import io.skep.image.oci.Platform;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An image that a build begins with or takes files from.
 *
 * @param name as it is to be shown
 * @param id the digest of its configuration
 * @param document its configuration as a tree, as images hold it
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
