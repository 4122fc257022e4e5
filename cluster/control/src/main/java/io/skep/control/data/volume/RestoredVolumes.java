package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.RestoredGenerations;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rules for a pinned volume whose record comes from a backup of the cluster state, and so may name an owner whose
 * copy has become stale since. No task starts until the surviving nodes have reported their copies to
 * {@code NewerCopies}.
 */
public final class RestoredVolumes {

    private RestoredVolumes() {}

    /**
     * Converts a record from a backup into its initial form in the restored cluster.
     *
     * @param lost an upper bound of how long the cluster ran after the backup
     */
    public static VolumeRecord restore(VolumeRecord volume, Duration lost) {
        // A move, restore or deletion that was pending in the backup could now destroy newer data on a surviving node.
        VolumeRecord.Builder idle = PeriodicCopies.restored(volume, lost).toBuilder()
                .clearMove()
                .clearRename()
                .clearJob()
                .clearHold();
        idle.getStaleCopiesBuilderList().forEach(copy -> copy.clearExpiresAt().clearDeleting());
        if (volume.getKind() == VolumeRecord.Kind.PINNED) {
            // Without an owner, no node had this generation yet.
            long known = volume.getGeneration() - (volume.getNodeId().isEmpty() ? 1 : 0);
            idle.getRestoredBuilder()
                    .setInBackup(known)
                    .setNewest(known)
                    // A generation lasts longer than a second, so this skips every number that the lost cluster could
                    // have used.
                    .setNext(VolumeCopies.nextGeneration(volume) + lost.toSeconds())
                    .clearUsed();
        }
        return Replicas.hasReplicas(volume)
                ? Replicas.restored(
                        Replicas.isReplicated(volume) ? idle.clearRestored().build() : idle.build(), lost)
                : idle.build();
    }

    /** Returns whether the record is restored, and neither a task nor an administrator has relied on it since. */
    public static boolean isUnused(VolumeRecord volume) {
        RestoredGenerations restored = volume.getRestored();
        return volume.getGeneration() < restored.getNext() && !restored.getUsed();
    }

    static VolumeRecord used(VolumeRecord volume) {
        return isUnused(volume)
                ? volume.toBuilder()
                        .setRestored(volume.getRestored().toBuilder().setUsed(true))
                        .build()
                : volume;
    }

    public static boolean hasConflict(VolumeRecord volume) {
        return volume.getAmbiguous()
                && !volume.getRestored().getConflictNodeId().isEmpty();
    }

    /** Returns whether a task was assigned before the backup, and could now start without the scheduler's consent. */
    public static boolean mayStartUnchecked(VolumeRecord volume, Task task) {
        return isUnused(volume) && task.getStatus().getStateValue() < TaskState.RUNNING_VALUE;
    }

    /** Returns the sorted names of the nodes that may still report a newer copy of a volume. */
    public static List<String> awaitedNodes(ClusterState state, VolumeRecord volume) {
        return !isUnused(volume)
                ? List.of()
                : state.nodes().values().stream()
                        .filter(RestoredVolumes::isAwaited)
                        .map(DisplayFormat::name)
                        .sorted()
                        .toList();
    }

    private static boolean isAwaited(Node node) {
        return node.getVolumesUnreported() && !Nodes.isDown(node);
    }

    /** Returns why no task may start on a restored volume, or null. */
    static @Nullable VolumeObstacle obstacle(ClusterState state, VolumeRecord volume) {
        String name = volume.getName();
        String adopt = "skep volume adopt " + name + " --node NODE";
        if (hasConflict(volume)) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_AMBIGUOUS,
                    "node " + Nodes.name(state, volume.getRestored().getConflictNodeId())
                            + " has a copy of volume " + name + " that is newer than the restored cluster state, but"
                            + " another copy may have writes that it lacks",
                    new Hint(
                            "choose one of the copies on "
                                    + String.join(", ", VolumeRecords.holderNames(state, volume)),
                            adopt));
        }
        List<String> awaited = awaitedNodes(state, volume);
        if (awaited.isEmpty()) {
            return null;
        }
        return new VolumeObstacle(
                WaitingReason.VOLUME_RECOVERY,
                "node " + awaited.getFirst() + (awaited.size() > 1 ? " and " + (awaited.size() - 1) + " more" : "")
                        + " may have a newer copy of volume " + name + " than the restored cluster state knows",
                new Hint("wait until all nodes have reconnected or are down", ""),
                Hint.unsafe("remove a node that is lost", "skep node rm NODE"),
                new Hint("choose the copy to use", adopt));
    }
}
