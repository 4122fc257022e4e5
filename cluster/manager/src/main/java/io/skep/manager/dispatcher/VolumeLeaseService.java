package io.skep.manager.dispatcher;

import io.grpc.stub.StreamObserver;
import io.skep.control.data.volume.SharedVolumeRules;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.RenewLeasesRequest;
import io.skep.wire.RenewLeasesResponse;
import io.skep.wire.SourceStanding;
import io.skep.wire.VolumeLeasesGrpc;
import io.skep.wire.VolumeRecord;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The VolumeLeases gRPC service, which lets the writers of shared volumes and of periodically copied data run.
 *
 * <p>A grant is a linearizable read and stores nothing. Once a volume's next generation is committed, no manager can
 * grant a request of the previous writer that was sent after that, whichever side of a partition it is on.
 */
public final class VolumeLeaseService extends VolumeLeasesGrpc.VolumeLeasesImplBase {
    private final CommandRouter router;

    public VolumeLeaseService(CommandRouter router) {
        this.router = router;
    }

    @Override
    public void renew(RenewLeasesRequest request, StreamObserver<RenewLeasesResponse> response) {
        String nodeId = RpcCaller.current().nodeId();
        AsyncResponses.send(
                router.read(),
                response,
                state -> RenewLeasesResponse.newBuilder()
                        .addAllGrantedTaskIds(request.getTaskIdsList().stream()
                                .filter(taskId -> SharedVolumeRules.mayWrite(state, nodeId, taskId))
                                .toList())
                        .putAllCopiedVolumes(request.getCopiedVolumesList().stream()
                                .distinct()
                                .collect(Collectors.toMap(
                                        name -> name,
                                        name -> standing(state.volumes().get(name), nodeId))))
                        .build());
    }

    /** Returns whether a node may write to data that it has copied to a standby. */
    public static SourceStanding standing(@Nullable VolumeRecord volume, String nodeId) {
        if (volume == null || volume.getNodeId().isEmpty()) {
            return SourceStanding.SOURCE_UNCOPIED;
        } else if (!volume.getNodeId().equals(nodeId)) {
            return SourceStanding.SOURCE_DEPOSED;
        } else if (!volume.getPeriodic().hasSet()) {
            return SourceStanding.SOURCE_UNCOPIED;
        }
        PeriodicSetState set = volume.getPeriodic().getSet();
        if (set.hasTakeover() && set.getTakeover().getMoveId().isEmpty()) {
            return SourceStanding.SOURCE_WITHHELD;
        }
        return set.getGuardId().isEmpty() ? SourceStanding.SOURCE_UNGUARDED : SourceStanding.SOURCE_LEASED;
    }
}
