package io.skep.image;

import io.skep.common.image.MediaTypes;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import java.util.List;
import java.util.Map;

/**
 * A single-platform image to create from layers in the content store.
 *
 * @param configuration the image configuration as a JSON tree
 * @param annotations the manifest annotations
 */
public record NewImage(Map<String, ?> configuration, List<ContentDescriptor> layers, Map<String, String> annotations) {
    public NewImage(Map<String, ?> configuration, List<ContentDescriptor> layers) {
        this(configuration, layers, Map.of());
    }

    ImageDocument.Manifest manifest() {
        return new ImageDocument.Manifest(
                ContentDescriptor.of(MediaTypes.OCI_CONFIG, OciJson.write(configuration)), layers);
    }
}
