package io.skep.registry;

import io.skep.common.EngineException;
import io.skep.image.RegistryStore;
import io.skep.store.ClusterState;
import io.skep.store.view.RegistryNames;
import io.skep.wire.RegistryImage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/** Copies the images of the cluster registry to and from a directory in the OCI image layout, for backups. */
public final class RegistryLayout {
    private RegistryLayout() {}

    /** Writes all images of a state. Those that this manager has not replicated yet are fetched first. */
    public static void write(RegistryStore store, ClusterState state, Path directory)
            throws IOException, InterruptedException {
        Path blobs = Files.createDirectories(directory.resolve("blobs"));
        List<RegistryImage> images = sorted(state);
        for (RegistryImage image : images) {
            if (RegistryNames.isDigest(image.getId())) {
                try {
                    store.fetch(RegistryNames.repository(image.getId()), image.getDigest(), image.getPulledThrough());
                    store.export(image.getDigest(), blobs);
                } catch (IOException | EngineException e) {
                    throw new IOException(
                            "image " + image.getId() + " is not available; restore, push or remove it: "
                                    + e.getMessage(),
                            e);
                }
            }
        }
        Files.writeString(directory.resolve("oci-layout"), "{\"imageLayoutVersion\":\"1.0.0\"}");
        Files.writeString(
                directory.resolve("index.json"),
                images.stream()
                        .filter(image -> !RegistryNames.isDigest(image.getId()))
                        .map(RegistryLayout::descriptor)
                        .collect(Collectors.joining(",\n", "{\"schemaVersion\":2,\"manifests\":[\n", "\n]}\n")));
    }

    /** Names and digests have been validated, and contain nothing that JSON escapes. */
    private static String descriptor(RegistryImage image) {
        return """
                {"mediaType":"%s","digest":"%s","size":%s,"annotations":{"org.opencontainers.image.ref.name":"%s"}}""".formatted(
                image.getMediaType().replaceAll("[^\\w./+-]", ""), image.getDigest(), image.getSize(), image.getId());
    }

    /** Stores the images of a state that this manager lacks, and returns the names of those that it still lacks. */
    public static List<String> read(RegistryStore store, ClusterState state, Path directory)
            throws InterruptedException, IOException {
        List<String> missing = new ArrayList<>();
        for (RegistryImage image : sorted(state)) {
            String repository = RegistryNames.repository(image.getId());
            RegistryImage manifest = state.registryImages().get(RegistryNames.of(repository, image.getDigest()));
            boolean sparse = (manifest == null ? image : manifest).getPulledThrough();
            try {
                store.fetch(repository, image.getDigest(), sparse, part -> open(directory, part));
            } catch (NoSuchFileException _) {
                missing.add(image.getId());
            }
        }
        return missing;
    }

    private static InputStream open(Path directory, RegistryStore.BlobRequest part) throws IOException {
        InputStream in = Files.newInputStream(
                directory.resolve("blobs").resolve(part.digest().replace(':', '/')));
        try {
            in.skipNBytes(part.offset());
            return in;
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    private static List<RegistryImage> sorted(ClusterState state) {
        return state.registryImages().values().stream()
                .sorted(Comparator.comparing(RegistryImage::getId))
                .toList();
    }
}
