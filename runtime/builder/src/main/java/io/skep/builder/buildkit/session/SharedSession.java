package io.skep.builder.buildkit.session;

import com.google.protobuf.ByteString;
import io.grpc.stub.StreamObserver;
import io.skep.buildkit.control.SessionBytes;

/**
 * The session that Bake and Compose open for a directory shared by several targets. Each build transfers files over its
 * own session, so this one only completes the HTTP/2 handshake, without which the client prints an error.
 */
public final class SharedSession implements StreamObserver<SessionBytes> {
    /** The HTTP/2 connection preface and an empty SETTINGS frame. */
    private static final ByteString GREETING = ByteString.copyFromUtf8("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            .concat(ByteString.fromHex("000000040000000000"));

    private final StreamObserver<SessionBytes> client;

    public SharedSession(StreamObserver<SessionBytes> client) {
        this.client = client;
        client.onNext(SessionBytes.newBuilder().setData(GREETING).build());
    }

    @Override
    public void onNext(SessionBytes bytes) {
        // The client's HTTP/2 settings are ignored, because this session makes no calls.
    }

    @Override
    public void onError(Throwable failure) {
        // The client has disconnected; there is nothing to release.
    }

    @Override
    public void onCompleted() {
        client.onCompleted();
    }
}
