package io.skep.registry;

import io.skep.image.RegistryStore;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.RegistryNames;
import io.skep.wire.Command;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import io.skep.wire.RegistryImageIds;
import io.skep.wire.RegistryImages;
import io.skep.wire.UpdateRegistry;
import java.util.Map;
import java.util.UUID;

/** Accesses the registry's entries in the cluster state: its settings, tags and manifests. */
public final class RegistryTable {
    /** Entries are replicated by Raft and held in the memory of every manager. */
    private static final int ANNOTATIONS_LENGTH_MAX = 2048;

    private RegistryTable() {}

    public static long length(Map<String, String> annotations) {
        return annotations.entrySet().stream()
                .mapToLong(each -> each.getKey().length() + each.getValue().length() + 1L)
                .sum();
    }

    /** Records a manifest under its digest, and under the reference if that is a tag. */
    public static RegistryImage put(
            ClusterAccess cluster,
            String repository,
            String reference,
            RegistryStore.StoredManifest stored,
            boolean pulledThrough) {
        String digest = stored.content().digest();
        RegistryImage.Builder entry = RegistryImage.newBuilder()
                .setId(RegistryNames.of(repository, digest))
                .setDigest(digest)
                .setPulledThrough(pulledThrough)
                .setMediaType(stored.content().mediaType())
                .setSize(stored.content().size())
                .setTotalSize(stored.totalBytes())
                .setSubject(stored.document().subject())
                .setArtifactType(stored.document().artifactType())
                .addAllManifests(stored.document().manifests().stream()
                        .map(each -> each.digest())
                        .toList());
        Map<String, String> annotations = stored.document().annotations();
        // Only the list of referrers needs annotations, and it reads large ones from the manifest.
        if (!entry.getSubject().isEmpty() && length(annotations) <= ANNOTATIONS_LENGTH_MAX) {
            entry.putAllAnnotations(annotations);
        }
        RegistryImage image = entry.build();
        RegistryImages.Builder images = RegistryImages.newBuilder().addImages(image);
        if (!reference.equals(digest)) {
            images.addImages(image.toBuilder().setId(RegistryNames.of(repository, reference)));
        }
        execute(cluster, UpdateRegistry.newBuilder().setPut(images));
        return image;
    }

    /** Removes a tag, or a manifest with all its tags. */
    public static void remove(ClusterAccess cluster, ClusterState state, RegistryImage image) {
        RegistryImageIds.Builder ids = RegistryImageIds.newBuilder().addIds(image.getId());
        if (RegistryNames.isDigest(image.getId())) {
            String repository = RegistryNames.repository(image.getId());
            state.table(Kind.REGISTRY_IMAGE).values().stream()
                    .filter(other -> !RegistryNames.isDigest(other.getId())
                            && other.getDigest().equals(image.getDigest())
                            && RegistryNames.repository(other.getId()).equals(repository))
                    .forEach(other -> ids.addIds(other.getId()));
        }
        execute(cluster, UpdateRegistry.newBuilder().setRemove(ids));
    }

    private static void execute(ClusterAccess cluster, UpdateRegistry.Builder update) {
        var _ = cluster.execute(Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateRegistry(update)
                .build());
    }

    public static Registry settings(ClusterState state) {
        return state.cluster() == null
                ? Registry.getDefaultInstance()
                : state.cluster().getRegistry();
    }
}
