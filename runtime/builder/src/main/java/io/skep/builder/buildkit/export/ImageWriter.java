package io.skep.builder.buildkit.export;

import io.skep.builder.Builder;
import io.skep.builder.ExternalCache;
import io.skep.common.image.MediaTypes;
import io.skep.engine.workspace.BuildContents;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Writes the blobs of one output to the content store: layers, configurations, manifests, attestations and index. */
final class ImageWriter {
    private static final String EMPTY_CONFIG = "application/vnd.oci.empty.v1+json";
    private static final String ATTESTATION_ARTIFACT = "application/vnd.docker.attestation.manifest.v1+json";
    private static final String IN_TOTO = "application/vnd.in-toto+json";
    private static final String UNKNOWN = "unknown";

    private final BuildContents contents;
    private final Format format;
    private final Map<String, ContentDescriptor> blobs = new LinkedHashMap<>();

    /**
     * The options that decide the bytes of an image.
     *
     * @param oci OCI media types, not Docker's
     * @param artifact whether attestations are OCI artifacts, not images of an unknown platform
     */
    record Format(boolean oci, boolean artifact, LayerCompression compression) {
        static final String OCI_TYPES = "oci-mediatypes";
        static final String ARTIFACT = "oci-artifact";

        static boolean isOption(String name) {
            return name.equals(OCI_TYPES) || name.equals(ARTIFACT) || LayerCompression.OPTIONS.contains(name);
        }

        static Format of(OutputOptions options) {
            Format format = new Format(
                    options.flag(OCI_TYPES, true), options.flag(ARTIFACT, false), LayerCompression.of(options));
            if (format.artifact && !format.oci) {
                throw options.invalid(ARTIFACT, "it requires " + OCI_TYPES + "=true");
            }
            return format;
        }
    }

    ImageWriter(BuildContents contents, Format format) {
        this.contents = contents;
        this.format = format;
    }

    /** Returns all written blobs, each after the blobs that it refers to. */
    List<ContentDescriptor> blobs() {
        return List.copyOf(blobs.values());
    }

    /** Returns the layers in the requested compression. */
    List<ContentDescriptor> layers(Builder.Result built) throws IOException, InterruptedException {
        Set<String> own =
                built.steps().stream().map(ExternalCache.CacheRecord::diffId).collect(Collectors.toSet());
        List<ContentDescriptor> layers = new ArrayList<>();
        for (int i = 0; i < built.files().layers().size(); i++) {
            String diffId = built.files().diffIds().get(i);
            layers.add(
                    format.compression().apply(built.files().layers().get(i), diffId, own.contains(diffId), contents));
        }
        return layers;
    }

    /** Writes an image for one platform and returns its manifest. */
    ContentDescriptor writeImage(Builder.Result built, Map<String, String> annotations)
            throws IOException, InterruptedException {
        List<ContentDescriptor> layers = new ArrayList<>();
        for (ContentDescriptor layer : layers(built)) {
            blobs.putIfAbsent(layer.digest(), layer);
            layers.add(new ContentDescriptor(
                    LayerCompression.mediaType(layer, format.oci()),
                    layer.digest(),
                    layer.size(),
                    layer.annotations(),
                    Optional.empty()));
        }
        return manifest(write(configType(), built.config(), List.of()), layers, annotated(annotations));
    }

    /** Writes the attestation manifest for an in-toto statement and returns its entry for the index. */
    ContentDescriptor writeAttestation(ContentDescriptor subject, String predicateType, Map<String, Object> statement)
            throws IOException, InterruptedException {
        ContentDescriptor layer = entry(
                write(IN_TOTO, statement, List.of()),
                Map.of("in-toto.io/predicate-type", predicateType),
                Optional.empty());
        Map<String, Object> config = new TreeMap<>();
        Map<String, Object> more = new TreeMap<>();
        if (format.artifact()) {
            more.put("artifactType", ATTESTATION_ARTIFACT);
            more.put("subject", subject.toJson());
        } else {
            config.put("architecture", UNKNOWN);
            config.put("os", UNKNOWN);
            config.put("config", Map.of());
            config.put("rootfs", new TreeMap<>(Map.of("type", "layers", "diff_ids", List.of(layer.digest()))));
        }
        return entry(
                manifest(
                        write(format.artifact() ? EMPTY_CONFIG : configType(), config, List.of()),
                        List.of(layer),
                        more),
                Map.of(
                        "vnd.docker.reference.type",
                        "attestation-manifest",
                        "vnd.docker.reference.digest",
                        subject.digest()),
                Optional.of(new OciPlatform(UNKNOWN, UNKNOWN, "")));
    }

    ContentDescriptor writeIndex(List<ContentDescriptor> entries, Map<String, String> annotations)
            throws IOException, InterruptedException {
        String mediaType = format.oci() ? MediaTypes.OCI_INDEX : MediaTypes.DOCKER_INDEX;
        Map<String, Object> index = document(mediaType);
        index.put("manifests", entries.stream().map(ContentDescriptor::toJson).toList());
        index.putAll(annotated(annotations));
        return write(mediaType, index, entries);
    }

    /** Returns a blob's descriptor for its manifest or index. */
    static ContentDescriptor entry(
            ContentDescriptor blob, Map<String, String> annotations, Optional<OciPlatform> platform) {
        return new ContentDescriptor(blob.mediaType(), blob.digest(), blob.size(), annotations, platform);
    }

    private String configType() {
        return format.oci() ? MediaTypes.OCI_CONFIG : MediaTypes.DOCKER_CONFIG;
    }

    private ContentDescriptor manifest(
            ContentDescriptor config, List<ContentDescriptor> layers, Map<String, Object> more)
            throws IOException, InterruptedException {
        String mediaType = format.oci() ? MediaTypes.OCI_MANIFEST : MediaTypes.DOCKER_MANIFEST;
        Map<String, Object> manifest = document(mediaType);
        manifest.put("config", config.toJson());
        manifest.put("layers", layers.stream().map(ContentDescriptor::toJson).toList());
        manifest.putAll(more);
        List<ContentDescriptor> children = new ArrayList<>(layers);
        children.addFirst(config);
        return write(mediaType, manifest, children);
    }

    private static Map<String, Object> document(String mediaType) {
        Map<String, Object> document = new LinkedHashMap<>();
        document.put("schemaVersion", 2);
        document.put("mediaType", mediaType);
        return document;
    }

    private static Map<String, Object> annotated(Map<String, String> annotations) {
        return annotations.isEmpty() ? Map.of() : Map.of("annotations", new TreeMap<>(annotations));
    }

    private ContentDescriptor write(String mediaType, Object json, List<ContentDescriptor> children)
            throws IOException, InterruptedException {
        ContentDescriptor blob = contents.write(mediaType, OciJson.write(json), children);
        blobs.putIfAbsent(blob.digest(), blob);
        return blob;
    }
}
