package io.skep.control.data.node;

import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.rename.VolumeRenames;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.RestoredGenerations;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Corrects the volume records with the copies that a registering node has. A node can be ahead of a record only if the
 * cluster has lost history: in a restore of its state, or with {@code --force-new-cluster} on a manager that lagged.
 *
 * <p>The newest generation becomes the current one. If the copy that it would displace may have writes of its own, the
 * tasks stop and an administrator chooses. Nothing is deleted. This happens in the transaction that makes the node
 * ready, so the scheduler never sees a reachable node with a newer copy.
 */
public final class NewerCopies {

    private static final Logger LOG = LoggerFactory.getLogger(NewerCopies.class);

    private final Transaction transaction;
    private final Instant now;
    private final Node node;

    private NewerCopies(Transaction transaction, Instant now, Node node) {
        this.transaction = transaction;
        this.now = now;
        this.node = node;
    }

    /** Applies the marks of a node's copies. */
    public static void report(Transaction transaction, Instant now, Node node, List<VolumeMark> marks) {
        NewerCopies copies = new NewerCopies(transaction, now, node);
        for (VolumeMark mark : marks) {
            VolumeRecord volume = transaction.state().volumes().get(mark.getName());
            if (volume != null
                    && volume.getKind() == VolumeRecord.Kind.PINNED
                    && !Replicas.isReplicated(volume)
                    && volume.getUid().equals(mark.getUid())
                    && copies.isUnknown(volume, mark.getGeneration())) {
                copies.apply(volume, mark.getGeneration());
            }
        }
    }

    /** Returns whether the node's copy is of a generation that the cluster has lost, and is not recorded yet. */
    private boolean isUnknown(VolumeRecord volume, long generation) {
        RestoredGenerations restored = volume.getRestored();
        return generation > volume.getGeneration()
                || (generation > restored.getInBackup()
                        && generation < restored.getNext()
                        && !volume.getNodeId().equals(node.getId())
                        && volume.getStaleCopiesList().stream()
                                .noneMatch(copy ->
                                        copy.getNodeId().equals(node.getId()) && copy.getGeneration() >= generation));
    }

    private void apply(VolumeRecord volume, long generation) {
        boolean newer = generation > volume.getGeneration()
                || generation > volume.getRestored().getNewest();
        // The target of a move has the source's generation until a task starts there, whether or not the move
        // succeeded.
        boolean tied = !newer && generation == volume.getGeneration() && !volume.hasMove();
        if (!newer && !tied) {
            if (!VolumeRecords.isMoving(volume) && !VolumeCopies.hasStaleCopy(volume, node.getId())) {
                transaction.put(Kind.VOLUME, withStaleCopy(volume, generation).build());
            }
            return;
        }
        boolean diverged = tied
                || (volume.hasRestored()
                        && !RestoredVolumes.isUnused(volume)
                        && !volume.getNodeId().equals(node.getId()));
        VolumeRecord idle = withoutOperations(volume);
        VolumeRecord.Builder next = diverged ? inConflict(idle, generation) : ownedByNode(idle, generation);
        if (next.hasRestored()) {
            next.getRestoredBuilder().setNewest(generation);
        }
        transaction.put(Kind.VOLUME, next.build());
        LOG.warn(
                "control: node {} has generation {} of volume {}, which the cluster state lacked; {}",
                DisplayFormat.name(node),
                generation,
                volume.getName(),
                diverged ? "its tasks wait for \"skep volume adopt\"" : "that copy is now the current one");
    }

    /**
     * Fails any active move or job. Call it before recording the node's copy, which a failing move would delete as its
     * own.
     */
    private VolumeRecord withoutOperations(VolumeRecord volume) {
        String reason = "node " + DisplayFormat.name(node) + " has a newer copy";
        if (VolumeRecords.isMoving(volume)) {
            new Move(transaction, now, volume.getMove()).end(VolumeMove.Phase.FAILED, reason);
        }
        if (VolumeJobs.isActive(volume)) {
            VolumeJobs.fail(transaction, now, latest(volume), reason);
        }
        if (VolumeRenames.isActive(volume)) {
            VolumeRenames.fail(transaction, volume.getRename(), reason);
        }
        return latest(volume);
    }

    private VolumeRecord latest(VolumeRecord volume) {
        return Objects.requireNonNull(transaction.state().volumes().get(volume.getName()));
    }

    private VolumeRecord.Builder ownedByNode(VolumeRecord volume, long generation) {
        return VolumeRecords.withOwner(transaction.state(), volume, node, now).toBuilder()
                .setGeneration(generation)
                .setData(VolumeRecord.Data.ESTABLISHED);
    }

    private VolumeRecord.Builder inConflict(VolumeRecord volume, long generation) {
        ClusterState state = transaction.state();
        VolumeRecord released = volume.getNodeId().isEmpty() ? volume : VolumeRecords.released(state, volume, now);
        VolumeRecord.Builder next = withStaleCopy(released, generation)
                .setGeneration(Math.max(released.getGeneration(), generation + 1))
                .setAmbiguous(true);
        next.getRestoredBuilder().setConflictNodeId(node.getId()).setUsed(true);
        return next;
    }

    private VolumeRecord.Builder withStaleCopy(VolumeRecord volume, long generation) {
        return VolumeCopies.withoutCopy(volume, node.getId()).toBuilder()
                .setAmbiguous(volume.getAmbiguous())
                .addStaleCopies(StaleCopy.newBuilder()
                        .setNodeId(node.getId())
                        .setGeneration(generation)
                        .setSince(ProtoTimes.timestamp(now)));
    }
}
