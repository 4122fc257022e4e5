package io.skep.engine.workspace;

import io.skep.common.image.MediaTypes;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.LayerArchive;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.workspace.BuildWorkspace.LayerUse;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.oci.ContentDescriptor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Creates layers from the changes made by the steps of one build.
 *
 * <p>Each layer is a snapshot. Only layers that may be exported are also compressed into the content store, because a
 * stage's toolchain is usually larger than what the image keeps of it. The others are <em>snapshot-only</em>: their
 * archive is generated to compute the digest and discarded, and is generated again if a later build exports them.
 */
final class StepLayers {
    private static final String SNAPSHOT_ONLY = "application/vnd.skep.layer.loose";
    private static final String COMPRESSED = MediaTypes.OCI_LAYER + "+gzip";

    private final LayerStore layers;
    private final ContentStore contents;
    private final Lease lease;
    private final Path mounts;
    private volatile @Nullable Instant latest;

    /** @param mounts where trees are mounted */
    StepLayers(LayerStore layers, ContentStore contents, Lease lease, Path mounts) {
        this.layers = layers;
        this.contents = contents;
        this.lease = lease;
        this.mounts = mounts;
    }

    static boolean isSnapshotOnly(ContentDescriptor layer) {
        return layer.mediaType().equals(SNAPSHOT_ONLY);
    }

    void clampTimestamps(Instant latest) {
        this.latest = latest;
    }

    Tree change(Tree on, LayerUse use, BuildWorkspace.FileOperation change) throws IOException, InterruptedException {
        String key = "build-" + UUID.randomUUID();
        boolean committed = false;
        try {
            Tree grown = fill(on, use, key, change);
            layers.commit(key, grown.chainId(), lease);
            committed = true;
            return grown;
        } finally {
            if (!committed) {
                layers.discard(key);
            }
        }
    }

    private Tree fill(Tree on, LayerUse use, String key, BuildWorkspace.FileOperation change)
            throws IOException, InterruptedException {
        List<Mount> snapshot = layers.prepare(key, on.chainId(), lease.interceptor());
        UpperDirectory written = new UpperDirectory(snapshot);
        try (Unmount unmount = new Unmount(MountedRoot.of(mounts, snapshot, false))) {
            change.apply(unmount.files);
            if (written.asLayer().isPresent() && latest == null) {
                unmount.begin();
                return describe(on, use, key, written);
            }
        }
        return describe(on, use, key, written);
    }

    /**
     * Unmounts an overlay, optionally in the background: the unmount waits for a sync, and the files can be read
     * meanwhile.
     */
    private static final class Unmount implements AutoCloseable {
        private final MountedRoot files;
        private @Nullable CompletableFuture<Optional<IOException>> begun;

        Unmount(MountedRoot files) {
            this.files = files;
        }

        void begin() {
            begun = CompletableFuture.supplyAsync(
                    this::attempt, Thread.ofPlatform().daemon().name("build-unmount")::start);
        }

        private Optional<IOException> attempt() {
            try {
                files.close();
                return Optional.empty();
            } catch (IOException e) {
                return Optional.of(e);
            }
        }

        @Override
        public void close() throws IOException {
            Optional<IOException> failure = begun == null ? attempt() : begun.join();
            if (failure.isPresent()) {
                throw failure.get();
            }
        }
    }

    /**
     * Commits a container's writable snapshot as a layer. The container is unusable afterwards.
     *
     * @param places mount points created for the step; they are removed if empty
     */
    Tree commitContainer(Tree on, LayerUse use, String containerId, List<Mount> snapshot, List<String> places)
            throws IOException, InterruptedException {
        UpperDirectory written = new UpperDirectory(snapshot);
        written.removeEmpty(places);
        Tree grown = describe(on, use, containerId, written);
        layers.commit(containerId, grown.chainId(), lease);
        return grown;
    }

    private Tree describe(Tree on, LayerUse use, String key, UpperDirectory written)
            throws IOException, InterruptedException {
        Instant limit = latest;
        if (limit != null) {
            written.clampTimestamps(limit);
        }
        Optional<Path> upper = written.asLayer();
        if (upper.isEmpty()) {
            LayerStore.Diff made = layers.diff(key, lease.interceptor());
            return on.with(new ContentDescriptor(COMPRESSED, made.digest(), made.sizeBytes()), made.diffId());
        }
        if (use == LayerUse.EXPORTED) {
            return compress(on, upper.get());
        }
        String diffId = LayerArchive.diffId(upper.get());
        return on.with(new ContentDescriptor(SNAPSHOT_ONLY, diffId, 0), diffId);
    }

    private Tree compress(Tree on, Path upper) throws IOException, InterruptedException {
        String[] diffId = {""};
        ContentStore.StoredBlob stored = contents.write("build-" + UUID.randomUUID(), lease, out -> {
            diffId[0] = LayerArchive.write(upper, out, latest != null);
            return Map.of(LayerStore.UNCOMPRESSED, diffId[0]);
        });
        return on.with(new ContentDescriptor(COMPRESSED, stored.digest(), stored.size()), diffId[0]);
    }

    /** Compresses the snapshot-only top layer of a tree; empty if its files no longer give the same diff ID. */
    Optional<Tree> export(Tree on, Tree loose) throws IOException, InterruptedException {
        List<Path> directories = LayerStore.lowerDirectories(
                layers.view("read-" + UUID.randomUUID(), loose.chainId(), lease.interceptor())
                        .getFirst());
        return directories.isEmpty()
                ? Optional.empty()
                : Optional.of(compress(on, directories.getFirst()))
                        .filter(each -> each.diffIds().equals(loose.diffIds()));
    }
}
