package io.skep.engine;

import io.skep.common.Digests;
import io.skep.common.MediaTypes;
import io.skep.containerd.Contents;
import io.skep.containerd.Layers;
import io.skep.containerd.Lease;
import io.skep.containerd.types.Mount;
import io.skep.engine.Workbench.Tree;
import io.skep.engine.Workbench.Use;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.PackedLayer;
import io.skep.image.oci.ContentDescriptor;
import io.skep.linux.NativeSha256;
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
    private static final String LOOSE = "application/vnd.skep.layer.loose";
    private static final String PACKED = MediaTypes.OCI_LAYER + "+gzip";

    private final Layers layers;
    private final Contents contents;
    private final Lease lease;
    private final Path mounts;
    private volatile @Nullable Instant latest;

    /** @param mounts where trees are mounted */
    StepLayers(Layers layers, Contents contents, Lease lease, Path mounts) {
        this.layers = layers;
        this.contents = contents;
        this.lease = lease;
        this.mounts = mounts;
    }

    static boolean isLoose(ContentDescriptor layer) {
        return layer.mediaType().equals(LOOSE);
    }

    void limitTimes(Instant latest) {
        this.latest = latest;
    }

    Tree change(Tree on, Use use, Workbench.Change change) throws IOException, InterruptedException {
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

    private Tree fill(Tree on, Use use, String key, Workbench.Change change) throws IOException, InterruptedException {
        List<Mount> snapshot = layers.prepare(key, on.chainId(), lease.interceptor());
        WrittenFiles written = new WrittenFiles(snapshot);
        try (Unmount unmount = new Unmount(MountedRoot.of(mounts, snapshot, false))) {
            change.make(unmount.files);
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
     * Takes what a container has written, which is of no use afterwards.
     *
     * @param places that were made to mount something over, and are taken away again if they are empty
     */
    Tree take(Tree on, Use use, String containerId, List<Mount> snapshot, List<String> places)
            throws IOException, InterruptedException {
        WrittenFiles written = new WrittenFiles(snapshot);
        written.removeEmpty(places);
        Tree grown = describe(on, use, containerId, written);
        layers.commit(containerId, grown.chainId(), lease);
        return grown;
    }

    private Tree describe(Tree on, Use use, String key, WrittenFiles written) throws IOException, InterruptedException {
        Instant limit = latest;
        if (limit != null) {
            written.limitTimes(limit);
        }
        Optional<Path> upper = written.asLayer();
        if (upper.isEmpty()) {
            Layers.Change made = layers.change(key, lease.interceptor());
            return on.with(new ContentDescriptor(PACKED, made.digest(), made.sizeBytes()), made.diffId());
        }
        if (use == Use.SHIPPED) {
            return pack(on, upper.get());
        }
        String diffId = PackedLayer.diffId(upper.get());
        return on.with(new ContentDescriptor(LOOSE, diffId, 0), diffId);
    }

    private Tree pack(Tree on, Path upper) throws IOException, InterruptedException {
        String[] diffId = {""};
        Contents.Stored stored = contents.write(
                "build-" + UUID.randomUUID(), NativeSha256.find().orElseGet(Digests::sha256), lease, out -> {
                    diffId[0] = PackedLayer.write(upper, out);
                    return Map.of(Layers.UNCOMPRESSED, diffId[0]);
                });
        return on.with(new ContentDescriptor(PACKED, stored.digest(), stored.size()), diffId[0]);
    }

    /** Compresses the snapshot-only top layer of a tree; empty if its files no longer give the same diff ID. */
    Optional<Tree> ship(Tree on, Tree loose) throws IOException, InterruptedException {
        List<Path> folders =
                Layers.lowerFolders(layers.view("read-" + UUID.randomUUID(), loose.chainId(), lease.interceptor())
                        .getFirst());
        return folders.isEmpty()
                ? Optional.empty()
                : Optional.of(pack(on, folders.getFirst()))
                        .filter(each -> each.diffIds().equals(loose.diffIds()));
    }
}
