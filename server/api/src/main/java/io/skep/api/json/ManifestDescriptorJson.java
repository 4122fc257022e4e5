package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.common.ApiVersion;
import io.skep.common.image.MediaTypes;
import io.skep.engine.Engine;
import io.skep.engine.record.ContainerRecord;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Adds {@code ImageManifestDescriptor} (API 1.48) to the containers of one response; reads each manifest once. */
public final class ManifestDescriptorJson {
    private final Engine engine;
    private final ApiVersion version;
    private final Map<String, Optional<ContentDescriptor>> byDigest = new HashMap<>();

    public ManifestDescriptorJson(Engine engine, ApiVersion version) {
        this.engine = engine;
        this.version = version;
    }

    public void write(JsonOut out, ContainerRecord container) {
        if (!version.before(1, 48) && !container.getManifestDigest().isEmpty()) {
            byDigest.computeIfAbsent(container.getManifestDigest(), digest -> read(digest, container.getPlatform()))
                    .ifPresent(manifest -> out.tree("ImageManifestDescriptor", manifest.toJson()));
        }
    }

    private Optional<ContentDescriptor> read(String digest, String platform) {
        try {
            byte[] manifest = engine.images().builds().read(digest, 0, ImageDocument.BYTES_MAX);
            String mediaType = OciJson.parse(manifest).string("mediaType");
            return Optional.of(new ContentDescriptor(
                    mediaType.isEmpty() ? MediaTypes.OCI_MANIFEST : mediaType,
                    digest,
                    manifest.length,
                    Map.of(),
                    Optional.of(OciPlatform.parse(platform))));
        } catch (IOException | IllegalArgumentException e) {
            // The image was removed by force, or names no platform. The field is optional.
            return Optional.empty();
        }
    }
}
