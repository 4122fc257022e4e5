package io.skep.daemon.metrics;

import io.skep.control.model.TaskStates;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.manager.ClusterAccess;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts task restarts and times task starts, from the commits that this manager applies. */
final class TaskActivity {
    private static final Logger LOG = LoggerFactory.getLogger(TaskActivity.class);

    private final Map<String, Long> restarts = new ConcurrentHashMap<>();
    private final LatencyHistogram startDelays = new LatencyHistogram();
    private @Nullable ClusterAccess followed;
    private AutoCloseable watch = () -> {};

    /** Watches this node's current manager, or none. Called by one thread at a time. */
    void follow(@Nullable ClusterAccess cluster) {
        if (Objects.equals(followed, cluster)) {
            return;
        }
        try {
            watch.close();
        } catch (Exception e) {
            LOG.warn("metrics: failed to close the cluster watch", e);
        }
        restarts.clear();
        followed = cluster;
        watch = cluster == null ? () -> {} : cluster.watch(this::committed);
    }

    long restarts(String serviceId) {
        return restarts.getOrDefault(serviceId, 0L);
    }

    LatencyHistogram startDelays() {
        return startDelays;
    }

    /** A restart is one commit that gives up a task which exited, and creates another in its slot. */
    private void committed(Commit commit) {
        Set<SlotKey> exited = new HashSet<>();
        List<SlotKey> created = new ArrayList<>();
        for (Event<?> event : commit.events()) {
            if (event.as(Kind.SERVICE) != null && event.after() == null) {
                restarts.remove(event.id());
            }
            Event<Task> change = event.as(Kind.TASK);
            Task after = change == null ? null : change.after();
            Service service = after == null ? null : commit.after().services().get(after.getServiceId());
            if (change == null || after == null || service == null) {
                continue;
            }
            Task before = change.before();
            if (before == null) {
                created.add(SlotKey.of(service, after));
            } else if (TaskStates.terminatedOnItsOwn(after) && TaskStates.isDesired(before)) {
                exited.add(SlotKey.of(service, after));
            } else if (isRunning(after) && !isRunning(before)) {
                Duration delay = Duration.between(TaskStates.createdAt(after), TaskStates.statusTime(after));
                startDelays.add(Math.max(0, TimeUnit.NANOSECONDS.convert(delay)));
            }
        }
        created.stream().filter(exited::contains).forEach(slot -> restarts.merge(slot.serviceId(), 1L, Long::sum));
    }

    private static boolean isRunning(Task task) {
        return task.getStatus().getState() == TaskState.RUNNING;
    }
}
