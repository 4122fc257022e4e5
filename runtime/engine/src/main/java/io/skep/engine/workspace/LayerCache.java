package io.skep.engine.workspace;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.leases.AddResourceRequest;
import io.skep.containerd.leases.CreateRequest;
import io.skep.containerd.leases.DeleteRequest;
import io.skep.containerd.leases.ListRequest;
import io.skep.containerd.leases.Resource;
import io.skep.engine.workspace.BuildWorkspace.CacheRecord;
import io.skep.engine.workspace.BuildWorkspace.CachedLayer;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.oci.ContentDescriptor;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Caches the layers of build steps for later builds with the same step.
 *
 * <p>Each entry is a permanent containerd lease: its id identifies the step and its labels describe the result, so a
 * layer and its metadata exist together or not at all. The oldest entries are evicted beyond {@value #ENTRIES_MAX}
 * entries or the size limit.
 */
public final class LayerCache {
    private static final int ENTRIES_MAX = 1000;
    private static final int RECENT_MAX = 200;
    private static final int DESCRIPTION_LENGTH_MAX = 200;
    private static final String PREFIX = "skep-layer-";
    private static final String LABEL = SkepLabel.CACHED_LAYER.key();

    private final Containerd containerd;
    private final LayerStore layers;
    private final InstantSource clock;

    /**
     * The entries that each running build uses. An entry is added to the build's lease only if it is evicted, which
     * saves two disk writes per step.
     */
    private final Map<Lease, Map<String, Tree>> borrowed = new HashMap<>();

    /** Caches the labels of recently used entries, because containerd scans all leases to find one. */
    private final LinkedHashMap<String, Map<String, String>> recent = new LinkedHashMap<>(16, 0.75f, true);

    /** When a build last used each entry, since this engine started. */
    private final Map<String, Instant> used = new HashMap<>();

    public LayerCache(Containerd containerd, LayerStore layers, InstantSource clock) {
        this.clock = clock;
        this.containerd = containerd;
        this.layers = layers;
    }

    private static String id(String key) {
        return PREFIX + key.substring(key.indexOf(':') + 1);
    }

    /**
     * Returns the cached result of a step.
     *
     * @param on the tree before the step
     * @param lease protects the result until {@link #release}
     */
    synchronized Optional<CachedLayer> find(String key, Tree on, Lease lease) {
        Map<String, String> labels = labels(id(key));
        if (labels.isEmpty()) {
            return Optional.empty();
        }
        ContentDescriptor layer = new ContentDescriptor(
                labels.getOrDefault(LABEL + "type", ""),
                labels.getOrDefault(LABEL + "digest", ""),
                Long.parseLong(labels.getOrDefault(LABEL + "size", "0")));
        Tree tree = on.with(layer, labels.getOrDefault(LABEL + "diff", ""));
        used.put(id(key), clock.instant());
        borrowed.computeIfAbsent(lease, _ -> new HashMap<>()).put(id(key), tree);
        return (StepLayers.isSnapshotOnly(layer) || new ContentStore(containerd).has(layer.digest()))
                        && layers.has(tree.chainId())
                ? Optional.of(new CachedLayer(tree, labels.getOrDefault(LABEL + "created", "")))
                : Optional.empty();
    }

    /** Returns an entry's labels; empty if it does not exist. */
    private Map<String, String> labels(String id) {
        Map<String, String> known = recent.get(id);
        if (known != null) {
            return known;
        }
        for (var found : containerd
                .leases()
                .list(ListRequest.newBuilder().addFilters("id==\"" + id + "\"").build())
                .getLeasesList()) {
            cacheLabels(id, found.getLabelsMap());
        }
        return recent.getOrDefault(id, Map.of());
    }

    private void cacheLabels(String id, Map<String, String> labels) {
        recent.put(id, labels);
        if (recent.size() > RECENT_MAX) {
            recent.pollFirstEntry();
        }
    }

    /** Caches the top layer of a tree as the result of a step. */
    synchronized void put(String key, Tree tree, String created, String description) {
        ContentDescriptor layer = tree.layers().getLast();
        CreateRequest request = CreateRequest.newBuilder()
                .setId(id(key))
                .putLabels(LABEL + "type", layer.mediaType())
                .putLabels(LABEL + "digest", layer.digest())
                .putLabels(LABEL + "size", Long.toString(layer.size()))
                .putLabels(LABEL + "diff", tree.diffIds().getLast())
                .putLabels(LABEL + "created", created)
                .putLabels(LABEL + "unpacked", Long.toString(layers.usageBytes(tree.chainId())))
                .putLabels(
                        LABEL + "description",
                        description.substring(0, Math.min(description.length(), DESCRIPTION_LENGTH_MAX)))
                .build();
        try {
            var _ = containerd.leases().create(request);
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS) {
                throw e;
            }
            evict(id(key));
            var _ = containerd.leases().create(request);
        }
        if (!StepLayers.isSnapshotOnly(layer)) {
            addResource(key, "content", layer.digest());
        }
        addResource(key, "snapshots/" + layers.snapshotter(), tree.chainId());
        cacheLabels(id(key), request.getLabelsMap());
    }

    private void addResource(String key, String type, String resource) {
        var _ = containerd
                .leases()
                .addResource(AddResourceRequest.newBuilder()
                        .setId(id(key))
                        .setResource(Resource.newBuilder().setId(resource).setType(type))
                        .build());
    }

    /** Releases the entries that a build has used. */
    synchronized void release(Lease lease) {
        borrowed.remove(lease);
    }

    private synchronized void evict(String id) {
        recent.remove(id);
        used.remove(id);
        borrowed.forEach((lease, trees) -> {
            Tree tree = trees.get(id);
            if (tree != null) {
                lease.addContent(tree.layers().getLast().digest());
                lease.addSnapshot(layers.snapshotter(), tree.chainId());
            }
        });
        var _ = Containerd.ignoreNotFound(() ->
                containerd.leases().delete(DeleteRequest.newBuilder().setId(id).build()));
    }

    /** Evicts the oldest entries until the count and size limits are met. */
    void shrink(long bytesMax) {
        List<CacheRecord> all = all();
        long bytes = all.stream().mapToLong(CacheRecord::sizeBytes).sum();
        int count = all.size();
        for (CacheRecord each : all) {
            if (count <= ENTRIES_MAX && bytes <= bytesMax) {
                return;
            }
            evict(PREFIX + each.id());
            count--;
            bytes -= each.sizeBytes();
        }
    }

    /** Evicts and returns the matching entries. */
    public List<CacheRecord> evict(Predicate<CacheRecord> unwanted) {
        List<CacheRecord> old = all().stream().filter(unwanted).toList();
        old.forEach(each -> evict(PREFIX + each.id()));
        return old;
    }

    /** Returns when a build last used an entry; after a restart of the engine, when it was created. */
    public synchronized Instant lastUsed(CacheRecord entry) {
        return used.getOrDefault(PREFIX + entry.id(), entry.created());
    }

    /** Lists the entries, oldest first. */
    public List<CacheRecord> all() {
        return containerd.leases().list(ListRequest.getDefaultInstance()).getLeasesList().stream()
                .filter(each -> each.getId().startsWith(PREFIX))
                .map(each -> new CacheRecord(
                        each.getId().substring(PREFIX.length()),
                        "regular",
                        each.getLabelsOrDefault(LABEL + "description", ""),
                        Long.parseLong(each.getLabelsOrDefault(LABEL + "size", "0"))
                                + Long.parseLong(each.getLabelsOrDefault(LABEL + "unpacked", "0")),
                        Times.of(each.getCreatedAt())))
                .sorted(Comparator.comparing(CacheRecord::created))
                .toList();
    }
}
