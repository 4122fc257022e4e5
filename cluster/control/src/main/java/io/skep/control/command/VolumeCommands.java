package io.skep.control.command;

import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.ledger.DataCommands;
import io.skep.control.data.rename.VolumeRenames;
import io.skep.control.data.replica.PeriodicCommands;
import io.skep.control.data.replica.ReplicaCommands;
import io.skep.control.data.replica.SupervisedRepair;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeAdoption;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings;
import java.time.Instant;

/** Handles the commands that set the volume policy, and that release, adopt, rename and remove volumes. */
final class VolumeCommands {
    private final IdSource ids;

    VolumeCommands(IdSource ids) {
        this.ids = ids;
    }

    /** @param activityId the lease of the import or removal that the command completes, or empty */
    CommandResult update(Transaction transaction, Instant now, UpdateVolume command, String activityId) {
        String name = command.getName();
        if (command.hasAdopt() || command.hasRelease() || command.hasRemove() || command.hasRemoveCopy()) {
            ActivityKind kind = command.hasAdopt() ? ActivityKind.IMPORT : ActivityKind.REMOVAL;
            Activities activities = new Activities(transaction.state());
            VolumeRecord known = transaction.state().volumes().get(name);
            // These two leave a project with all its data.
            if (command.hasRemoveCopy()
                    || (known != null
                            && command.hasAdopt()
                            && PeriodicCommands.adoptsCopy(
                                    known, command.getAdopt().getNodeId()))) {
                activities.requireTurn(Activity.of(kind, name).withId(activityId));
            } else {
                activities.require(Activity.of(kind, name).withId(activityId));
            }
            Holds.requireNoOther(transaction.state().volumes().get(name), activityId);
        }
        boolean onlyRemembered = transaction.state().volumes().get(name) == null
                && (DataRecords.isHostPath(name)
                        || transaction.state().dataRecords().get(name) != null);
        switch (command.getChangeCase()) {
            case POLICY -> setPolicy(transaction, command.getPolicy());
            case RELEASE -> {
                if (onlyRemembered) {
                    DataCommands.release(transaction, now, name);
                } else {
                    release(transaction, now, command);
                }
            }
            case ADOPT -> adopt(transaction, now, command);
            case REMOVE -> {
                if (onlyRemembered) {
                    DataCommands.forget(transaction, name, "");
                } else {
                    remove(transaction, require(transaction.state(), command));
                }
            }
            case REMOVE_COPY -> {
                if (onlyRemembered) {
                    DataCommands.forget(
                            transaction, name, command.getRemoveCopy().getNodeId());
                } else {
                    removeCopy(transaction, command);
                }
            }
            case REPLICATE ->
                ReplicaCommands.replicate(transaction, require(transaction.state(), command), command.getReplicate());
            case PERIODIC -> {
                return PeriodicCommands.handle(
                        transaction,
                        now,
                        require(transaction.state(), command),
                        command.getPeriodic(),
                        ids,
                        NodeFit.RULES);
            }
            case CHECK -> {
                // The loops receive the survey of every accepted command.
            }
            case RENAME -> {
                return CommandResults.ofId(VolumeRenames.start(transaction, now, command.getRename(), ids));
            }
            case REPAIR_FROM ->
                SupervisedRepair.begin(transaction, require(transaction.state(), command), command.getRepairFrom());
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return CommandResults.ofId(command.getName());
    }

    private static void remove(Transaction transaction, VolumeRecord volume) {
        DataUsers.requireUnused(transaction.state(), volume.getName());
        if (Replicas.hasReplicas(volume) || volume.hasPeriodic()) {
            ReplicaCommands.remove(
                    transaction,
                    volume.toBuilder().clearPeriodicWish().clearProtection().build());
        } else {
            transaction.remove(Kind.VOLUME, volume.getName());
        }
    }

    private static void setPolicy(Transaction transaction, VolumeSettings.Policy policy) {
        if (policy == VolumeSettings.Policy.UNRECOGNIZED) {
            throw Lookups.invalidArgument();
        }
        Cluster cluster = Lookups.requireCluster(transaction.state());
        if (cluster.getVolumes().getPolicy() != policy) {
            Cluster.Builder changed = cluster.toBuilder();
            changed.getVolumesBuilder().setPolicy(policy);
            transaction.put(Kind.CLUSTER, changed.build());
        }
    }

    private static void release(Transaction transaction, Instant now, UpdateVolume command) {
        VolumeRecord volume = require(transaction.state(), command);
        if (volume.getNodeId().isEmpty()
                && !volume.getAmbiguous()
                && volume.getRenamedTo().isEmpty()
                && volume.getFileSystemId().isEmpty()) {
            return;
        }
        VolumeRecord released = VolumeRecords.released(transaction.state(), volume, now);
        transaction.put(
                Kind.VOLUME,
                command.getRelease().getMissingOn().equals(volume.getNodeId())
                        ? VolumeCopies.withoutCopy(released, volume.getNodeId())
                        : released);
    }

    private void adopt(Transaction transaction, Instant now, UpdateVolume command) {
        ClusterState state = transaction.state();
        Node node = Lookups.require(state, Kind.NODE, command.getAdopt().getNodeId());
        if (command.getName().isEmpty()) {
            throw Lookups.invalidArgument();
        }
        if (state.volumes().get(command.getName()) == null) {
            VolumeAdoption.adoptChosen(
                    transaction,
                    now,
                    VolumeRecord.newBuilder()
                            .setName(command.getName())
                            .setUid(ids.nextId())
                            .setGeneration(1)
                            .setNodeId(node.getId())
                            .setNodeName(DisplayFormat.name(node))
                            .setData(VolumeRecord.Data.ADOPTED));
            return;
        }
        VolumeRecord volume = require(state, command);
        // Only an import adopts under its own hold. Its data is in no replica that the node has merely kept.
        boolean imported = volume.hasHold()
                && !(Replicas.isReplicated(volume) && volume.getNodeId().equals(node.getId()));
        if (!imported && Replicas.isHolder(volume, node.getId())) {
            ReplicaCommands.adopt(transaction, now, volume, node);
            return;
        } else if (!volume.hasHold() && PeriodicCommands.adoptsCopy(volume, node.getId())) {
            // As with any adoption, the administrator answers for the previous owner.
            PeriodicCommands.failOver(
                    transaction,
                    now,
                    volume,
                    ChangePeriodicCopy.FailOver.newBuilder()
                            .setSourceIsOff(true)
                            .build(),
                    NodeFit.RULES);
            return;
        }
        if (volume.getStaleCopiesList().stream()
                .anyMatch(copy -> copy.getDeleting() && copy.getNodeId().equals(node.getId()))) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "the copy of volume " + volume.getName() + " on node " + DisplayFormat.name(node)
                            + " has expired and is being deleted");
        }
        if (VolumeRecords.isShared(volume)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "volume " + volume.getName() + " is shared, so no node has a copy to adopt");
        }
        // Confirming the owner of an ambiguous volume restarts no task.
        transaction.put(
                Kind.VOLUME,
                volume.getAmbiguous() && volume.getNodeId().equals(node.getId())
                        ? volume.toBuilder().clearAmbiguous().build()
                        : VolumeRecords.withOwner(state, volume, node, now));
    }

    private static void removeCopy(Transaction transaction, UpdateVolume command) {
        String nodeId = command.getRemoveCopy().getNodeId();
        PeriodicCommands.removeCopies(transaction, require(transaction.state(), command), nodeId);
        VolumeRecord volume = require(transaction.state(), command);
        if (Replicas.hasReplicas(volume)) {
            ReplicaCommands.removeKept(transaction, VolumeCopies.withoutCopy(volume, nodeId), nodeId);
        } else if (VolumeCopies.hasStaleCopy(volume, nodeId)) {
            transaction.put(Kind.VOLUME, VolumeCopies.withoutCopy(volume, nodeId));
        }
        if (!nodeId.equals(volume.getNodeId())) {
            DataRecords.forget(
                    transaction,
                    volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath(),
                    use -> use.getNodeId().equals(nodeId) && !use.getPinned());
        }
    }

    private static VolumeRecord require(ClusterState state, UpdateVolume command) {
        VolumeRecord volume = state.volumes().get(command.getName());
        if (volume == null) {
            throw new CommandException(
                    Code.NOT_FOUND, "volume " + command.getName() + " is not pinned; see \"skep volume ls\"");
        }
        return volume;
    }
}
