package io.skep.image.oci;

import io.skep.common.image.MediaTypes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** An image manifest, or an index of manifests for several platforms. */
public sealed interface ImageDocument {
    /** Far larger than any real manifest; registries reject larger ones too. */
    int BYTES_MAX = 4 << 20;

    /** The most layers that file systems can stack, which is more than Docker accepts. */
    int LAYERS_MAX = 127;

    int INDEX_MAX = 1000;

    /** Returns the blobs or manifests that this document references. */
    List<ContentDescriptor> children();

    /** An image manifest: the configuration, and the layers from the bottom up. */
    record Manifest(ContentDescriptor config, List<ContentDescriptor> layers) implements ImageDocument {
        public Manifest {
            layers = List.copyOf(layers);
        }

        @Override
        public List<ContentDescriptor> children() {
            List<ContentDescriptor> all = new ArrayList<>();
            all.add(config);
            all.addAll(layers);
            return all;
        }

        /** Serializes this as an OCI manifest. */
        public byte[] bytes(Map<String, String> annotations) {
            Map<String, Object> tree = new LinkedHashMap<>();
            tree.put("schemaVersion", 2);
            tree.put("mediaType", MediaTypes.OCI_MANIFEST);
            tree.put("config", config.toJson());
            tree.put("layers", layers.stream().map(ContentDescriptor::toJson).toList());
            if (!annotations.isEmpty()) {
                tree.put("annotations", new TreeMap<>(annotations));
            }
            return OciJson.write(tree);
        }
    }

    /** An image index (manifest list). */
    record Index(List<ContentDescriptor> manifests) implements ImageDocument {
        public Index {
            manifests = List.copyOf(manifests);
        }

        @Override
        public List<ContentDescriptor> children() {
            return manifests;
        }
    }

    /**
     * Parses a manifest or index.
     *
     * @param mediaType the expected media type; a document that declares another is rejected
     * @throws IOException if it is malformed or unsupported
     */
    static ImageDocument parse(String mediaType, byte[] text) throws IOException {
        OciJson json = OciJson.parse(text);
        if (json.number("schemaVersion") != 2) {
            throw new IOException("unsupported manifest schema version " + json.number("schemaVersion")
                    + ": only version 2 and OCI are supported; push the image again with a newer tool");
        }
        String own = json.string("mediaType");
        String kind = own.isEmpty() ? mediaType : own;
        if (!own.isEmpty() && isKnown(mediaType) && !own.equals(mediaType)) {
            throw new IOException("manifest media type " + own + " does not match content type " + mediaType);
        }
        // Reject an ambiguous document, which readers could interpret differently.
        if (json.has("manifests") && (json.has("layers") || json.has("config"))) {
            throw new IOException("invalid manifest: it has the fields of both an index and an image");
        }
        if (MediaTypes.isIndex(kind) || (!isKnown(kind) && json.has("manifests"))) {
            return new Index(descriptors(json, "manifests", INDEX_MAX));
        }
        if (!MediaTypes.isManifest(kind) && !(kind.isEmpty() && json.has("config"))) {
            throw new IOException("unsupported manifest media type: " + kind);
        }
        return manifest(json);
    }

    private static Manifest manifest(OciJson json) throws IOException {
        if (!json.has("config")) {
            throw new IOException("invalid manifest: config is missing");
        }
        ContentDescriptor config = ContentDescriptor.of(json.object("config"));
        if (!MediaTypes.isConfig(config.mediaType())) {
            throw new IOException(
                    "Encountered remote \"" + config.mediaType() + "\"(unknown) when fetching: not a container image");
        }
        List<ContentDescriptor> layers = descriptors(json, "layers", LAYERS_MAX);
        for (ContentDescriptor layer : layers) {
            if (!MediaTypes.isLayer(layer.mediaType())) {
                throw new IOException("layer " + layer.digest() + ": unsupported media type " + layer.mediaType());
            }
        }
        return new Manifest(config, layers);
    }

    private static boolean isKnown(String mediaType) {
        return MediaTypes.MANIFEST_TYPES.contains(mediaType);
    }

    private static List<ContentDescriptor> descriptors(OciJson json, String name, int max) throws IOException {
        List<OciJson> objects = json.objects(name);
        if (objects.size() > max) {
            throw new IOException("manifest has " + objects.size() + " " + name + ": the limit is " + max);
        }
        List<ContentDescriptor> descriptors = new ArrayList<>();
        for (OciJson object : objects) {
            descriptors.add(ContentDescriptor.of(object));
        }
        return descriptors;
    }
}
