package io.skep.api;

import io.skep.control.access.RegistryNames;
import io.skep.image.RegistryStore;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.RegistryImage;
import io.skep.wire.RegistryImageIds;
import io.skep.wire.RegistryImages;
import io.skep.wire.UpdateRegistry;

/** Changes of what the names in the cluster's registry stand for. */
final class RegistryTable {
    private RegistryTable() {}

    /** Enters a manifest under its digest, and under the reference if that is a tag. */
    static RegistryImage put(
            Gate gate, String repository, String reference, RegistryStore.Stored stored, boolean pulledThrough) {
        String digest = stored.content().digest();
        RegistryImage image = RegistryImage.newBuilder()
                .setId(RegistryNames.of(repository, digest))
                .setDigest(digest)
                .setPulledThrough(pulledThrough)
                .setMediaType(stored.content().mediaType())
                .setSize(stored.content().size())
                .setTotalSize(stored.totalBytes())
                .setSubject(stored.document().subject())
                .setArtifactType(stored.document().artifactType())
                .putAllAnnotations(stored.document().annotations())
                .addAllManifests(stored.document().manifests().stream()
                        .map(each -> each.digest())
                        .toList())
                .build();
        RegistryImages.Builder images = RegistryImages.newBuilder().addImages(image);
        if (!reference.equals(digest)) {
            images.addImages(image.toBuilder().setId(RegistryNames.of(repository, reference)));
        }
        gate.execute(
                command -> command.setUpdateRegistry(UpdateRegistry.newBuilder().setPut(images)));
        return image;
    }

    /** Removes a tag, or a manifest with all its tags. */
    static void remove(Gate gate, ClusterState state, RegistryImage image) {
        RegistryImageIds.Builder ids = RegistryImageIds.newBuilder().addIds(image.getId());
        if (RegistryNames.isDigest(image.getId())) {
            String repository = RegistryNames.repository(image.getId());
            state.table(Kind.REGISTRY_IMAGE).values().stream()
                    .filter(other -> !RegistryNames.isDigest(other.getId())
                            && other.getDigest().equals(image.getDigest())
                            && RegistryNames.repository(other.getId()).equals(repository))
                    .forEach(other -> ids.addIds(other.getId()));
        }
        gate.execute(
                command -> command.setUpdateRegistry(UpdateRegistry.newBuilder().setRemove(ids)));
    }
}
