package io.skep.image.oci;

import io.skep.common.Digests;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * An OCI content descriptor: the media type, digest and size of a blob.
 *
 * @param size in bytes
 * @param platform the platform of the referenced image, if an index declares it
 */
public record ContentDescriptor(
        String mediaType, String digest, long size, Map<String, String> annotations, Optional<OciPlatform> platform) {
    public ContentDescriptor {
        annotations = Map.copyOf(annotations);
    }

    public ContentDescriptor(String mediaType, String digest, long size) {
        this(mediaType, digest, size, Map.of(), Optional.empty());
    }

    /** Computes the descriptor of a blob. */
    public static ContentDescriptor of(String mediaType, byte[] bytes) {
        return new ContentDescriptor(mediaType, Digests.of(bytes), bytes.length);
    }

    static ContentDescriptor of(OciJson json) throws IOException {
        String digest = json.string("digest");
        if (!Reference.isDigest(digest)) {
            throw new IOException("invalid digest \"" + digest + "\": only sha256 is supported");
        }
        long size = json.number("size");
        if (size < 0) {
            throw new IOException("invalid size " + size + " in descriptor of " + digest);
        }
        return new ContentDescriptor(
                json.string("mediaType"),
                digest,
                size,
                json.map("annotations"),
                json.has("platform") ? Optional.of(OciPlatform.of(json.object("platform"))) : Optional.empty());
    }

    public Map<String, Object> toJson() {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("mediaType", mediaType);
        tree.put("digest", digest);
        tree.put("size", size);
        if (!annotations.isEmpty()) {
            tree.put("annotations", new TreeMap<>(annotations));
        }
        platform.ifPresent(value -> {
            Map<String, Object> described = new LinkedHashMap<>();
            described.put("architecture", value.architecture());
            described.put("os", value.os());
            if (!value.variant().isEmpty()) {
                described.put("variant", value.variant());
            }
            if (!value.version().isEmpty()) {
                described.put("os.version", value.version());
            }
            tree.put("platform", described);
        });
        return tree;
    }
}
