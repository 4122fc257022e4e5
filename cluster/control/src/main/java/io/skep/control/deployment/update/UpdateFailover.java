package io.skep.control.deployment.update;

import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the specs and the data of a safe update in step when its volumes fail over. The update is undone, because its
 * new version was interrupted.
 *
 * <p>A replica contains the update's copy, so the new primary restores that. A periodic copy does not, but it is not
 * refreshed while the new version may write, and so needs no restore.
 */
public final class UpdateFailover {
    private UpdateFailover() {}

    private static @Nullable StackUpdate updateOf(ClusterState state, VolumeRecord volume) {
        return VolumeRecords.isReserved(volume) ? StackUpdates.active(state, volume.getUpdatingStack()) : null;
    }

    /** Returns whether a periodic copy of a volume may be completed now. */
    public static boolean allowsPass(ClusterState state, VolumeRecord volume) {
        StackUpdate update = updateOf(state, volume);
        return update == null || !StackUpdates.isIsolated(update) || update.getPhase() == Phase.RESTARTING;
    }

    /** Returns why a failover of a volume would leave its stack with the data of two versions, or null. */
    public static @Nullable String obstacle(ClusterState state, VolumeRecord volume) {
        StackUpdate update = updateOf(state, volume);
        if (update == null || Replicas.isReplicated(volume) || !restoresForOperator(update)) {
            return null;
        }
        boolean copiedAsOne = update.getVolumesList().stream()
                .map(state.volumes()::get)
                .allMatch(other -> other != null
                        && other.getNodeId().equals(volume.getNodeId())
                        && other.getPeriodic().hasCopy());
        return copiedAsOne
                ? null
                : "a rollback of " + StackUpdates.title(update.getStack())
                        + " may have restored its other data already, and the copy of volume " + volume.getName()
                        + " is from before that; wait for node " + VolumeRecords.ownerName(state, volume);
    }

    private static boolean restoresForOperator(StackUpdate update) {
        return StackHistory.isRollback(update) && update.getPhase() == Phase.RESTORING;
    }

    /**
     * Turns the update of a volume back. Belongs in the transaction of the failover, after its other changes.
     *
     * @param before the record with the former owner
     */
    public static void failedOver(Transaction transaction, Instant now, VolumeRecord before) {
        StackUpdate update = updateOf(transaction.state(), before);
        if (update == null || update.getPhase() == Phase.RESTARTING) {
            return;
        }
        StackUpdate.Builder next = update.toBuilder();
        boolean periodic = !Replicas.isReplicated(before);
        String error = "volume " + before.getName() + " failed over from node "
                + VolumeRecords.ownerName(transaction.state(), before);
        if (periodic && restoresForOperator(update)) {
            // All its data is that of the present specs again.
            UpdateRecords.fail(transaction, now, next.clearKeptSuffix(), error);
            return;
        }
        if (update.getPhaseValue() >= Phase.STARTING_VALUE) {
            holdUnassignedTasks(transaction, update.getStack());
            if (periodic) {
                skipRestore(next, before.getName());
            }
        }
        if (update.getPhaseValue() <= Phase.STARTING_VALUE) {
            UpdateRecords.fail(transaction, now, next, error);
        } else if (periodic) {
            transaction.put(Kind.STACK_UPDATE, next.build());
        }
    }

    /** They have the new version, and have only waited for the volume. The scheduler's turn precedes the update's. */
    private static void holdUnassignedTasks(Transaction transaction, String stack) {
        ClusterState state = transaction.state();
        StackUpdates.services(state, stack).stream()
                .flatMap(service -> state.tasksOfService(service.getId()).stream())
                .filter(task -> TaskStates.isDesired(task)
                        && !task.getHeld()
                        && task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE)
                .forEach(task -> transaction.put(
                        Kind.TASK, task.toBuilder().setHeld(true).build()));
    }

    private static void skipRestore(StackUpdate.Builder update, String volume) {
        List<NodeWork> rest = KeptCopies.without(update.getNodesList(), List.of(volume));
        update.clearNodes()
                .addAllNodes(rest)
                .addNotes("volume " + volume + " returned to its last periodic copy from before the update");
    }
}
