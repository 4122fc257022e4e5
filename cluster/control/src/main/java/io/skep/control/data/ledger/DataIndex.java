package io.skep.control.data.ledger;

import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.DataMount;
import io.skep.store.ClusterState;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Finds data records by mount, by service and by age. */
final class DataIndex {
    private final Map<String, DataRecord> bySource = new HashMap<>();
    private final Map<DataMount.Key, Set<String>> byMount = new HashMap<>();
    private final Map<String, Set<String>> byServiceId = new HashMap<>();
    private final NavigableSet<DataRecord> unused = new TreeSet<>(Comparator.comparingLong(
                    (DataRecord data) -> data.getMeta().getVersion().getIndex())
            .thenComparing(DataRecord::getSource));

    DataIndex(ClusterState state) {
        state.dataRecords().values().forEach(data -> refresh(state, data.getSource()));
    }

    /** Reads the record of a source again. */
    void refresh(ClusterState state, String source) {
        DataRecord before = bySource.remove(source);
        if (before != null) {
            unused.remove(before);
            for (DataUse use : before.getUsesList()) {
                remove(byMount, DataMount.Key.of(use), source);
                remove(byServiceId, use.getServiceId(), source);
            }
        }
        DataRecord after = state.dataRecords().get(source);
        if (after == null) {
            return;
        }
        bySource.put(source, after);
        for (DataUse use : after.getUsesList()) {
            if (use.getState() == DataUse.State.CURRENT) {
                byMount.computeIfAbsent(DataMount.Key.of(use), _ -> new TreeSet<>())
                        .add(source);
            }
            if (DataRecords.isActive(use)) {
                byServiceId
                        .computeIfAbsent(use.getServiceId(), _ -> new TreeSet<>())
                        .add(source);
            }
        }
        if (after.getUsesList().stream().noneMatch(DataRecords::isActive)) {
            unused.add(after);
        }
    }

    private static <K> void remove(Map<K, Set<String>> index, K key, String source) {
        Set<String> sources = index.get(key);
        if (sources != null && sources.remove(source) && sources.isEmpty()) {
            index.remove(key);
        }
    }

    /** Returns the sources that are the current data of a mount. */
    List<String> currentOf(DataMount.Key mount) {
        return List.copyOf(byMount.getOrDefault(mount, Set.of()));
    }

    /** Returns the sources that a service uses. */
    List<String> usedBy(String serviceId) {
        return List.copyOf(byServiceId.getOrDefault(serviceId, Set.of()));
    }

    /** Returns the source that no service has used for the longest time, or null. */
    @Nullable
    String longestUnused() {
        return unused.isEmpty() ? null : unused.first().getSource();
    }
}
