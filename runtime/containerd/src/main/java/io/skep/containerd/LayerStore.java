package io.skep.containerd;

import com.google.protobuf.FieldMask;
import io.grpc.ClientInterceptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.diff.ApplyRequest;
import io.skep.containerd.diff.DiffRequest;
import io.skep.containerd.snapshots.CommitSnapshotRequest;
import io.skep.containerd.snapshots.Info;
import io.skep.containerd.snapshots.MountsRequest;
import io.skep.containerd.snapshots.PrepareSnapshotRequest;
import io.skep.containerd.snapshots.RemoveSnapshotRequest;
import io.skep.containerd.snapshots.SnapshotsGrpc;
import io.skep.containerd.snapshots.StatSnapshotRequest;
import io.skep.containerd.snapshots.StatSnapshotResponse;
import io.skep.containerd.snapshots.UpdateSnapshotRequest;
import io.skep.containerd.snapshots.UsageRequest;
import io.skep.containerd.snapshots.UsageResponse;
import io.skep.containerd.snapshots.ViewSnapshotRequest;
import io.skep.containerd.types.Descriptor;
import io.skep.containerd.types.Mount;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages container root file systems as stacks of snapshots, one per image layer.
 *
 * <p>A layer's snapshot is named by its chain ID, so images with the same base layers share snapshots. Unpacking is
 * atomic: a layer is extracted under a temporary name, verified against the image's diff ID, synced to disk, and only
 * then committed. containerd does not sync by itself: 1.6 ignores {@code sync_fs}, and no version syncs what a build
 * commits. {@link LayerVerifier} repairs layers that were damaged anyway.
 */
public final class LayerStore {
    /** The label that holds a compressed layer's diff ID. */
    public static final String UNCOMPRESSED = "containerd.io/uncompressed";

    private static final Logger LOG = LoggerFactory.getLogger(LayerStore.class);
    private static final long FREE_BYTES_MIN = 16 << 20;
    private static final String UPPER = "upperdir=";
    private static final String LOWER = "lowerdir=";

    private final Containerd containerd;
    private final String snapshotter;
    private final LayerVerifier verifier;
    private volatile BlobLocator blobs = _ -> Optional.empty();

    /** Finds the blob from which a snapshot can be unpacked again. */
    @FunctionalInterface
    public interface BlobLocator {
        Optional<Descriptor> find(String chainId);
    }

    /**
     * Creates a store for one snapshotter.
     *
     * @param snapshotter overlayfs, or native if overlayfs is unavailable
     */
    public LayerStore(Containerd containerd, String snapshotter) {
        this.containerd = containerd;
        this.snapshotter = snapshotter;
        this.verifier = new LayerVerifier(containerd, this);
    }

    /** Sets where the blobs for repairs come from: the image store, which is built on this object. */
    public void setBlobLocator(BlobLocator images) {
        blobs = images;
    }

    /** Repairs a snapshot and those below it if they are damaged; cheap except on their first use. */
    public void verify(String name) {
        verifier.verifyChain(name, blobs);
    }

    /** Makes the next use of these layers check them again. */
    public void invalidateVerification(List<String> diffIds) {
        for (int i = 1; i <= diffIds.size(); i++) {
            verifier.invalidate(chainId(diffIds.subList(0, i)));
        }
    }

