package io.skep.image;

import io.skep.common.MediaTypes;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Json;
import java.util.List;
import java.util.Map;

/**
 * An image for one platform that is to be made of layers in the content store.
 *
 * @param configuration as a tree
 * @param annotations of its manifest
 */
public record NewImage(Map<String, ?> configuration, List<ContentDescriptor> layers, Map<String, String> annotations) {
    public NewImage(Map<String, ?> configuration, List<ContentDescriptor> layers) {
        this(configuration, layers, Map.of());
    }

    ImageDocument.Manifest manifest() {
        return new ImageDocument.Manifest(
                ContentDescriptor.of(MediaTypes.OCI_CONFIG, Json.write(configuration)), layers);
    }
}
