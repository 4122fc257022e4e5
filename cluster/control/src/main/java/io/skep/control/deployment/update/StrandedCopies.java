package io.skep.control.deployment.update;

import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMove;
import java.util.List;

/** Finds the copies from before safe updates that a move leaves on the old node, where no rollback can use them. */
public final class StrandedCopies {
    private StrandedCopies() {}

    /** Returns the warnings about a move in progress or a completed one, one for each stack. */
    public static List<String> warnings(ClusterState state, VolumeMove move) {
        return stacks(state, move).stream()
                .map(stack -> StackUpdates.title(stack) + ": " + describe(state, move))
                .toList();
    }

    /** Returns the stacks with such a copy. Those in a replica move with it. */
    public static List<String> stacks(ClusterState state, VolumeMove move) {
        if ((move.getSwitchover() && Move.records(state, move).stream().noneMatch(PeriodicCopies::isActive))
                || move.getPhase() == VolumeMove.Phase.FAILED
                || move.getPhase() == VolumeMove.Phase.CANCELLED) {
            return List.of();
        }
        return state.stackUpdates().values().stream()
                .filter(update -> KeptCopies.exists(update)
                        && KeptCopies.works(update, StackUpdate.NodeWork.Copy.COMPLETE)
                                .filter(work -> work.getNodeId().equals(move.getSourceId()))
                                .flatMap(work -> work.getVolumesList().stream())
                                .anyMatch(claim -> includes(move, claim)))
                .map(StackUpdate::getStack)
                .distinct()
                .sorted()
                .toList();
    }

    private static boolean includes(VolumeMove move, VolumeClaim claim) {
        return move.getVolumesList().stream()
                .anyMatch(volume ->
                        volume.getName().equals(claim.getName()) && volume.getGeneration() == claim.getGeneration());
    }

    /** Describes the loss to a stack. */
    public static String describe(ClusterState state, VolumeMove move) {
        return "the copies from before its safe updates do not move to node "
                + Nodes.name(state, move.getTargetId())
                + ", so \"skep stack rollback --data\" cannot undo those updates after the move";
    }
}
