package io.skep.control.data.volume;

import io.skep.common.label.StackLabels;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.pin.VolumeEnforcer;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Queries and changes volume records.
 *
 * <p>To replace or move a volume's data: place a hold, let the supervisor wait for its tasks, copy the data, then write
 * {@link #withOwner} and clear the hold in one transaction. {@link VolumeEnforcer} stops the tasks, and the scheduler
 * assigns their replacements.
 */
public final class VolumeRecords {
    private VolumeRecords() {}

    public static VolumeSettings settings(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? VolumeSettings.getDefaultInstance() : cluster.getVolumes();
    }

    /**
     * Returns the next generation of a volume, whose data is the copy that a node has now. The previous owner's copy
     * becomes stale.
     */
    public static VolumeRecord withOwner(ClusterState state, VolumeRecord volume, Node owner, Instant now) {
        VolumeRecord next = released(state, volume, now);
        return VolumeCopies.withoutCopy(next, owner.getId()).toBuilder()
                .setNodeId(owner.getId())
                .setNodeName(DisplayFormat.name(owner))
                .setData(VolumeRecord.Data.ADOPTED)
                .build();
    }

    /** Returns the next generation of a volume, without owner and data. The previous owner's copy becomes stale. */
    public static VolumeRecord released(ClusterState state, VolumeRecord volume, Instant now) {
        VolumeRecord.Builder next = Replicas.abandoned(volume).toBuilder()
                .clearNodeId()
                .clearNodeName()
                .clearAmbiguous()
                .clearRenamedTo()
                .setData(VolumeRecord.Data.NEW)
                .setGeneration(VolumeCopies.nextGeneration(volume));
        if (volume.hasRestored()) {
            next.getRestoredBuilder().clearConflictNodeId();
        }
        if (isShared(volume)) {
            next.clearFileSystemId();
            next.setDataGeneration(next.getGeneration());
        } else if (state.nodes().get(volume.getNodeId()) != null && !Replicas.isReplicated(volume)) {
            next.addStaleCopies(StaleCopy.newBuilder()
                    .setNodeId(volume.getNodeId())
                    .setGeneration(volume.getGeneration())
                    .setSince(ProtoTimes.timestamp(now)));
        }
        return next.build();
    }

    /** Returns whether a safe update may be copying or restoring a volume. */
    public static boolean isReserved(VolumeRecord volume) {
        return !volume.getUpdatingStack().isEmpty();
    }

    /** Returns whether a record has no purpose but to stop the tasks that still mount a renamed volume. */
    public static boolean isOnlyOldName(VolumeRecord volume) {
        return !volume.getRenamedTo().isEmpty()
                && volume.getStaleCopiesCount() == 0
                && !Replicas.hasReplicas(volume)
                && !RecordedActivities.relyOn(volume);
    }

    public static boolean isMoving(VolumeRecord volume) {
        return RecordedActivities.hasMove(volume);
    }

    /** Returns a task's claim on a volume, or null. */
    public static @Nullable VolumeClaim claim(Task task, String name) {
        for (VolumeClaim claim : task.getVolumeClaimsList()) {
            if (claim.getName().equals(name)) {
                return claim;
            }
        }
        return null;
    }

    public static VolumeClaim newClaim(VolumeRecord volume, List<NamedMount> mounts) {
        return VolumeClaim.newBuilder()
                .setName(volume.getName())
                .setUid(volume.getUid())
                .setGeneration(volume.getGeneration())
                .setKind(volume.getKind())
                .setData(volume.getData())
                .setHostPath(volume.getHostPath())
                .setReplicaId(Replicas.claimedId(volume))
                .setProject(ProtectedProjects.includes(volume) ? StackLabels.appName(volume.getStack()) : "")
                .setWriter(mounts.stream().anyMatch(mount -> mount.name().equals(volume.getName()) && mount.isWriter()))
                .build();
    }

    /** Returns whether a task uses the current generation of a volume, on its owner. */
    public static boolean isCurrent(VolumeRecord volume, Task task) {
        VolumeClaim claim = claim(task, volume.getName());
        if (claim != null && !claim.getWriter() && isShared(volume)) {
            // Readers can run on any node, and stay current when the writer changes.
            return claim.getUid().equals(volume.getUid());
        }
        return claim != null
                && claim.getUid().equals(volume.getUid())
                && claim.getGeneration() == volume.getGeneration()
                && task.getNodeId().equals(volume.getNodeId());
    }

    /** Returns the sorted names of the pinned volumes that a node owns. */
    public static List<String> pinnedTo(ClusterState state, String nodeId) {
        return state.volumes().values().stream()
                .filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED
                        && volume.getNodeId().equals(nodeId))
                .map(VolumeRecord::getName)
                .sorted()
                .toList();
    }

    /** Returns the name of a volume's owner, even if that node has been removed. */
    public static String ownerName(ClusterState state, VolumeRecord volume) {
        Node node = state.nodes().get(volume.getNodeId());
        return node == null ? volume.getNodeName() : DisplayFormat.name(node);
    }

    /** Returns the sorted names of the nodes that have a copy of a volume, stale or not. */
    public static List<String> holderNames(ClusterState state, VolumeRecord volume) {
        Set<String> names = new TreeSet<>();
        if (!volume.getNodeId().isEmpty()) {
            names.add(ownerName(state, volume));
        }
        volume.getStaleCopiesList().forEach(copy -> names.add(Nodes.name(state, copy.getNodeId())));
        return List.copyOf(names);
    }

    public static boolean isShared(VolumeRecord volume) {
        return volume.getKind() == VolumeRecord.Kind.SHARED;
    }
}
