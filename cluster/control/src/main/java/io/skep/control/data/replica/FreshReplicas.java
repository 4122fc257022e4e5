package io.skep.control.data.replica;

import io.skep.control.data.DataUsers;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.IdSource;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;

/** Replicates a volume from its first task on, where that depends on the node which the scheduler chooses. */
public final class FreshReplicas {
    private FreshReplicas() {}

    /**
     * Begins the replica of a volume whose first tasks were assigned in this transaction, so that no node knows them
     * yet
     */
    public static void begin(Transaction transaction, VolumeRecord volume, IdSource ids, Instant now) {
        ClusterState state = transaction.state();
        VolumeRecord unassigned = volume.toBuilder().clearNodeId().build();
        if (!ReplicaConversion.isDue(state, unassigned)) {
            return;
        }
        VolumeRecord begun = transaction.put(
                Kind.VOLUME,
                ReplicaConversion.begin(state, unassigned, ids, now).toBuilder()
                        .setNodeId(volume.getNodeId())
                        .build());
        for (Task task : DataUsers.activeTasks(state, volume.getName())) {
            if (VolumeRecords.isCurrent(begun, task)) {
                Task.Builder waiting = task.toBuilder();
                waiting.getVolumeClaimsBuilderList().stream()
                        .filter(claim -> claim.getName().equals(volume.getName()))
                        .forEach(
                                claim -> claim.setReplicaId(Replicas.pair(begun).getId()));
                transaction.put(Kind.TASK, waiting.build());
            }
        }
    }
}
