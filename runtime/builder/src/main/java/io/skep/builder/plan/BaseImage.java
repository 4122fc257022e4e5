package io.skep.builder.plan;

import io.skep.image.oci.OciPlatform;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An image that a stage starts from or copies files from.
 *
 * @param name the display name
 * @param id the digest of the image configuration
 * @param config the image configuration as a JSON tree
 */
public record BaseImage(String name, String id, Map<String, @Nullable Object> config) {
    public OciPlatform platform() {
        return platform(config);
    }

    /** Returns the platform that the configuration of an image names. */
    public static OciPlatform platform(Map<String, @Nullable Object> document) {
        return new OciPlatform(
                Objects.toString(document.get("os"), ""),
                Objects.toString(document.get("architecture"), ""),
                Objects.toString(document.get("variant"), ""));
    }
}
