package io.skep.control.deployment.update;

import io.skep.control.data.mount.NamedMount;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Measures how long other operations have kept a deployment's tasks stopped, which does not count against its timeout.
 */
final class HeldTime {
    private final Map<String, Duration> totals = new HashMap<>();
    private final Map<String, Instant> lastHeldAt = new HashMap<>();

    /** Returns the time so far. Each step of the deployment has to call this. */
    Duration measure(ClusterState state, StackUpdate update, List<Service> services, Instant now) {
        Instant last = lastHeldAt.remove(update.getId());
        if (last != null && last.isBefore(now)) {
            totals.merge(update.getId(), Duration.between(last, now), Duration::plus);
        }
        if (state.volumes().values().stream().anyMatch(VolumeRecord::hasHold)
                && services.stream()
                        .flatMap(service -> NamedMount.ofAllSlots(state, service).stream())
                        .map(mount -> state.volumes().get(mount.name()))
                        .anyMatch(volume -> volume != null && volume.hasHold())) {
            lastHeldAt.put(update.getId(), now);
        }
        return totals.getOrDefault(update.getId(), Duration.ZERO);
    }

    void forget(StackUpdate update) {
        totals.remove(update.getId());
        lastHeldAt.remove(update.getId());
    }
}
