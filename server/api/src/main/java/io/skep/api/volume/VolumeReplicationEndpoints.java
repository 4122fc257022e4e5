package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.common.ReplicaPorts;
import io.skep.common.Times;
import io.skep.control.volume.VolumeRecords;
import io.skep.control.volume.replica.ReplicaStatus;
import io.skep.store.ClusterState;
import io.skep.wire.ReplicaPair;
import io.skep.wire.RetiredReplica;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;

/** {@code /skep/volumes/{name}/replication}: turns replication on and off, and follows it. A Skep extension. */
final class VolumeReplicationEndpoints {
    private final ClusterProvider clusterProvider;

    VolumeReplicationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(VolumeReplicationRoutes.ENABLE, call -> change(call, true));
        router.add(VolumeReplicationRoutes.DISABLE, call -> change(call, false));
        router.add(
                VolumeReplicationRoutes.INSPECT,
                call -> reply(clusterProvider.cluster().read(), ClusterVolumeEndpoints.name(call)));
    }

    private ReplicationDetails change(TypedCall<?, ?, ?> call, boolean wanted) {
        String name = ClusterVolumeEndpoints.name(call);
        clusterProvider.execute(command ->
                command.setUpdateVolume(UpdateVolume.newBuilder().setName(name).setReplicate(wanted)));
        return reply(clusterProvider.cluster().localState(), name);
    }

    private static ReplicationDetails reply(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw ClusterVolumeEndpoints.notFound(name);
        }
        return describe(state, volume);
    }

    static ReplicationDetails describe(ClusterState state, VolumeRecord volume) {
        VolumeReplication replication = volume.getReplication();
        ReplicaPair pair = replication.getPair();
        return new ReplicationDetails(
                replication.getWanted(),
                stateOf(replication),
                ReplicaStatus.describe(state, volume),
                replication.getError(),
                ReplicaStatus.failoverObstacle(state, volume),
                ReplicaStatus.failoverObstacleCode(state, volume),
                VolumeRecords.ownerName(state, volume),
                VolumeRecords.nodeName(state, pair.getStandbyId()),
                pair.getStandbyId(),
                replication.hasPair() ? pair.getSizeBytes() : null,
                replication.hasPair() ? ReplicaPorts.of(pair.getNumber()) : null,
                replication.hasPair() ? pair.getEncrypted() : null,
                pair.hasInSyncUntil() ? Times.of(pair.getInSyncUntil()) : null);
    }

    private static ReplicationDetails.State stateOf(VolumeReplication replication) {
        if (!replication.hasPair()) {
            boolean installing = replication.getRetiredList().stream()
                    .anyMatch(replica -> replica.getAction() == RetiredReplica.Action.INSTALL);
            return installing ? ReplicationDetails.State.REVERTING : ReplicationDetails.State.OFF;
        }
        return switch (replication.getPair().getState()) {
            case CONVERTING -> ReplicationDetails.State.CONVERTING;
            case ALONE -> ReplicationDetails.State.ALONE;
            case SYNCING -> ReplicationDetails.State.SYNCING;
            case IN_SYNC -> ReplicationDetails.State.IN_SYNC;
            case PROMOTING -> ReplicationDetails.State.PROMOTING;
            case RECOVERING -> ReplicationDetails.State.RECOVERING;
            case REVERTING -> ReplicationDetails.State.REVERTING;
            case UNRECOGNIZED -> ReplicationDetails.State.UNKNOWN;
        };
    }
}
