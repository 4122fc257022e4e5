package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.ReplicaPorts;
import io.skep.control.volume.ReplicaStatus;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.wire.ReplicaPair;
import io.skep.wire.RetiredReplica;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import java.util.Locale;

/** {@code /skep/volumes/{name}/replication}: turns replication on and off, and follows it. A Skep extension. */
final class VolumeReplicationEndpoints {
    private static final String PATH = "/skep/volumes/{name}/replication";

    private final ClusterProvider clusterProvider;

    VolumeReplicationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add("POST", PATH, call -> change(call, true));
        router.add("DELETE", PATH, call -> change(call, false));
        router.add("GET", PATH, call -> reply(clusterProvider.cluster().read(), ClusterVolumeEndpoints.name(call)));
    }

    private Reply change(Call call, boolean wanted) {
        String name = ClusterVolumeEndpoints.name(call);
        clusterProvider.execute(command ->
                command.setUpdateVolume(UpdateVolume.newBuilder().setName(name).setReplicate(wanted)));
        return reply(clusterProvider.cluster().localState(), name);
    }

    private static Reply reply(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw ClusterVolumeEndpoints.notFound(name);
        }
        return Reply.json(JsonOut.object(out -> write(out, state, volume)));
    }

    static void write(JsonOut out, ClusterState state, VolumeRecord volume) {
        VolumeReplication replication = volume.getReplication();
        ReplicaPair pair = replication.getPair();
        boolean installing = replication.getRetiredList().stream()
                .anyMatch(replica -> replica.getAction() == RetiredReplica.Action.INSTALL);
        out.flag("Wanted", replication.getWanted());
        out.text(
                "State",
                replication.hasPair()
                        ? pair.getState().name().toLowerCase(Locale.ROOT).replace('_', '-')
                        : installing ? "reverting" : "off");
        out.text("Message", ReplicaStatus.describe(state, volume));
        out.textOrOmit("Error", replication.getError());
        out.textOrOmit("Obstacle", ReplicaStatus.failoverObstacle(state, volume));
        out.text("Primary", VolumeRecords.ownerName(state, volume));
        out.text("Standby", VolumeRecords.nodeName(state, pair.getStandbyId()));
        out.text("StandbyID", pair.getStandbyId());
        if (replication.hasPair()) {
            out.number("Size", pair.getSizeBytes());
            out.number("Port", ReplicaPorts.of(pair.getNumber()));
            out.flag("Encrypted", pair.getEncrypted());
        }
        if (pair.hasInSyncUntil()) {
            out.time("InSyncUntil", pair.getInSyncUntil());
        }
    }
}
