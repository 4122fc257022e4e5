package io.skep.apitypes.registry;

import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.json.Unsigned;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A change of the cluster registry. An absent setting keeps its value.
 *
 * @param enabled whether the registry is running
 * @param port its port on each node's loopback; required the first time
 * @param keepDays days until a tag expires; 0 for never
 * @param pullThrough the upstream registries to cache
 * @param removeImages whether to also remove all images
 * @param remove an image to remove, as {@code NAME[:TAG]} or {@code NAME@DIGEST}; all other fields are then ignored
 */
public record RegistryChange(
        @Nullable Boolean enabled,
        @Unsigned @Nullable Integer port,
        @Unsigned @Nullable Integer keepDays,
        @Nullable List<String> pullThrough,
        @OmitEmpty boolean removeImages,
        @Nullable String remove) {
    public static RegistryChange enable(int port, int keepDays, List<String> pullThrough) {
        return new RegistryChange(true, port, keepDays, pullThrough, false, null);
    }

    public static RegistryChange disable(boolean removeImages) {
        return new RegistryChange(false, null, null, null, removeImages, null);
    }

    public static RegistryChange removalOf(String image) {
        return new RegistryChange(null, null, null, null, false, image);
    }
}
