package io.skep.control.data.pin;

import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.function.BiPredicate;

/** Takes a new volume away from an owner that started none of its tasks, so that the next one can try another node. */
public final class UnusedPins {
    private UnusedPins() {}

    /** Frees the volumes of a task, if their owner has rejected all their tasks. */
    static void freeAfterRejection(Transaction transaction, Task task) {
        free(
                transaction,
                task,
                (volume, tasks) -> !volume.getAmbiguous()
                        && !volume.hasRestored()
                        && !Replicas.hasReplicas(volume)
                        && volume.getStartedGeneration() != volume.getGeneration()
                        && reachBackToPin(volume, tasks)
                        && tasks.stream().allMatch(UnusedPins::wasRejected));
    }

    /** Earlier versions record no started generation, and a task that has left the history may have written data. */
    private static boolean reachBackToPin(VolumeRecord volume, List<Task> tasks) {
        Instant pinned = ProtoTimes.instant(volume.getMeta().getUpdatedAt());
        return tasks.stream().anyMatch(task -> !TaskStates.createdAt(task).isAfter(pinned));
    }

    /**
     * Returns whether a node rejected a task before it had a container. The leader's own rejections have no applied
     * time, and say nothing about the container.
     */
    public static boolean wasRejected(Task task) {
        return task.getStatus().getState() == TaskState.REJECTED
                && task.getStatus().hasAppliedAt()
                && task.getStatus().getContainer().getContainerId().isEmpty();
    }

    /**
     * Frees the new volumes of a task.
     *
     * @param isUnused judges a volume by its tasks on the owner
     */
    public static void free(Transaction transaction, Task task, BiPredicate<VolumeRecord, List<Task>> isUnused) {
        for (VolumeClaim claim : task.getVolumeClaimsList()) {
            ClusterState state = transaction.state();
            VolumeRecord volume = state.volumes().get(claim.getName());
            if (volume != null
                    && volume.getKind() == VolumeRecord.Kind.PINNED
                    && volume.getData() == VolumeRecord.Data.NEW
                    && !RecordedActivities.relyOn(volume)
                    && VolumeRecords.isCurrent(volume, task)
                    && isUnused.test(
                            volume,
                            state.tasksOfVolume(volume.getName()).stream()
                                    .filter(other -> VolumeRecords.isCurrent(volume, other))
                                    .toList())) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder().clearNodeId().clearNodeName().build());
            }
        }
    }
}
