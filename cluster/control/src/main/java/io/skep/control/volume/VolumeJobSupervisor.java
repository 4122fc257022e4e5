package io.skep.control.volume;

import io.skep.common.HumanDuration;
import io.skep.control.model.Lookups;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJob.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Lets a volume's backup or restore finish once its tasks have stopped, and fails one whose node is lost or whose time
 * is up. That releases the volume, so no crash leaves its tasks stopped.
 */
public final class VolumeJobSupervisor implements Loop {
    private static final Duration TRANSFER_LIMIT = Duration.ofHours(24);
    private static final Duration RESTORE_DOWNTIME_LIMIT = Duration.ofHours(1);

    /** The volumes with an active job. */
    private final Set<String> active = new TreeSet<>();

    private boolean changed = true;
    private @Nullable Instant wake;

    public VolumeJobSupervisor(ClusterState state) {
        state.volumes().values().stream().filter(VolumeJobs::isActive).forEach(volume -> active.add(volume.getName()));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.VOLUME) {
            changed |= active.remove(event.id());
            if (event.after() instanceof VolumeRecord volume && VolumeJobs.isActive(volume)) {
                changed |= active.add(event.id());
            }
        } else if (!active.isEmpty()) {
            changed |= event.kind() == Kind.NODE
                    || event.kind() == Kind.CLUSTER
                    || event.kind() == Kind.SERVICE
                    || (event.object() instanceof Task task && task.getVolumeClaimsCount() > 0);
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (!changed && (wake == null || wake.isAfter(now))) {
            return;
        }
        changed = false;
        wake = null;
        for (String name : active) {
            VolumeRecord volume = transaction.state().volumes().get(name);
            if (volume != null && VolumeJobs.isActive(volume)) {
                advance(transaction, now, volume);
            }
        }
    }

    private void advance(Transaction transaction, Instant now, VolumeRecord volume) {
        ClusterState state = transaction.state();
        VolumeJob job = volume.getJob();
        String obstacle = VolumeJobs.obstacle(state, volume);
        Duration limit = limit(state, job);
        Instant deadline = ProtoTimes.instant(job.getSince()).plus(limit);
        if (obstacle != null) {
            VolumeJobs.fail(transaction, now, volume, obstacle);
        } else if (!deadline.isAfter(now)) {
            VolumeJobs.fail(
                    transaction,
                    now,
                    volume,
                    (job.getPhase() == Phase.RUNNING
                                    ? "it did not finish within "
                                    : "its tasks were stopped for the limit of ")
                            + HumanDuration.format(limit));
        } else if (job.getPhase() == Phase.STOPPING && haveStopped(state, volume.getName())) {
            // Keep the start time, because the limit covers both phases.
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder()
                            .setJob(job.toBuilder().setPhase(Phase.FINISHING))
                            .build());
        } else if (wake == null || deadline.isBefore(wake)) {
            wake = deadline;
        }
    }

    private static Duration limit(ClusterState state, VolumeJob job) {
        if (job.getPhase() == Phase.RUNNING) {
            return TRANSFER_LIMIT;
        }
        return job.getRestore()
                ? RESTORE_DOWNTIME_LIMIT
                : Duration.ofSeconds(
                        Lookups.requireCluster(state).getBackups().getSettings().getDowntimeLimitSeconds());
    }

    /** A task on a node that is down keeps the data that it has open, which a restore does not change. */
    static boolean haveStopped(ClusterState state, String name) {
        return VolumeRecords.activeTasks(state, name).stream().allMatch(task -> {
            Node node = state.nodes().get(task.getNodeId());
            return node == null || node.getStatus().getState() == NodeStatus.State.DOWN;
        });
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
