package io.skep.e2e.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.image.oci.OciPlatform;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** The repositories of a {@link MockRegistry}. Each image has a layer of its own, so that no engine has it yet. */
final class RegistryContent {
    /** A blob or manifest, and the word that stands for its digest in a recording. */
    static final class Item {
        final String role;
        final String mediaType;
        final byte[] bytes;

        Item(String role, String mediaType, byte[] bytes) {
            this.role = role;
            this.mediaType = mediaType;
            this.bytes = bytes;
        }

        String digest() {
            return Digests.of(bytes);
        }

        private String descriptor(String more) {
            return "{\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d%s}"
                    .formatted(mediaType, digest(), bytes.length, more);
        }
    }

    private static final String OCI_CONFIG = "application/vnd.oci.image.config.v1+json";

    private final String seed;
    private final Map<String, Item> items = new ConcurrentHashMap<>();
    private final Map<String, String> roles = new ConcurrentHashMap<>();

    /** Creates empty repositories, whose images will depend only on the seed and on their names. */
    RegistryContent(String seed) {
        this.seed = seed;
    }

    Optional<Item> find(String repository, String tagOrDigest) {
        return Optional.ofNullable(items.get(repository + " " + tagOrDigest));
    }

    String role(String digest) {
        return roles.getOrDefault(digest, "LAYER");
    }

    Item add(String repository, Item item) {
        roles.put(item.digest(), item.role);
        return tag(repository, item.digest(), item);
    }

    Item tag(String repository, String tag, Item item) {
        items.put(repository + " " + tag, item);
        return item;
    }

    /** Adds an image for this machine with the tag 1, in the OCI format or in Docker's. */
    Item addImage(String repository, boolean oci) throws IOException {
        return tag(repository, "1", image(repository, OciPlatform.host().architecture(), oci));
    }

    /** Adds an index with the tag 1, as buildx pushes it: two platforms and an attestation. */
    void addIndex(String repository) throws IOException {
        String architecture = OciPlatform.host().architecture();
        Item image = image(repository, architecture, true);
        Item attestation = manifest(
                repository,
                "ATTESTATION",
                MediaTypes.OCI_MANIFEST,
                json(
                        repository,
                        "ATTESTATION-CONFIG",
                        OCI_CONFIG,
                        config("unknown", "unknown", Digests.of(new byte[0]))),
                json(repository, "ATTESTATION-LAYER", "application/vnd.in-toto+json", "{\"of\":\"" + seed + "\"}"));
        String platform = ",\"platform\":{\"os\":\"%s\",\"architecture\":\"%s\"}";
        String subject = ",\"annotations\":{\"vnd.docker.reference.type\":\"attestation-manifest\","
                + "\"vnd.docker.reference.digest\":\"" + image.digest() + "\"}";
        String index = "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"manifests\":[%s,%s,%s]}"
                .formatted(
                        MediaTypes.OCI_INDEX,
                        image(repository, "s390x", true).descriptor(platform.formatted("linux", "s390x")),
                        image.descriptor(platform.formatted("linux", architecture)),
                        attestation.descriptor(platform.formatted("unknown", "unknown") + subject));
        tag(repository, "1", json(repository, "INDEX", MediaTypes.OCI_INDEX, index));
    }

    private Item image(String repository, String architecture, boolean oci) throws IOException {
        byte[] tar = tar(seed + repository + architecture, 100);
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(compressed)) {
            out.write(tar);
        }
        String prefix = architecture.equals(OciPlatform.host().architecture()) ? "" : "FOREIGN-";
        String layerType = oci
                ? "application/vnd.oci.image.layer.v1.tar+gzip"
                : "application/vnd.docker.image.rootfs.diff.tar.gzip";
        String configType = oci ? OCI_CONFIG : "application/vnd.docker.container.image.v1+json";
        return manifest(
                repository,
                prefix + "MANIFEST",
                oci ? MediaTypes.OCI_MANIFEST : MediaTypes.DOCKER_MANIFEST,
                json(repository, prefix + "CONFIG", configType, config("linux", architecture, Digests.of(tar))),
                add(repository, new Item(prefix + "LAYER", layerType, compressed.toByteArray())));
    }

    private static String config(String system, String architecture, String diffId) {
        return """
                {"os":"%s","architecture":"%s","config":{},"rootfs":{"type":"layers","diff_ids":["%s"]}}\
                """.formatted(system, architecture, diffId);
    }

    private Item manifest(String repository, String role, String mediaType, Item config, Item layer) {
        return json(
                repository,
                role,
                mediaType,
                "{\"schemaVersion\":2,\"mediaType\":\"%s\",\"config\":%s,\"layers\":[%s]}"
                        .formatted(mediaType, config.descriptor(""), layer.descriptor("")));
    }

    private Item json(String repository, String role, String mediaType, String text) {
        return add(repository, new Item(role, mediaType, text.getBytes(UTF_8)));
    }

    /** Returns an archive of one file that does not compress. */
    static byte[] tar(String seed, int size) throws IOException {
        byte[] content = new byte[size];
        new Random(seed.hashCode()).nextBytes(content);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream out = new TarArchiveOutputStream(bytes)) {
            TarArchiveEntry entry = new TarArchiveEntry("file");
            entry.setSize(size);
            entry.setModTime(0);
            out.putArchiveEntry(entry);
            out.write(content);
            out.closeArchiveEntry();
        }
        return bytes.toByteArray();
    }
}
