package io.skep.containerd;

import io.grpc.StatusRuntimeException;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.snapshots.Info;
import io.skep.containerd.types.Descriptor;
import io.skep.containerd.types.Mount;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects unpacked layers that a power cut has damaged, and repairs them from their blobs.
 *
 * <p>A snapshot gets the label {@link SkepLabel#SYNCED} after its files were synced. On its first use by this process,
 * the summary in the label is compared with the files. If they differ, or if there is no label because an earlier
 * version unpacked the layer without syncing it, the layer is unpacked again beside the snapshot and compared byte by
 * byte. The repair happens in place, because containers and other layers are stacked on the snapshot.
 *
 * <p>A failed check is logged and does not stop a container: the layer may well be intact. Thread-safe.
 */
final class LayerVerifier {

    private static final Logger LOG = LoggerFactory.getLogger(LayerVerifier.class);
    private static final int REMEMBERED_MAX = 8192;
    private static final int LOCKS = 16;

    private final Containerd containerd;
    private final LayerStore layers;
    private final List<ReentrantLock> locks =
            Stream.generate(ReentrantLock::new).limit(LOCKS).toList();

    /** Results by snapshot name: true if intact, false if the check was inconclusive. */
    private final Map<String, Boolean> checked = Collections.synchronizedMap(new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Boolean> eldest) {
            return size() > REMEMBERED_MAX;
        }
    });

    LayerVerifier(Containerd containerd, LayerStore layers) {
        this.containerd = containerd;
        this.layers = layers;
    }

    /** Syncs the files of a snapshot, and returns the labels that mark it as synced. */
    static Map<String, String> sync(Path directory) throws IOException {
        DiskSync.fileSystem(directory);
        return Map.of(SkepLabel.SYNCED.key(), SnapshotRepair.summary(directory) + " " + directory);
    }

    /** Makes the next use of a snapshot check it again. */
    void invalidate(String name) {
        checked.remove(name);
    }

    /** Checks a snapshot and those below it. */
    void verifyChain(String name, LayerStore.BlobLocator blobs) {
        if (!name.isEmpty() && !checked.containsKey(name)) {
            verifyChain(layers.parent(name), blobs);
            verify(name, blobs);
        }
    }

    /** Checks one snapshot; those below it must have been checked. */
    void verify(String name, LayerStore.BlobLocator blobs) {
        if (checked.getOrDefault(name, false)) {
            return;
        }
        ReentrantLock lock = locks.get(Math.floorMod(name.hashCode(), LOCKS));
        lock.lock();
        try {
            if (!checked.getOrDefault(name, false)) {
                layers.find(name).ifPresent(snapshot -> checked.put(name, check(snapshot, blobs)));
            }
        } finally {
            lock.unlock();
        }
    }

    private boolean check(Info snapshot, LayerStore.BlobLocator blobs) {
        String label = snapshot.getLabelsOrDefault(SkepLabel.SYNCED.key(), "");
        if (matches(label)) {
            return true;
        }
        Optional<Descriptor> blob = blobs.find(snapshot.getName());
        if (blob.isEmpty()) {
            LOG.debug("skipping verification of layer {}: no image has its blob", snapshot.getName());
            return false;
        }
        try {
            repair(snapshot, blob.get());
            return true;
        } catch (IOException | StatusRuntimeException e) {
            LOG.warn(
                    "failed to verify layer {}: {}; if files of its image are empty, pull or load the image again",
                    snapshot.getName(),
                    e.getMessage());
            return false;
        }
    }

    private static boolean matches(String label) {
        int space = label.indexOf(' ');
        try {
            return space > 0
                    && SnapshotRepair.summary(Path.of(label.substring(space + 1)))
                            .equals(label.substring(0, space));
        } catch (IOException _) {
            // The data root was moved, or the directory is damaged: the full comparison handles both.
            return false;
        }
    }

    private void repair(Info snapshot, Descriptor blob) throws IOException {
        String key = "verify-" + UUID.randomUUID();
        Lease lease = Lease.create(containerd, key, Instant.now());
        try {
            Mount view = layers.view(key + "-view", snapshot.getName(), lease.interceptor())
                    .getFirst();
            Path directory =
                    LayerStore.lowerDirectories(view).stream().findFirst().orElse(Path.of(view.getSource()));
            List<Mount> copy = layers.prepare(key, snapshot.getParent(), lease.interceptor());
            int repaired;
            try {
                var _ = layers.apply(blob, copy, lease);
                repaired = SnapshotRepair.repair(directory, LayerStore.upperDirectory(copy.getFirst()));
            } finally {
                layers.discard(key);
            }
            layers.label(snapshot.getName(), sync(directory));
            if (repaired > 0) {
                LOG.warn(
                        "repaired {} damaged files of layer {}; restart running containers that use it",
                        repaired,
                        snapshot.getName());
            }
        } finally {
            lease.release(false);
        }
    }
}
