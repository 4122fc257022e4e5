package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.volume.MoveStatus;
import io.skep.control.volume.VolumeRecords;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.MoveVolume;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.Locale;

/** {@code /skep/volumes/{name}/move}: starts, follows and cancels the move of a volume. A Skep extension. */
final class VolumeMoveEndpoints {
    private static final String PATH = "/skep/volumes/{name}/move";
    private static final Duration WAIT_MAX = Duration.ofSeconds(10);

    private final ClusterProvider clusterProvider;

    VolumeMoveEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add("POST", PATH, this::start);
        router.add("GET", PATH, this::inspect);
        router.add("DELETE", PATH, call -> execute(call, MoveVolume.newBuilder().setCancel(true)));
    }

    private Reply start(Call call) {
        JsonIn body = call.json();
        if (body.text("Node").isEmpty()) {
            throw new ApiException(400, "Node is required: the node to move the volume to");
        }
        MoveVolume.Builder move = MoveVolume.newBuilder()
                .setTargetId(
                        ObjectLookup.findReadyNode(clusterProvider.cluster().read(), body.text("Node"))
                                .getId());
        if (body.has("Retention")) {
            move.setRetention(body.duration("Retention"));
        }
        return execute(call, move);
    }

    private Reply execute(Call call, MoveVolume.Builder change) {
        String name = ClusterVolumeEndpoints.name(call);
        clusterProvider.execute(command -> command.setMoveVolume(change.setName(name)));
        return reply(clusterProvider.cluster().localState(), name);
    }

    /** With {@code after=VERSION}, waits up to ten seconds for another version. */
    private Reply inspect(Call call) throws InterruptedException {
        String name = ClusterVolumeEndpoints.name(call);
        String after = call.query("after");
        ClusterAccess cluster = clusterProvider.cluster();
        if (!after.isEmpty()) {
            var _ = cluster.awaitLocalState(state -> !version(state, name).equals(after), WAIT_MAX);
        }
        return reply(cluster.read(), name);
    }

    private static String version(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume == null ? "" : Long.toString(volume.getMeta().getVersion().getIndex());
    }

    private static Reply reply(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw ClusterVolumeEndpoints.notFound(name);
        } else if (!volume.hasMove()) {
            throw new ApiException(404, "volume " + name + " has never been moved");
        }
        return Reply.json(JsonOut.object(out -> {
            out.text("Version", version(state, name));
            write(out, state, volume.getMove());
        }));
    }

    static void write(JsonOut out, ClusterState state, VolumeMove move) {
        out.text("ID", move.getId());
        out.texts(
                "Volumes",
                move.getVolumesList().stream().map(VolumeMove.Volume::getName).toList());
        out.text("From", VolumeRecords.nodeName(state, move.getSourceId()));
        out.text("To", VolumeRecords.nodeName(state, move.getTargetId()));
        out.text("Phase", move.getPhase().name().toLowerCase(Locale.ROOT).replace('_', '-'));
        out.text("Message", MoveStatus.describe(state, move));
        out.textOrOmit("Error", move.getError());
        out.time("StartedAt", move.getStartedAt());
        out.time("PhaseStartedAt", move.getSince());
        out.number("Attempt", move.getAttempt());
        out.duration("Retention", move.getRetention());
        out.object("Progress", progress -> {
            progress.number("Pass", move.getProgress().getPass());
            progress.number("Bytes", move.getProgress().getBytes());
            progress.number("TotalBytes", move.getProgress().getTotalBytes());
            progress.number("Files", move.getProgress().getFiles());
            progress.number("TotalFiles", move.getProgress().getTotalFiles());
        });
    }
}
