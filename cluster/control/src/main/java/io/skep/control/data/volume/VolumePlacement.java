package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Selects the nodes for a pending task by its volumes, and builds the reasons that {@code docker service ps} shows.
 *
 * <p>A task follows the record of every volume that it mounts, whatever its own labels, mode and replica count.
 */
public final class VolumePlacement {
    private final ClusterState state;
    private final Task task;
    private final List<NamedMount> mounts;
    private final List<VolumeRecord> volumes = new ArrayList<>();

    private VolumePlacement(ClusterState state, Task task, List<NamedMount> mounts) {
        this.state = state;
        this.task = task;
        this.mounts = mounts;
        for (NamedMount mount : mounts) {
            VolumeRecord volume = state.volumes().get(mount.name());
            if (volume != null && !volumes.contains(volume) && isRecordOf(mount, volume)) {
                volumes.add(volume);
            }
        }
    }

    private boolean isRecordOf(NamedMount mount, VolumeRecord volume) {
        return volume.getHostPath().equals(mount.hostPath())
                && (!(mount.isAnonymous() || mount.isBind()) || isOfTasksStack(volume));
    }

    /** Another stack may have had a service of the same name. */
    private boolean isOfTasksStack(VolumeRecord volume) {
        return volume.getStack().equals(task.getServiceAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
    }

    public static VolumePlacement of(ClusterState state, Task task) {
        return new VolumePlacement(state, task, state.volumes().size() == 0 ? List.of() : NamedMount.of(task));
    }

    /**
     * Returns the placement in a later state, where owners and writers may differ, without parsing the mounts again.
     */
    public VolumePlacement withState(ClusterState later) {
        // The mounts were not parsed if there were no records.
        return state.volumes().size() == 0 ? of(later, task) : new VolumePlacement(later, task, mounts);
    }

    public Task task() {
        return task;
    }

    /** Returns whether a volume record may apply to a task or to another slot of its service. */
    public static boolean mayApply(ClusterState state, Task task) {
        if (state.volumes().size() == 0 || !NamedMount.mayHaveAny(task)) {
            return false;
        }
        // Slot 0 of a job has no volume of its own, but the other slots do.
        Task sample = task.getSlot() == 0 ? task.toBuilder().setSlot(1).build() : task;
        return NamedMount.of(sample).stream()
                        .anyMatch(mount -> mount.perSlot() || state.volumes().get(mount.name()) != null)
                || !HostPathMoves.around(state, task).isEmpty();
    }

    /** Returns the records of the task's volumes. */
    public List<VolumeRecord> volumes() {
        return List.copyOf(volumes);
    }

    /** Returns the node that the task must run on, or the empty string if none of its volumes has an owner. */
    public String ownerId() {
        VolumeRecord owned = owned();
        return owned == null ? "" : owned.getNodeId();
    }

    private @Nullable VolumeRecord owned() {
        for (VolumeRecord volume : volumes) {
            if (!volume.getNodeId().isEmpty() && !VolumeRecords.isShared(volume)) {
                return volume;
            }
        }
        return null;
    }

    /** Returns whether the task runs on the drained owner of its volumes until they have moved. */
    public boolean staysOnDrainedOwner() {
        return task.getNodeId().isEmpty()
                && Nodes.isDrained(state.nodes().get(ownerId()))
                && volumes.stream().anyMatch(TaskStates::keepsTasksDespiteDrain);
    }

    /** Returns why the volumes keep the task pending regardless of the scheduler's filters, or null. */
    public @Nullable VolumeObstacle obstacle() {
        for (VolumeRecord volume : volumes) {
            VolumeObstacle obstacle = obstacle(volume);
            if (obstacle != null) {
                return obstacle;
            }
        }
        String nodeId = task.getNodeId().isEmpty() ? ownerId() : task.getNodeId();
        return nodeId.isEmpty() ? null : exclusion(nodeId);
    }

    private @Nullable VolumeObstacle obstacle(VolumeRecord volume) {
        String name = volume.getName();
        if (VolumeRecords.isReserved(volume)
                && !volume.getUpdatingStack().equals(StackUpdates.stackOf(task.getServiceAnnotations()))) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_HELD, "volume " + name + " is held: another stack is being updated with it");
        }
        if (volume.hasHold()) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_HELD,
                    "volume " + name + " is held: " + volume.getHold().getReason());
        }
        for (NamedMount mount : mounts) {
            VolumeObstacle shared = mount.name().equals(name) ? SharedVolumeRules.obstacle(state, volume, mount) : null;
            if (shared != null) {
                return shared;
            }
        }
        if (!volume.getRenamedTo().isEmpty()) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_RENAMED,
                    "volume " + name + " was renamed to " + volume.getRenamedTo(),
                    new Hint("deploy the service with the new name", ""),
                    new Hint("rename it back", "skep volume rename " + volume.getRenamedTo() + " " + name),
                    release(volume));
        }
        VolumeObstacle replicated = ReplicaObstacles.obstacle(state, volume);
        if (replicated != null) {
            return replicated;
        }
        VolumeObstacle takeover = PeriodicCopies.obstacle(state, volume);
        if (takeover != null) {
            return takeover;
        }
        VolumeObstacle restored = RestoredVolumes.obstacle(state, volume);
        if (restored != null) {
            return restored;
        }
        if (volume.getNodeId().isEmpty() || VolumeRecords.isShared(volume)) {
            return volume.getAmbiguous()
                    ? new VolumeObstacle(
                            WaitingReason.VOLUME_AMBIGUOUS,
                            "volume " + name + " exists on several nodes ("
                                    + String.join(", ", VolumeRecords.holderNames(state, volume)) + ")",
                            new Hint("choose the copy to use", "skep volume adopt " + name + " --node NODE"),
                            release(volume))
                    : null;
        }
        VolumeRecord first = Objects.requireNonNull(owned());
        if (!first.getNodeId().equals(volume.getNodeId())) {
            return new VolumeObstacle(
                    WaitingReason.VOLUMES_APART,
                    pinned(first) + ", but " + pinned(volume),
                    move(volume),
                    release(volume));
        }
        if (!task.getNodeId().isEmpty() && !task.getNodeId().equals(volume.getNodeId())) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_NODE,
                    pinned(volume),
                    new Hint("constrain this global service to that node", ""),
                    new Hint("give it a volume of another name", ""));
        }
        Node owner = state.nodes().get(volume.getNodeId());
        if (owner == null) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_NODE,
                    pinned(volume) + ", which was removed from the swarm",
                    choicesWithoutOwner(
                            volume,
                            new Hint(
                                    "join that host again and use its copy",
                                    "skep volume adopt " + name + " --node NODE")));
        }
        if (!Nodes.isReady(owner)) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_NODE,
                    pinned(volume) + ", which is down",
                    choicesWithoutOwner(volume, new Hint("wait for the node", "")));
        }
        if (owner.getSpec().getAvailability() != Availability.ACTIVE && !staysOnDrainedOwner()) {
            return new VolumeObstacle(
                    WaitingReason.VOLUME_NODE,
                    pinned(volume) + ", which is "
                            + (owner.getSpec().getAvailability() == Availability.DRAIN ? "drained" : "paused"),
                    new Hint("activate the node", "skep node resume " + ShellWords.quote(DisplayFormat.name(owner))),
                    move(volume),
                    releaseAllOn(volume.getNodeId()));
        }
        return null;
    }

    /** Returns why the task cannot start on a node that owns its volumes or would become their owner, or null. */
    public @Nullable VolumeObstacle exclusion(String nodeId) {
        for (VolumeRecord volume : volumes) {
            VolumeObstacle unmounted = SharedVolumeRules.exclusion(state, volume, nodeId);
            if (unmounted != null) {
                return unmounted;
            }
            if (VolumeCopies.hasStaleCopy(volume, nodeId)) {
                String node = Nodes.name(state, nodeId);
                return new VolumeObstacle(
                        WaitingReason.VOLUME_STALE_COPY,
                        "node " + node + " has old data of volume " + volume.getName() + ", which "
                                + OldDataAdvice.MAY_BE_NEWEST,
                        new Hint("use it", OldDataAdvice.adoptCommand(volume.getName(), node)),
                        new Hint(OldDataAdvice.DISPOSAL, ""));
            }
        }
        for (VolumeRecord moved : HostPathMoves.around(state, task)) {
            if (!volumes.contains(moved)
                    && (VolumeCopies.hasStaleCopy(moved, nodeId)
                            || (moved.hasHold() && moved.getNodeId().equals(nodeId)))) {
                return leftBehind(moved, Nodes.name(state, nodeId));
            }
        }
        for (VolumeRecord volume : volumes) {
            for (Task other : state.tasksOfVolume(volume.getName())) {
                if (isOutgoingWriter(volume, other, nodeId)) {
                    return new VolumeObstacle(
                            WaitingReason.PREVIOUS_WRITER,
                            "waiting for the previous writer of volume " + volume.getName() + " to stop");
                }
            }
            VolumeObstacle occupied = SingleWriterRule.exclusion(state, volume, task, nodeId);
            if (occupied != null) {
                return occupied;
            }
        }
        return null;
    }

    private VolumeObstacle leftBehind(VolumeRecord moved, String node) {
        String subject = DataRecords.title(moved.getHostPath());
        return moved.hasHold()
                ? new VolumeObstacle(
                        WaitingReason.VOLUME_HELD,
                        subject + " is held: " + moved.getHold().getReason())
                : new VolumeObstacle(
                        WaitingReason.VOLUME_STALE_COPY,
                        "node " + node + " has only old data of " + subject + ", whose current data is on node "
                                + VolumeRecords.ownerName(state, moved),
                        new Hint("let the service run on that node", ""),
                        new Hint(
                                "allow it to use the old data",
                                "skep volume rm " + moved.getName() + " --node " + ShellWords.quote(node)));
    }

    /**
     * A writer on a node that is down may still run, but only on the copy there. A former primary can write nothing,
     * and may have shut down without reporting its tasks.
     */
    private boolean isOutgoingWriter(VolumeRecord volume, Task other, String nodeId) {
        VolumeClaim claim = VolumeRecords.claim(other, volume.getName());
        return claim != null
                && claim.getWriter()
                && !TaskStates.isTerminal(other)
                && (!TaskStates.isDesired(other) || !VolumeRecords.isCurrent(volume, other) || isOfSameSlot(other))
                && (other.getNodeId().equals(nodeId)
                        || !(Replicas.isReplicated(volume) || TaskStates.isStopped(state, other)));
    }

    private boolean isOfSameSlot(Task other) {
        return !task.hasOneOff()
                && other.getServiceId().equals(task.getServiceId())
                && other.getSlot() == task.getSlot();
    }

    /** Returns the obstacle of a task whose volume's owner fails one of the scheduler's filters. */
    public VolumeObstacle ownerRejected(String reason) {
        VolumeRecord volume = Objects.requireNonNull(owned());
        return new VolumeObstacle(
                WaitingReason.VOLUME_NODE,
                pinned(volume) + ", which cannot run this task (" + reason + ")",
                new Hint("change the service or the node", ""),
                move(volume),
                release(volume));
    }

    private String pinned(VolumeRecord volume) {
        return "volume " + volume.getName() + " is pinned to node " + VolumeRecords.ownerName(state, volume);
    }

    private Hint move(VolumeRecord volume) {

        Node owner = state.nodes().get(volume.getNodeId());
        return owner == null || NodeCapabilities.isSkep(owner)
                ? new Hint("move the volume", "skep volume move " + volume.getName() + " --to NODE")
                : new Hint(
                        "copy the volume to another node yourself, as Skep cannot move it from Docker Engine, and use"
                                + " that copy",
                        "skep volume adopt " + volume.getName() + " --node NODE");
    }

    private List<Hint> choicesWithoutOwner(VolumeRecord volume, Hint first) {
        List<Hint> choices = new ArrayList<>(List.of(first));
        choices.addAll(PeriodicCopies.failoverHints(state, volume));
        choices.addAll(BackupRecords.restoreHints(volume));
        choices.add(releaseAllOn(volume.getNodeId()));
        return choices;
    }

    private static Hint release(VolumeRecord volume) {
        return new Hint("start empty", "skep volume release " + volume.getName());
    }

    /** One command names all that ties the task to an unavailable node: its pinned volumes and its other data. */
    private Hint releaseAllOn(String nodeId) {
        Stream<String> pinned = volumes.stream()
                .filter(volume -> volume.getNodeId().equals(nodeId) && !VolumeRecords.isShared(volume))
                .map(VolumeRecord::getName);
        Stream<String> unpinned = DataMount.of(state, task).stream()
                .filter(mount -> RecordedMounts.copiesFor(state, mount).stream()
                        .anyMatch(use -> use.getNodeId().equals(nodeId)
                                && !DataRecords.isActive(use)
                                && DataRecords.pinning(state, mount.source(), use) == null))
                .map(DataMount::source);
        return new Hint(
                "start empty",
                Stream.concat(pinned, unpinned)
                        .distinct()
                        .map(ShellWords::quote)
                        .collect(Collectors.joining(" ", "skep volume release ", "")));
    }

    /** Makes a node the owner of the volumes that have none, and returns the task with its claims. */
    public Task claim(Transaction transaction, Task pending, String nodeId) {
        if (volumes.isEmpty()) {
            return pending;
        }
        Task.Builder claiming = pending.toBuilder().clearVolumeClaims();
        for (VolumeRecord volume : volumes) {
            VolumeClaim claim = VolumeRecords.newClaim(volume, mounts);
            if (VolumeRecords.isShared(volume)) {
                VolumeRecord claimed = SharedVolumeRules.claimed(state, volume, nodeId, claim.getWriter());
                if (!claimed.equals(volume)) {
                    transaction.put(Kind.VOLUME, claimed);
                }
                claim = VolumeRecords.newClaim(claimed, mounts);
            } else if (volume.getNodeId().isEmpty() || RestoredVolumes.isUnused(volume)) {
                transaction.put(
                        Kind.VOLUME,
                        RestoredVolumes.used(volume).toBuilder()
                                .setNodeId(nodeId)
                                .setNodeName(Nodes.name(state, nodeId))
                                .build());
            }
            claiming.addVolumeClaims(claim);
        }
        return claiming.build();
    }
}
