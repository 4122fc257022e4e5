package io.skep.builder.buildkit;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.skep.containerd.content.ContentGrpc;
import io.skep.containerd.content.ReadContentRequest;
import io.skep.containerd.content.ReadContentResponse;
import io.skep.engine.Engine;
import java.io.IOException;

/** Serves the blobs of a built image to the node that requested the build. */
final class ContentService extends ContentGrpc.ContentImplBase {
    private static final int PIECE_BYTES_MAX = 4 << 20;

    private final Engine engine;

    ContentService(Engine engine) {
        this.engine = engine;
    }

    /** Returns one chunk, which is empty at the end. The caller controls the flow by requesting the next. */
    @Override
    public void read(ReadContentRequest request, StreamObserver<ReadContentResponse> node) {
        try {
            int length = (int) Math.min(request.getSize(), PIECE_BYTES_MAX);
            byte[] piece = engine.images().builds().read(request.getDigest(), request.getOffset(), length);
            node.onNext(ReadContentResponse.newBuilder()
                    .setOffset(request.getOffset())
                    .setData(ByteString.copyFrom(piece))
                    .build());
            node.onCompleted();
        } catch (IOException e) {
            node.onError(Status.UNKNOWN.withDescription(e.getMessage()).asRuntimeException());
        }
    }
}