    /** Returns overlayfs if the backing file system supports it, and otherwise native, which copies layers. */
    public static String usableSnapshotter(Containerd containerd) {
        LayerStore overlay = new LayerStore(containerd, "overlayfs");
        try {
            overlay.has("none");
            return overlay.snapshotter;
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.INVALID_ARGUMENT) {
                return "native";
            }
            throw e;
        }
    }

    /** Returns the chain ID of these layers, which names their top snapshot; empty for no layers. */
    public static String chainId(List<String> diffIds) {
        String chain = "";
        for (String diffId : diffIds) {
            chain = chain.isEmpty() ? diffId : Digests.of((chain + " " + diffId).getBytes(StandardCharsets.UTF_8));
        }
        return chain;
    }

    public boolean has(String name) {
        return find(name).isPresent();
    }

    Optional<Info> find(String name) {
        StatSnapshotRequest request = StatSnapshotRequest.newBuilder()
                .setSnapshotter(snapshotter)
                .setKey(name)
                .build();
        return Containerd.ignoreNotFound(() -> containerd.snapshots().stat(request))
                .map(StatSnapshotResponse::getInfo);
    }

    /**
     * Unpacks the layers that have no snapshot yet.
     *
     * @param layers layer blobs in the content store, lowest first
     * @param diffIds their uncompressed digests, in the same order
     * @return the chain ID of the top layer
     * @throws IOException if a layer is corrupt or does not match its diff ID
     */
    public String unpack(List<Descriptor> layers, List<String> diffIds, Lease lease) throws IOException {
        if (layers.size() != diffIds.size()) {
            throw new IOException(
                    "invalid image: manifest has " + layers.size() + " layers, but config lists " + diffIds.size());
        }
        String top = chainId(diffIds);
        if (!top.isEmpty()) {
            lease.addSnapshot(snapshotter, top);
            if (has(top)) {
                for (int i = 0; i < layers.size(); i++) {
                    verify(chainId(diffIds.subList(0, i + 1)), layers.get(i));
                }
                return top;
            }
        }
        for (int i = 0; i < layers.size(); i++) {
            unpack(layers.get(i), diffIds, i, lease);
        }
        return top;
    }

    /**
     * Unpacks one layer unless its snapshot exists.
     *
     * @param index position of the layer; all lower layers must be unpacked
     */
    public void unpack(Descriptor layer, List<String> diffIds, int index, Lease lease) throws IOException {
        unpack(layer, diffIds, index, null, lease);
    }

    /** Unpacks one layer unless its snapshot exists, using its staged files if possible. */
    public void unpack(Descriptor layer, List<String> diffIds, int index, @Nullable StagedLayer staged, Lease lease)
            throws IOException {
        unpack(
                layer,
                diffIds.get(index),
                chainId(diffIds.subList(0, index)),
                chainId(diffIds.subList(0, index + 1)),
                staged,
                lease);
    }

    /**
     * Unpacks one layer unless its snapshot exists, and adds the snapshot to the lease in either case.
     *
     * @param diffId digest of the uncompressed layer
     * @param parent name of the parent snapshot, or empty
     */
    public void unpack(Descriptor layer, String diffId, String parent, String name, Lease lease) throws IOException {
        unpack(layer, diffId, parent, name, null, lease);
    }

    private void unpack(
            Descriptor layer, String diffId, String parent, String name, @Nullable StagedLayer staged, Lease lease)
            throws IOException {
        // An existing snapshot may belong to a lease that is about to be released.
        lease.addSnapshot(snapshotter, name);
        if (has(name)) {
            verify(name, layer);
            return;
        }
        SnapshotsGrpc.SnapshotsBlockingStub snapshots = containerd.snapshots().withInterceptors(lease.interceptor());
        String key = "unpack-" + UUID.randomUUID() + "-" + name;
        List<Mount> mounts = snapshots
                .prepare(PrepareSnapshotRequest.newBuilder()
                        .setSnapshotter(snapshotter)
                        .setKey(key)
                        .setParent(parent)
                        .build())
                .getMountsList();
        boolean committed = false;
        try {
            Optional<String> moved = staged == null ? Optional.empty() : staged.moveInto(mounts.getFirst());
            String applied = moved.orElseGet(() -> apply(layer, mounts, lease));
            if (!applied.equals(diffId)) {
                throw new IOException("layer " + layer.getDigest() + " has diff ID " + applied
                        + ", but the image config expects " + diffId);
            }
            commit(snapshots, key, name, mounts);
            committed = true;
        } catch (StatusRuntimeException e) {
            throw new IOException(
                    "failed to unpack layer " + layer.getDigest() + ": "
                            + e.getStatus().getDescription(),
                    e);
        } finally {
            if (!committed) {
                discard(key);
            }
        }
    }

    private void verify(String name, Descriptor layer) {
        // A layer from a build may have no blob.
        verifier.verify(name, _ -> Optional.of(layer).filter(_ -> new ContentStore(containerd).has(layer.getDigest())));
    }

    /** Extracts a layer into a snapshot, and returns its diff ID. */
    String apply(Descriptor layer, List<Mount> mounts, Lease lease) {
        return containerd
                .diff()
                .withInterceptors(lease.interceptor())
                .apply(ApplyRequest.newBuilder()
                        .setDiff(layer)
                        .addAllMounts(mounts)
                        .build())
                .getApplied()
                .getDigest();
    }

    /** Adds labels to a snapshot. */
    void label(String name, Map<String, String> labels) {
        FieldMask.Builder mask = FieldMask.newBuilder();
        labels.keySet().forEach(key -> mask.addPaths("labels." + key));
        var _ = containerd
                .snapshots()
                .update(UpdateSnapshotRequest.newBuilder()
                        .setSnapshotter(snapshotter)
                        .setInfo(Info.newBuilder().setName(name).putAllLabels(labels))
                        .setUpdateMask(mask)
                        .build());
    }

    /** Syncs an active snapshot and commits it as {@code name}, so that it can be the parent of others. */
    public void commit(String key, String name, Lease lease) throws IOException {
        lease.addSnapshot(snapshotter, name);
        commit(containerd.snapshots().withInterceptors(lease.interceptor()), key, name, mounts(key));
    }

    private void commit(SnapshotsGrpc.SnapshotsBlockingStub snapshots, String key, String name, List<Mount> mounts)
            throws IOException {
        Map<String, String> synced = LayerVerifier.sync(upperDirectory(mounts.getFirst()));
        try {
            snapshots.commit(CommitSnapshotRequest.newBuilder()
                    .setSnapshotter(snapshotter)
                    .setKey(key)
                    .setName(name)
                    .putAllLabels(synced)
                    .build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
            // Another image with the same layer was unpacked at the same time.
            remove(key);
        }
    }

    /** Returns the disk usage of a snapshot without its parents, in bytes; 0 if it does not exist. */
    public long usageBytes(String name) {
        UsageRequest request = UsageRequest.newBuilder()
                .setSnapshotter(snapshotter)
                .setKey(name)
                .build();
        return Containerd.ignoreNotFound(() -> containerd.snapshots().usage(request))
                .map(UsageResponse::getSize)
                .orElse(0L);
    }

    /** Creates a container's writable snapshot on top of {@code parent}. */
    public List<Mount> prepare(String key, String parent) {
        return prepare(containerd.snapshots(), key, parent);
    }

    /** Creates a writable snapshot that is removed with the lease unless it is committed. */
    public List<Mount> prepare(String key, String parent, ClientInterceptor lease) {
        return prepare(containerd.snapshots().withInterceptors(lease), key, parent);
    }

    private List<Mount> prepare(SnapshotsGrpc.SnapshotsBlockingStub snapshots, String key, String parent) {
        return snapshots
                .prepare(PrepareSnapshotRequest.newBuilder()
                        .setSnapshotter(snapshotter)
                        .setKey(key)
                        .setParent(parent)
                        .build())
                .getMountsList();
    }

    /**
     * The difference between a snapshot and its parent, as a compressed layer in the content store.
     *
     * @param diffId digest of the uncompressed layer
     */
    public record Diff(String digest, long sizeBytes, String diffId) {}

    /** Creates a layer from a snapshot's changes. */
    public Diff diff(String key, ClientInterceptor lease) throws IOException {
        String view = "change-" + UUID.randomUUID() + "-" + key;
        try {
            List<Mount> below = view(view, parent(key), lease);
            Descriptor layer = containerd
                    .diff()
                    .withInterceptors(lease)
                    .diff(DiffRequest.newBuilder()
                            .addAllLeft(below)
                            .addAllRight(mounts(key).stream()
                                    .map(LayerStore::readOnly)
                                    .toList())
                            .setMediaType(MediaTypes.OCI_LAYER + "+gzip")
                            .setRef(view)
                            .build())
                    .getDiff();
            String diffId = new ContentStore(containerd)
                    .info(layer.getDigest())
                    .map(info -> info.getLabelsOrDefault(UNCOMPRESSED, ""))
                    .orElse("");
            if (diffId.isEmpty()) {
                throw new IOException("containerd reported no diff ID for layer " + layer.getDigest());
            }
            return new Diff(layer.getDigest(), layer.getSize(), diffId);
        } catch (StatusRuntimeException e) {
            throw new IOException(
                    "failed to compute layer diff: " + e.getStatus().getDescription(), e);
        } finally {
            remove(view);
        }
    }

    /** Creates a read-only snapshot that is removed with the lease. */
    public List<Mount> view(String key, String parent, ClientInterceptor lease) {
        return containerd
                .snapshots()
                .withInterceptors(lease)
                .view(ViewSnapshotRequest.newBuilder()
                        .setSnapshotter(snapshotter)
                        .setKey(key)
                        .setParent(parent)
                        .build())
                .getMountsList();
    }

    /** An upperdir can be mounted writable only once, so this turns it into the topmost lowerdir. */
    private static Mount readOnly(Mount mount) {
        if (!mount.getType().equals("overlay")) {
            return mount.toBuilder()
                    .clearOptions()
                    .addAllOptions(mount.getOptionsList().stream()
                            .map(option -> option.equals("rw") ? "ro" : option)
                            .toList())
                    .build();
        }
        String upper = "";
        String lower = "";
        List<String> options = new ArrayList<>();
        for (String option : mount.getOptionsList()) {
            if (option.startsWith(UPPER)) {
                upper = option.substring(UPPER.length());
            } else if (option.startsWith(LOWER)) {
                lower = option.substring(LOWER.length());
            } else if (!option.startsWith("workdir=")) {
                options.add(option);
            }
        }
        options.add(LOWER + upper + ":" + lower);
        return mount.toBuilder().clearOptions().addAllOptions(options).build();
    }

    /** Returns a snapshot's mounts after {@linkplain #verify verifying} its parents. */
    public List<Mount> verifiedMounts(String key) {
        verify(parent(key));
        return mounts(key);
    }

    public List<Mount> mounts(String key) {
        return containerd
                .snapshots()
                .mounts(MountsRequest.newBuilder()
                        .setSnapshotter(snapshotter)
                        .setKey(key)
                        .build())
                .getMountsList();
    }

    /** Returns the name of the parent snapshot, or an empty string. */
    public String parent(String key) {
        return find(key).map(Info::getParent).orElse("");
    }

    public String snapshotter() {
        return snapshotter;
    }

    /** Returns an overlay's lower directories, topmost first; empty for other mount types. */
    public static List<Path> lowerDirectories(Mount mount) {
        return mount.getOptionsList().stream()
                .filter(option -> option.startsWith(LOWER))
                .flatMap(option -> Stream.of(option.substring(LOWER.length()).split(":", -1)))
                .map(Path::of)
                .toList();
    }

    /** Returns the directory that receives a snapshot's writes. */
    public static Path upperDirectory(Mount mount) {
        return Path.of(mount.getOptionsList().stream()
                .filter(option -> option.startsWith(UPPER))
                .map(option -> option.substring(UPPER.length()))
                .findFirst()
                .orElseGet(mount::getSource));
    }

    /**
     * Removes a writable snapshot even if it has filled the disk. containerd alone cannot, because it writes to two
     * databases before it deletes a file.
     */
    public void discard(String key) {
        Optional<Path> directory =
                Containerd.ignoreNotFound(() -> mounts(key)).map(found -> upperDirectory(found.getFirst()));
        if (directory.isEmpty()) {
            return;
        }
        if (directory.get().toFile().getUsableSpace() < FREE_BYTES_MIN) {
            try {
                AtomicFiles.deleteTree(directory.get());
            } catch (IOException e) {
                LOG.warn("failed to free disk space by deleting {}: {}", directory.get(), e.getMessage());
            }
        }
        remove(key);
    }

    /** Removes a snapshot if it exists. */
    public void remove(String key) {
        RemoveSnapshotRequest request = RemoveSnapshotRequest.newBuilder()
                .setSnapshotter(snapshotter)
                .setKey(key)
                .build();
        var _ = Containerd.ignoreNotFound(() -> containerd.snapshots().remove(request));
    }
}
