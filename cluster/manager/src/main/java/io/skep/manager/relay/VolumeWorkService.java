package io.skep.manager.relay;

import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.IdSource;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.Command;
import io.skep.wire.VolumeFrame;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReportResponse;
import io.skep.wire.VolumeWorkGrpc;

/** The VolumeWork gRPC service, through which nodes report on their volume operations and exchange volume data. */
public final class VolumeWorkService extends VolumeWorkGrpc.VolumeWorkImplBase {
    private final CommandRouter router;
    private final IdSource ids;
    private final VolumeRelay relay;

    public VolumeWorkService(CommandRouter router, IdSource ids, VolumeRelay relay) {
        this.router = router;
        this.ids = ids;
        this.relay = relay;
    }

    @Override
    public void report(VolumeReport report, StreamObserver<VolumeReportResponse> response) {
        Command command = Command.newBuilder()
                .setRequestId(ids.nextId())
                .setReportVolume(
                        report.toBuilder().setNodeId(RpcCaller.current().nodeId()))
                .build();
        AsyncResponses.send(
                router.execute(command),
                response,
                executed -> VolumeReportResponse.newBuilder()
                        .setCurrent(!executed.result().getId().isEmpty())
                        .build());
    }

    @Override
    public StreamObserver<VolumeFrame> transfer(StreamObserver<VolumeFrame> response) {
        return relay.accept(RpcCaller.current().nodeId(), (ServerCallStreamObserver<VolumeFrame>) response);
    }
}
