package io.skep.manager.rpc;

import io.grpc.stub.StreamObserver;
import io.skep.wire.HealthCheckRequest;
import io.skep.wire.HealthCheckResponse;
import io.skep.wire.HealthCheckResponse.ServingStatus;
import io.skep.wire.HealthGrpc;
import java.util.function.BooleanSupplier;

/** The Health gRPC service: reports whether the manager, or its Raft member, is serving. */
public final class HealthService extends HealthGrpc.HealthImplBase {
    private final BooleanSupplier knowsLeader;

    public HealthService(BooleanSupplier knowsLeader) {
        this.knowsLeader = knowsLeader;
    }

    @Override
    public void check(HealthCheckRequest request, StreamObserver<HealthCheckResponse> response) {
        ServingStatus status = switch (request.getService()) {
            case "", "ControlAPI" -> ServingStatus.SERVING;
            case "Raft" -> knowsLeader.getAsBoolean() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
            default -> ServingStatus.UNKNOWN;
        };
        response.onNext(HealthCheckResponse.newBuilder().setStatus(status).build());
        response.onCompleted();
    }
}
