package io.skep.control.data.volume;

import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.List;

/** Keeps the copies of safe updates with a volume that gets another name, generation or node. */
public final class MovedCheckpoints {
    private MovedCheckpoints() {}

    /** Stores a change, and lets the copies of safe updates, which are part of the data, follow it. */
    public static void putMoved(Transaction transaction, VolumeRecord before, VolumeRecord after) {
        transaction.put(Kind.VOLUME, after);
        follow(transaction, before, after);
    }

    /**
     * Gives the complete copies of a volume the name, generation and node to which its checkpoints have gone with it.
     */
    public static void follow(Transaction transaction, VolumeRecord before, VolumeRecord after) {
        for (StackUpdate update : transaction.state().stackUpdates().values()) {
            for (int i = 0; i < update.getNodesCount(); i++) {
                NodeWork work = update.getNodes(i);
                int at = names(work).indexOf(before.getName());
                if (at >= 0
                        && work.getCopy() == Copy.COMPLETE
                        && work.getNodeId().equals(before.getNodeId())
                        && work.getVolumes(at).getUid().equals(before.getUid())
                        && work.getVolumes(at).getGeneration() == before.getGeneration()) {
                    transaction.put(Kind.STACK_UPDATE, moved(update, i, at, after));
                    break;
                }
            }
        }
    }

    private static StackUpdate moved(StackUpdate update, int workIndex, int claimIndex, VolumeRecord volume) {
        StackUpdate.Builder next = update.toBuilder();
        int listed = update.getVolumesList()
                .indexOf(update.getNodes(workIndex).getVolumes(claimIndex).getName());
        if (listed >= 0) {
            next.setVolumes(listed, volume.getName());
        }
        NodeWork.Builder from = next.getNodesBuilder(workIndex).removeVolumes(claimIndex);
        NodeWork.Builder to = next.getNodesBuilderList().stream()
                .filter(work -> work.getNodeId().equals(volume.getNodeId()) && work.getCopy() == Copy.COMPLETE)
                .findFirst()
                .orElseGet(() -> next.addNodesBuilder()
                        .setNodeId(volume.getNodeId())
                        .setCopy(Copy.COMPLETE)
                        .setBytes(0));
        to.addVolumes(VolumeRecords.newClaim(volume, List.of()));
        if (update.getPhase() == Phase.RESTORING) {
            // A node runs each operation once, and its report on the former one would not cover this volume.
            int attempt = 1
                    + update.getNodesList().stream()
                            .mapToInt(NodeWork::getAttempt)
                            .max()
                            .orElseThrow();
            from.setAttempt(attempt);
            to.setAttempt(attempt);
        }
        if (from.getVolumesCount() == 0) {
            to.setBytes(to.getBytes() + from.getBytes());
            next.removeNodes(workIndex);
        }
        return next.build();
    }

    static List<String> names(NodeWork work) {
        return work.getVolumesList().stream().map(VolumeClaim::getName).toList();
    }
}
