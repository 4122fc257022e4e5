package io.skep.image;

import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.StagedLayer;
import io.skep.image.oci.ContentDescriptor;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** Extracts the large layers of one pull as they arrive, on several cores, while those below them are not ready. */
final class LayerStaging implements AutoCloseable {
    /** For a smaller layer, the additional snapshot costs more than is gained. */
    private static final long LAYER_BYTES_MIN = 1 << 20;

    /** More would only compete for the disk. */
    private static final int PARALLEL_MAX = 3;

    private final LayerStore snapshots;
    private final Lease lease;
    private final int cores = Runtime.getRuntime().availableProcessors();
    private final Semaphore slots = new Semaphore(Math.min(cores, PARALLEL_MAX), true);
    private final Map<Integer, Future<Optional<StagedLayer>>> byIndex = new HashMap<>();
    private final Queue<StagedLayer> extracted = new ConcurrentLinkedQueue<>();

    LayerStaging(LayerStore snapshots, Lease lease) {
        this.snapshots = snapshots;
        this.lease = lease;
    }

    /** Schedules each missing layer except the lowest for extraction after its download. */
    void start(
            ExecutorService executor,
            List<ContentDescriptor> layers,
            List<String> diffIds,
            List<Future<Boolean>> downloads) {
        for (int index = layers.size() - 1; index > 0 && cores > 1; index--) {
            ContentDescriptor layer = layers.get(index);
            Future<Boolean> download = downloads.get(index);
            if (layer.size() >= LAYER_BYTES_MIN) {
                if (snapshots.has(LayerStore.chainId(diffIds.subList(0, index)))) {
                    return;
                }
                byIndex.put(index, executor.submit(() -> extract(layer, download)));
            }
        }
    }

    private Optional<StagedLayer> extract(ContentDescriptor layer, Future<Boolean> download)
            throws ExecutionException, InterruptedException {
        var _ = download.get();
        slots.acquire();
        try {
            Optional<StagedLayer> staged = StagedLayer.extract(snapshots, ImageStore.descriptor(layer), lease);
            staged.ifPresent(extracted::add);
            return staged;
        } finally {
            slots.release();
        }
    }

    /** Waits for a layer's files; null if it is to be extracted in order. */
    @Nullable
    StagedLayer await(int index) throws ExecutionException, InterruptedException {
        Future<Optional<StagedLayer>> staged = byIndex.get(index);
        return staged == null ? null : staged.get().orElse(null);
    }

    /** Removes what is left of the staged layers. The executor must have terminated. */
    @Override
    public void close() {
        extracted.forEach(StagedLayer::close);
    }
}
