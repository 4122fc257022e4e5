package io.skep.control.data.replica;

import io.skep.common.text.ShellWords;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.ReplicaObstacles;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.RetiredReplica;
import io.skep.wire.RetiredReplica.Action;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Objects;
import java.util.function.Predicate;

/** The commands that turn replication on and off, and that adopt and delete replicas. */
public final class ReplicaCommands {
    private ReplicaCommands() {}

    /** Repeating the command retries a conversion that has failed. */
    public static void replicate(Transaction transaction, VolumeRecord volume, boolean wanted) {
        if (wanted && volume.getKind() == VolumeRecord.Kind.SHARED) {
            throw refusal("cannot replicate volume " + volume.getName() + ": it is on the cluster file system");
        } else if (wanted && !volume.getHostPath().isEmpty()) {
            throw refusal("cannot replicate volume " + volume.getName() + ": it is the host path "
                    + volume.getHostPath() + "; copy it into a volume with \"skep volume import\"");
        }
        new Activities(transaction.state()).requireNotRefused(RecordedActivities.conversion(volume));
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder().setWanted(wanted).clearError().clearFailedAt();
        if (next.getReplication().hasPair()) {
            next.getReplicationBuilder().getPairBuilder().clearRejectedIds();
        }
        transaction.put(Kind.VOLUME, next.build());
    }

    /** Makes a node's replica the primary, even if it lacks writes. The other replicas are kept. */
    public static void adopt(Transaction transaction, Instant now, VolumeRecord volume, Node node) {
        ClusterState state = transaction.state();
        ReplicaPair pair = Replicas.pair(volume);
        boolean standby = pair.getStandbyId().equals(node.getId());
        if (Replicas.isReplicated(volume) && volume.getNodeId().equals(node.getId()) && isWorking(pair)) {
            // An import ends with this. Its data has reached the standby like any other write.
            transaction.put(Kind.VOLUME, Replicas.nextGeneration(state, volume, node.getId()));
            return;
        } else if (standby && pair.getState() == State.IN_SYNC && Nodes.isReady(state, volume.getNodeId())) {
            throw refusal("volume " + volume.getName() + " is in sync; switch its roles with \"skep volume move "
                    + volume.getName() + " --to " + ShellWords.quote(DisplayFormat.name(node)) + "\"");
        } else if (standby && !ReplicaObstacles.isStandbyUsable(volume)) {
            throw refusal("the replica of volume " + volume.getName() + " on node " + DisplayFormat.name(node)
                    + " is incomplete, because its sync has not finished; wait for node "
                    + VolumeRecords.ownerName(state, volume)
                    + (BackupRecords.mayHaveBackup(volume) ? ", or restore a backup" : ""));
        }
        transaction.put(
                Kind.VOLUME, adopted(state, now, standby ? PeriodicCopies.leavingHome(volume) : volume, node, true));
    }

    /**
     * Lets the primaries that have survived a takeover continue, if their standby is lost. They would otherwise stop
     * their tasks for a comparison that cannot take place. The standby's replica is kept, because the state may be out
     * of date.
     *
     * @param transaction on the restored state, in which the survivor may count as down
     * @param saved the state before it was restored
     */
    public static void adoptSurvivors(Transaction transaction, Instant now, ClusterState saved, String survivorId) {
        ClusterState restored = transaction.state();
        Predicate<String> survives = id -> id.equals(survivorId) || !Nodes.isLost(restored, id);
        for (VolumeRecord before : saved.volumes().values()) {
            ReplicaPair pair = Replicas.pair(before);
            if (Replicas.isReplicated(before)
                    && pair.getState() != State.PROMOTING
                    && pair.getState() != State.RECOVERING
                    && Replicas.primary(pair) == Replicas.Primary.WORKING
                    && survives.test(before.getNodeId())
                    && !survives.test(pair.getStandbyId())) {
                VolumeRecord volume = Objects.requireNonNull(restored.volumes().get(before.getName()));
                Node owner = Objects.requireNonNull(restored.nodes().get(volume.getNodeId()));
                // Nobody has chosen this replica, so it is not used if DRBD has marked it as outdated.
                transaction.put(Kind.VOLUME, adopted(restored, now, volume, owner, false));
            }
        }
    }

    private static VolumeRecord adopted(
            ClusterState state, Instant now, VolumeRecord volume, Node node, boolean force) {
        VolumeRecord released = VolumeRecords.released(state, volume, now);
        RetiredReplica chosen = Replicas.kept(released).stream()
                .filter(replica -> replica.getNodeId().equals(node.getId()))
                .toList()
                .getLast();
        VolumeRecord.Builder next =
                VolumeCopies.withoutCopy(Replicas.withoutRetired(released, chosen::equals), node.getId()).toBuilder()
                        .setNodeId(node.getId())
                        .setNodeName(DisplayFormat.name(node))
                        .setData(VolumeRecord.Data.ADOPTED);
        next.getReplicationBuilder()
                .setPair(chosen.getPair().toBuilder()
                        .setState(State.ALONE)
                        .setEpoch(Math.max(
                                        Replicas.pair(volume).getEpoch(),
                                        chosen.getPair().getEpoch())
                                + 1)
                        .setForce(force));
        return next.build();
    }

    private static boolean isWorking(ReplicaPair pair) {
        return pair.getState() != State.RECOVERING
                && pair.getState() != State.PROMOTING
                && !pair.getPrimaryOutdated()
                && !pair.getPrimaryUnavailable()
                && pair.getPrimaryError().isEmpty()
                && pair.getStandbyError().isEmpty();
    }

    /** Tells the nodes to delete all replicas of a volume. Its record goes when they have. */
    public static void remove(Transaction transaction, VolumeRecord volume) {
        VolumeRecord.Builder next = deleting(Replicas.withoutPair(volume, Action.DELETE, Action.DELETE), _ -> true)
                .clearNodeId()
                .clearNodeName()
                .clearStaleCopies()
                .clearLabels()
                .setData(VolumeRecord.Data.NEW)
                .setGeneration(VolumeCopies.nextGeneration(volume));
        next.getReplicationBuilder().clearWanted().clearLabelled().setRemoving(true);
        transaction.put(Kind.VOLUME, next.build());
    }

    /** Tells a node to delete the replicas that it has kept. */
    public static void removeKept(Transaction transaction, VolumeRecord volume, String nodeId) {
        transaction.put(
                Kind.VOLUME,
                deleting(
                                volume,
                                replica -> replica.getAction() == Action.KEEP
                                        && replica.getNodeId().equals(nodeId))
                        .build());
    }

    private static VolumeRecord.Builder deleting(VolumeRecord volume, Predicate<RetiredReplica> which) {
        VolumeRecord.Builder next = volume.toBuilder();
        next.getReplicationBuilder().getRetiredBuilderList().stream()
                .filter(replica -> which.test(replica.build()))
                .forEach(replica -> replica.setAction(Action.DELETE));
        return next;
    }

    private static CommandException refusal(String text) {
        return new CommandException(Code.FAILED_PRECONDITION, text);
    }
}
