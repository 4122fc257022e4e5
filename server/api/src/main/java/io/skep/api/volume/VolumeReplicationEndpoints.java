package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.common.Times;
import io.skep.common.volume.ReplicaPorts;
import io.skep.control.data.protect.ProtectionOptions;
import io.skep.control.data.replica.ReplicaStatus;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.operations.ClusterProvider;
import io.skep.operations.volume.NodeVolumes;
import io.skep.store.ClusterState;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.ProtectionSettings;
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
        router.add(VolumeReplicationRoutes.ENABLE_PERIODIC, this::enablePeriodic);
        router.add(VolumeReplicationRoutes.COPY_NOW, call -> {
            ChangePeriodicCopy.Builder change = ChangePeriodicCopy.newBuilder();
            return change(call, call.body().acceptEmpty() ? change.setAcceptEmpty(true) : change.setCopyNow(true));
        });
        router.add(
                VolumeReplicationRoutes.FORGET_KEPT,
                call -> change(call, ChangePeriodicCopy.newBuilder().setForgetKept(true)));
        router.add(
                VolumeReplicationRoutes.INSPECT,
                call -> reply(clusterProvider.cluster().read(), ClusterVolumeEndpoints.name(call)));
    }

    private ReplicationDetails enablePeriodic(TypedCall<?, ProtectionRequest, ?> call) {
        ClusterState state = clusterProvider.cluster().read();
        VolumeRecord volume = require(state, ClusterVolumeEndpoints.name(call));
        PeriodicSettings wish = volume.getPeriodicWish();
        ProtectionSettings.Builder present = ProtectionOptions.DEFAULTS.toBuilder()
                .setStandby(wish.getStandbyId())
                .setDirectory(wish.getDirectory());
        if (volume.hasPeriodicWish()) {
            present.setPausesOnlyUnattended(wish.getPausesOnlyUnattended());
        }
        if (wish.hasInterval()) {
            present.setInterval(wish.getInterval());
        }
        if (wish.hasAcceptedLoss()) {
            present.setAcceptedLoss(wish.getAcceptedLoss());
        }
        ProtectionSettings settings = StackProtectionEndpoints.with(present.build(), call.body());
        if (settings.getMethod() == ProtectionSettings.Method.SYNC) {
            throw new ApiException(400, "these options are for periodic copies; omit them, or use the method periodic");
        }
        ProtectionOptions.check(state, settings);
        return change(call, ChangePeriodicCopy.newBuilder().setEnable(ProtectionOptions.periodic(state, settings)));
    }

    private ReplicationDetails change(TypedCall<?, ?, ?> call, boolean wanted) {
        VolumeRecord volume = clusterProvider.cluster().read().volumes().get(ClusterVolumeEndpoints.name(call));
        if (!wanted && volume != null && volume.hasPeriodicWish()) {
            var _ = change(call, ChangePeriodicCopy.newBuilder().setDisable(true));
        }
        return change(call, UpdateVolume.newBuilder().setReplicate(wanted));
    }

    private ReplicationDetails change(TypedCall<?, ?, ?> call, ChangePeriodicCopy.Builder change) {
        return change(call, UpdateVolume.newBuilder().setPeriodic(change));
    }

    private ReplicationDetails change(TypedCall<?, ?, ?> call, UpdateVolume.Builder change) {
        String name = ClusterVolumeEndpoints.name(call);
        clusterProvider.execute(command -> command.setUpdateVolume(change.setName(name)));
        return reply(clusterProvider.cluster().localState(), name);
    }

    private static ReplicationDetails reply(ClusterState state, String name) {
        return describe(state, require(state, name));
    }

    private static VolumeRecord require(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw NodeVolumes.notFound(name);
        }
        return volume;
    }

    static ReplicationDetails describe(ClusterState state, VolumeRecord volume) {
        if (PeriodicJson.applies(volume)) {
            return PeriodicJson.describe(state, volume);
        }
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
                Nodes.name(state, pair.getStandbyId()),
                pair.getStandbyId(),
                replication.hasPair() ? pair.getSizeBytes() : null,
                replication.hasPair() ? ReplicaPorts.of(pair.getNumber()) : null,
                replication.hasPair() ? pair.getEncrypted() : null,
                pair.hasInSyncUntil() ? Times.of(pair.getInSyncUntil()) : null,
                replication.getWanted() || replication.hasPair()
                        ? ReplicationDetails.Method.SYNC
                        : ReplicationDetails.Method.NONE,
                volume.hasPeriodic() ? PeriodicJson.details(state, volume) : null);
    }

    private static ReplicationDetails.State stateOf(VolumeReplication replication) {
        if (!replication.hasPair()) {
            boolean installing = replication.getRetiredList().stream()
                    .anyMatch(replica -> replica.getAction() == RetiredReplica.Action.INSTALL);
            return installing ? ReplicationDetails.State.REVERTING : ReplicationDetails.State.OFF;
        }
        return stateOf(replication.getPair().getState());
    }

    static ReplicationDetails.State stateOf(ReplicaPair.State state) {
        return switch (state) {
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
