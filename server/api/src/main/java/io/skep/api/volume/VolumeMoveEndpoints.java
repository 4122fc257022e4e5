package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.MoveDetails;
import io.skep.apitypes.volume.VolumeMoveRoutes;
import io.skep.common.Times;
import io.skep.control.data.move.MoveStatus;
import io.skep.control.data.move.MoveTargets;
import io.skep.control.deployment.update.StrandedCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.NodeVolumes;
import io.skep.store.ClusterState;
import io.skep.wire.MoveVolume;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code /skep/volumes/{name}/move}: starts, follows and cancels the move of a volume. A Skep extension. */
final class VolumeMoveEndpoints {
    private static final Duration WAIT_MAX = Duration.ofSeconds(10);

    private final ClusterProvider clusterProvider;

    VolumeMoveEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(VolumeMoveRoutes.START, this::start);
        router.add(
                VolumeMoveRoutes.INSPECT,
                call -> inspect(ClusterVolumeEndpoints.name(call), call.query().after()));
        router.add(
                VolumeMoveRoutes.CANCEL,
                call -> execute(call, MoveVolume.newBuilder().setCancel(true)));
    }

    private MoveDetails start(TypedCall<?, MoveDetails.Request, ?> call) {
        MoveDetails.Request body = call.body();
        if (body.node().isEmpty()) {
            throw new ApiException(400, "Node is required: the node to move the volume to");
        }
        MoveVolume.Builder move = MoveVolume.newBuilder()
                .setTargetId(
                        ObjectLookup.findReadyNode(clusterProvider.cluster().read(), body.node())
                                .getId());
        if (body.retention() != null) {
            move.getRetentionBuilder().setSeconds(TimeUnit.NANOSECONDS.toSeconds(body.retention()));
        }
        return execute(call, move);
    }

    private MoveDetails execute(TypedCall<?, ?, ?> call, MoveVolume.Builder change) {
        String name = ClusterVolumeEndpoints.name(call);
        clusterProvider.execute(command -> command.setMoveVolume(change.setName(name)));
        return reply(clusterProvider.cluster().localState(), name);
    }

    /** With {@code after=VERSION}, waits up to ten seconds for another version. */
    private MoveDetails inspect(String name, String after) throws InterruptedException {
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

    private static MoveDetails reply(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw NodeVolumes.notFound(name);
        } else if (!volume.hasMove()) {
            throw new ApiException(404, "volume " + name + " has never been moved");
        }
        return describe(state, volume.getMove(), version(state, name));
    }

    static MoveDetails describe(ClusterState state, VolumeMove move, String version) {
        MoveDetails.Phase phase = switch (move.getPhase()) {
            case WAITING -> MoveDetails.Phase.WAITING;
            case COPYING -> MoveDetails.Phase.COPYING;
            case STOPPING -> MoveDetails.Phase.STOPPING;
            case FINAL_COPY -> MoveDetails.Phase.FINAL_COPY;
            case COMPLETED -> MoveDetails.Phase.COMPLETED;
            case FAILED -> MoveDetails.Phase.FAILED;
            case CANCELLED -> MoveDetails.Phase.CANCELLED;
            case UNRECOGNIZED -> MoveDetails.Phase.UNKNOWN;
        };
        return new MoveDetails(
                version,
                move.getId(),
                move.getVolumesList().stream().map(VolumeMove.Volume::getName).toList(),
                Nodes.name(state, move.getSourceId()),
                Nodes.name(state, move.getTargetId()),
                phase,
                MoveStatus.describe(state, move),
                move.getError(),
                Times.of(move.getStartedAt()),
                Times.of(move.getSince()),
                move.getAttempt(),
                ProtoTimes.duration(move.getRetention()).toNanos(),
                new MoveDetails.Progress(
                        move.getProgress().getPass(),
                        move.getProgress().getBytes(),
                        move.getProgress().getTotalBytes(),
                        move.getProgress().getFiles(),
                        move.getProgress().getTotalFiles()),
                move.getVolumesList().stream()
                        .flatMap(volume -> Stream.ofNullable(state.volumes().get(volume.getName())))
                        .filter(volume -> !volume.getHostPath().isEmpty())
                        .collect(Collectors.toMap(VolumeRecord::getName, VolumeRecord::getHostPath)),
                move.getSetAsideList(),
                Stream.concat(
                                MoveTargets.warnings(state, move, NodeFit.RULES).stream(),
                                StrandedCopies.warnings(state, move).stream())
                        .toList());
    }
}
