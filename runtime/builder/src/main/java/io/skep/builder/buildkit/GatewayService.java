package io.skep.builder.buildkit;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.StreamObserver;
import io.skep.builder.buildkit.frontend.BuildKitErrors;
import io.skep.builder.buildkit.frontend.FrontendOptions;
import io.skep.buildkit.gateway.Capability;
import io.skep.buildkit.gateway.EvaluateRequest;
import io.skep.buildkit.gateway.EvaluateResponse;
import io.skep.buildkit.gateway.LLBBridgeGrpc;
import io.skep.buildkit.gateway.PingRequest;
import io.skep.buildkit.gateway.PongResponse;
import io.skep.buildkit.gateway.Ref;
import io.skep.buildkit.gateway.Result;
import io.skep.buildkit.gateway.ReturnRequest;
import io.skep.buildkit.gateway.ReturnResponse;
import io.skep.buildkit.gateway.SolveRequest;
import io.skep.buildkit.gateway.SolveResponse;
import java.util.Map;

/**
 * Implements BuildKit's LLBBridge (gateway) service, through which a client has the Dockerfile planned and then starts
 * the build.
 */
final class GatewayService extends LLBBridgeGrpc.LLBBridgeImplBase {
    private static final String PLANNED = "planned";

    private final BuildJobs builds;

    GatewayService(BuildJobs builds) {
        this.builds = builds;
    }

    /** An operation on the build that a call refers to. */
    @FunctionalInterface
    private interface Work<T> {
        T with(BuildJob build) throws InterruptedException;
    }

    private <T> void respond(StreamObserver<T> client, Work<T> work) {
        try {
            client.onNext(work.with(builds.await(BuildKitServer.BUILD.get())));
            client.onCompleted();
        } catch (StatusRuntimeException e) {
            client.onError(e);
        } catch (InterruptedException e) {
            client.onError(BuildKitErrors.of(BuildKitErrors.CANCELED));
        }
    }

    @Override
    public void ping(PingRequest request, StreamObserver<PongResponse> client) {
        respond(
                client,
                // Clients hang without these capabilities.
                build -> PongResponse.newBuilder()
                        .addFrontendCapabilities(capability("return"))
                        .addFrontendCapabilities(capability("proto.refarray"))
                        .addFrontendCapabilities(capability("reference.output"))
                        .addFrontendCapabilities(capability("gateway.evaluate"))
                        .addLlbCapabilities(capability("gc.freespacefilter"))
                        .addLlbCapabilities(capability("exporter.image.attestations"))
                        .addLlbCapabilities(capability("exporter.multiple"))
                        .build());
    }

    private static Capability capability(String id) {
        return Capability.newBuilder().setId(id).setEnabled(true).build();
    }

    /**
     * Does nothing. Clients call it to keep a linked build open, but its result was already retained during planning.
     */
    @Override
    public void evaluate(EvaluateRequest request, StreamObserver<EvaluateResponse> client) {
        client.onNext(EvaluateResponse.getDefaultInstance());
        client.onCompleted();
    }

    @Override
    public void solve(SolveRequest request, StreamObserver<SolveResponse> client) {
        respond(client, build -> {
            // With BUILDKIT_SYNTAX, clients request the gateway frontend. The argument is validated with the other
            // options.
            boolean named = request.containsFrontendOpt(FrontendOptions.BUILD_ARGUMENT + "BUILDKIT_SYNTAX");
            if (!named && !request.getFrontend().equals("dockerfile.v0")) {
                throw BuildKitErrors.of("frontend \"" + request.getFrontend()
                        + "\" is not supported: Skep has only its built-in Dockerfile frontend");
            }
            Map<String, ByteString> told = build.prepare(
                    new FrontendOptions(request.getFrontendOptMap()),
                    new LinkedBuilds(builds, request.getFrontendInputsMap()));
            // An empty ID means that there is nothing to build.
            return SolveResponse.newBuilder()
                    .setResult(Result.newBuilder()
                            .setRef(Ref.newBuilder()
                                    .setId(told.isEmpty() ? PLANNED : "")
                                    .setDefinition(LinkedBuilds.definition(BuildKitServer.BUILD.get())))
                            .putAllMetadata(told))
                    .build();
        });
    }

    @Override
    public void return_(ReturnRequest request, StreamObserver<ReturnResponse> client) {
        respond(client, build -> {
            if (request.hasError()) {
                build.finish(Map.of(), failure(request));
            } else if (request.getResult().getRef().getId().equals(PLANNED)) {
                Thread.ofVirtual().name("build").start(build::build);
            } else {
                // The client only queried the builder.
                build.finish(Map.of(), null);
            }
            return ReturnResponse.getDefaultInstance();
        });
    }

    /** The client returns the error that it received, so that its Solve call fails with it. */
    private static StatusRuntimeException failure(ReturnRequest request) {
        try {
            return StatusProto.toStatusRuntimeException(
                    com.google.rpc.Status.parseFrom(request.getError().toByteString()));
        } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
            return BuildKitErrors.of(request.getError().getMessage());
        }
    }
}
