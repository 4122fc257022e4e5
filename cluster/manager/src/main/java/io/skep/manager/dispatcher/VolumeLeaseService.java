package io.skep.manager.dispatcher;

import io.grpc.stub.StreamObserver;
import io.skep.control.volume.SharedVolumeRules;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.RenewLeasesRequest;
import io.skep.wire.RenewLeasesResponse;
import io.skep.wire.VolumeLeasesGrpc;

/**
 * The VolumeLeases gRPC service, which lets the writers of shared volumes run.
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
                        .build());
    }
}
