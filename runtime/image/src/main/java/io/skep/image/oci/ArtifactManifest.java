package io.skep.image.oci;

import io.skep.common.image.MediaTypes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * A manifest as a registry sees it. It need not describe an image: signatures, charts and caches are stored too.
 *
 * @param mediaType the media type of the manifest
 * @param blobs the referenced blobs
 * @param manifests the referenced manifests, if it is an index
 * @param subject the digest of the manifest that it refers to; empty for none
 * @param artifactType the type of the artifact
 */
public record ArtifactManifest(
        String mediaType,
        List<ContentDescriptor> blobs,
        List<ContentDescriptor> manifests,
        String subject,
        String artifactType,
        Map<String, String> annotations) {
    private static final int PARTS_MAX = 4000;

    public ArtifactManifest {
        blobs = List.copyOf(blobs);
        manifests = List.copyOf(manifests);
        annotations = Map.copyOf(annotations);
    }

    /**
     * Parses a manifest.
     *
     * @param contentType the Content-Type header; the manifest may omit its own media type
     */
    public static ArtifactManifest parse(String contentType, byte[] text) throws IOException {
        String sentAs = withoutParameters(contentType);
        OciJson json = OciJson.parse(text);
        if (json.number("schemaVersion") != 2) {
            throw new IOException(
                    "unsupported manifest schema version " + json.number("schemaVersion") + ": expected 2");
        }
        String own = json.string("mediaType");
        if (!own.isEmpty() && !sentAs.isEmpty() && !own.equals(sentAs)) {
            throw new IOException("manifest media type " + own + " does not match content type " + sentAs);
        }
        String mediaType = own.isEmpty() ? sentAs : own;
        if (mediaType.isEmpty()) {
            mediaType = json.has("manifests") ? MediaTypes.OCI_INDEX : MediaTypes.OCI_MANIFEST;
        }
        if (!MediaTypes.MANIFEST_TYPES.contains(mediaType)) {
            throw new IOException("unsupported manifest media type \"" + mediaType + "\"");
        }
        List<ContentDescriptor> blobs = new ArrayList<>();
        List<ContentDescriptor> manifests = new ArrayList<>();
        String artifactType = json.string("artifactType");
        if (MediaTypes.isIndex(mediaType)) {
            List<ContentDescriptor> entries = new ArrayList<>();
            add(json, "manifests", entries);
            for (ContentDescriptor entry : entries) {
                // A BuildKit cache is an index that lists layers and a configuration.
                boolean manifest = entry.mediaType().isEmpty() || MediaTypes.MANIFEST_TYPES.contains(entry.mediaType());
                (manifest ? manifests : blobs).add(entry);
            }
        } else {
            if (!json.has("config")) {
                throw new IOException("invalid manifest: config is missing");
            }
            ContentDescriptor config = ContentDescriptor.of(json.object("config"));
            blobs.add(config);
            artifactType = artifactType.isEmpty() ? config.mediaType() : artifactType;
            add(json, "layers", blobs);
        }
        String subject = json.has("subject")
                ? ContentDescriptor.of(json.object("subject")).digest()
                : "";
        return new ArtifactManifest(mediaType, blobs, manifests, subject, artifactType, json.map("annotations"));
    }

    /** Returns the media type of a Content-Type header, which may have parameters such as a charset. */
    public static String withoutParameters(String contentType) {
        int end = contentType.indexOf(';');
        return (end < 0 ? contentType : contentType.substring(0, end)).strip().toLowerCase(Locale.ROOT);
    }

    private static void add(OciJson json, String name, List<ContentDescriptor> into) throws IOException {
        List<OciJson> objects = json.objects(name);
        if (objects.size() > PARTS_MAX) {
            throw new IOException("manifest has " + objects.size() + " " + name + ": the limit is " + PARTS_MAX);
        }
        for (OciJson object : objects) {
            // Skip non-distributable layers, which are downloaded from their own URLs.
            if (object.strings("urls").isEmpty()) {
                into.add(ContentDescriptor.of(object));
            }
        }
    }
}
