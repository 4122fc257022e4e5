package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.apitypes.volume.RepairDetails;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.common.Times;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.NodeVolumes;
import io.skep.store.ClusterState;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaPair;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;

/** {@code /skep/volumes/{name}/repair}: repairs a replicated volume, and follows that. A Skep extension. */
final class VolumeRepairEndpoints {
    private final ClusterProvider clusterProvider;

    VolumeRepairEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(
                VolumeReplicationRoutes.REPAIR,
                call -> begin(ClusterVolumeEndpoints.name(call), call.body().from()));
        router.add(
                VolumeReplicationRoutes.INSPECT_REPAIR,
                call -> describe(clusterProvider.cluster().read(), ClusterVolumeEndpoints.name(call)));
    }

    private RepairDetails begin(String name, String from) {
        String fromId = from.isEmpty()
                ? ""
                : ObjectLookup.findReadyNode(clusterProvider.cluster().read(), from)
                        .getId();
        clusterProvider.execute(command ->
                command.setUpdateVolume(UpdateVolume.newBuilder().setName(name).setRepairFrom(fromId)));
        return describe(clusterProvider.cluster().localState(), name);
    }

    private static RepairDetails describe(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw NodeVolumes.notFound(name);
        }
        ReplicaPair pair = volume.getReplication().getPair();
        ReplicaHealth health = pair.getPrimaryHealth();
        RepairDetails.State phase = switch (pair.getRepair().getPhase()) {
            case COMPARING -> pair.hasRepair() ? RepairDetails.State.COMPARING : RepairDetails.State.NONE;
            case STOPPING -> RepairDetails.State.STOPPING;
            case CHECKING -> RepairDetails.State.CHECKING;
            case SUCCEEDED -> RepairDetails.State.SUCCEEDED;
            case FAILED -> RepairDetails.State.FAILED;
            case UNRECOGNIZED -> RepairDetails.State.UNKNOWN;
        };
        return new RepairDetails(
                phase,
                pair.getRepair().getResult(),
                VolumeRecords.ownerName(state, volume),
                Nodes.name(state, pair.getStandbyId()),
                health.getDamaged(),
                health.getDifferingBytes(),
                health.getDifferingFilesList(),
                health.hasComparedAt() ? Times.of(health.getComparedAt()) : null);
    }
}
