package io.skep.control.status.explain;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether a task is missing because Skep has stopped its predecessor on purpose. That excuses it while its volume
 * is held, and then for a minute, unless it fails or cannot be scheduled.
 */
final class PlannedStop {
    private static final Duration START_MAX = Duration.ofMinutes(1);

    private PlannedStop() {}

    /**
     * Returns the reason as a clause, or null if nothing excuses the task.
     *
     * @param next the newest task of a slot in which none runs
     * @param previous the one before it
     */
    static @Nullable String reason(
            ClusterState state, Service service, Task next, @Nullable Task previous, Instant now) {
        Instant started = ProtoTimes.instant(service.getStartedAt());
        Task replaced = previous == null || TaskStates.createdAt(previous).isBefore(started) ? null : previous;
        if (!TaskStates.isDesired(next)
                || TaskStates.isTerminal(next)
                || (replaced != null && !wasStopped(state, replaced))) {
            return null;
        }
        // A task stops with the one whose network namespace it has joined.
        Service provider = NetworkModes.provider(state, next.getSpec());
        List<VolumeRecord> volumes = Stream.concat(Stream.of(service), Stream.ofNullable(provider))
                .flatMap(each -> NamedMount.ofAllSlots(state, each).stream())
                .flatMap(mount -> Stream.ofNullable(state.volumes().get(mount.name())))
                .toList();
        for (VolumeRecord volume : volumes) {
            if (volume.hasHold()
                    && !TaskStates.createdAt(next)
                            .plus(START_MAX)
                            .isBefore(ProtoTimes.instant(volume.getHold().getSince()))) {
                return "volume " + volume.getName() + " is held: "
                        + volume.getHold().getReason();
            }
        }
        if (TaskWaits.waitsFor(next, WaitingReason.SAFE_UPDATE) && isRecent(TaskStates.createdAt(next), now)) {
            return "a deployment is copying or restoring its data";
        }
        // The scheduler notices the end of a hold a moment later.
        if (!isOnItsWay(next) && !TaskWaits.waitsFor(next, WaitingReason.VOLUME_HELD)) {
            return null;
        }
        for (VolumeRecord volume : volumes) {
            if (volume.hasReleasedHold()
                    && isRecent(ProtoTimes.instant(volume.getReleasedHold().getSince()), now)) {
                return "it is starting after an operation on volume " + volume.getName();
            }
        }
        if (service.hasStartedAt() && isRecent(started, now)) {
            return "it is starting after a stop";
        }
        if (provider != null
                && isRecent(ProtoTimes.instant(provider.getUpdateStatus().getStartedAt()), now)) {
            return "it is restarting with service " + DisplayFormat.serviceName(provider);
        }
        return replacement(state, service, next, replaced, now);
    }

    private static @Nullable String replacement(
            ClusterState state, Service service, Task next, @Nullable Task replaced, Instant now) {
        if (!isRecent(TaskStates.createdAt(next), now)
                && (replaced == null || !isRecent(TaskStates.statusTime(replaced), now))) {
            return null;
        }
        // A short task history may have dropped the predecessor.
        if (replaced == null
                ? service.getUpdateStatus().getState() == UpdateStatus.UpdateState.UPDATING
                : !TaskStates.sameVersion(replaced, next)) {
            return "it is being restarted or updated";
        }
        Node left = replaced == null ? null : state.nodes().get(replaced.getNodeId());
        return left != null && left.getSpec().getAvailability() == NodeSpec.Availability.DRAIN
                ? "it is leaving a drained node"
                : null;
    }

    /** Returns whether a task waits for nothing that needs the owner. */
    static boolean isOnItsWay(Task task) {
        TaskWait wait = TaskWaits.of(task.getStatus());
        return !TaskStates.isTerminal(task)
                && (wait.isEmpty() || wait.reason().isTemporary() || wait.reason() == WaitingReason.PREDECESSOR_WRITES);
    }

    private static boolean wasStopped(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        TaskState reached = task.getStatus().getState();
        return !TaskStates.isDesired(task)
                && (reached == TaskState.RUNNING || reached == TaskState.SHUTDOWN)
                && node != null
                && !Nodes.isDown(node);
    }

    private static boolean isRecent(Instant time, Instant now) {
        return Duration.between(time, now).abs().compareTo(START_MAX) < 0;
    }
}
