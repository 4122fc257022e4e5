package io.skep.control.data.replica;

import io.skep.control.data.move.VolumeGroup;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The end of a move whose target cannot use its replica, as when the file system does not mount. The target gives the
 * volumes up, and {@link Failover} returns them to the source, even if that is drained.
 */
final class SwitchReturn {
    private SwitchReturn() {}

    /** Returns the volume on which no task could start after its move, or null. */
    private static @Nullable VolumeRecord unusable(VolumeGroup group) {
        return group.volumes().stream()
                .filter(SwitchReturn::hasFailed)
                .findFirst()
                .orElse(null);
    }

    static boolean hasFailed(VolumeRecord volume) {
        VolumeMove move = volume.getMove();
        ReplicaPair pair = Replicas.pair(volume);
        return move.getSwitchover()
                && move.getPhase() == Phase.COMPLETED
                && move.getTargetId().equals(volume.getNodeId())
                && move.getSourceId().equals(pair.getStandbyId())
                && volume.getData() != VolumeRecord.Data.ESTABLISHED
                && pair.getPrimaryUnavailable()
                && !pair.getPrimaryError().isEmpty();
    }

    /** Returns the standby as a failover has to judge it. A drain whose move fails leaves the tasks on their node. */
    static Node standby(VolumeGroup group, Node standby) {
        return unusable(group) == null || !Nodes.isDrained(standby)
                ? standby
                : standby.toBuilder()
                        .setSpec(standby.getSpec().toBuilder().setAvailability(NodeSpec.Availability.ACTIVE))
                        .build();
    }

    /**
     * Marks the move as failed if a failover has just undone it.
     *
     * @param group from before the failover
     */
    static void record(Transaction transaction, Instant now, VolumeGroup group) {
        VolumeRecord volume = unusable(group);
        if (volume == null) {
            return;
        }
        ClusterState state = transaction.state();
        boolean draining = Nodes.isDrained(state.nodes().get(volume.getMove().getSourceId()));
        new Move(
                        transaction,
                        now,
                        volume.getMove().toBuilder()
                                .setDraining(draining)
                                .setTasksStay(draining)
                                .build())
                .end(
                        Phase.FAILED,
                        "node " + VolumeRecords.ownerName(state, volume) + " cannot use its replica of volume "
                                + volume.getName() + ": "
                                + Replicas.pair(volume).getPrimaryError());
    }
}
