package io.skep.builder.buildkit.session;

import com.google.protobuf.ByteString;
import io.grpc.stub.StreamObserver;
import io.skep.buildkit.control.SessionBytes;

/**
 * The session that Bake and Compose open for a directory shared by several targets. Each build transfers files over its
 * own session, so this one only completes the HTTP/2 handshake, without which the client prints an error.
 */
public final class SharedSession implements StreamObserver<SessionBytes> {
    /** HTTP/2's preface, and a frame of settings without any. */
    private static final ByteString GREETING = ByteString.copyFromUtf8("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            .concat(ByteString.fromHex("000000040000000000"));

    private final StreamObserver<SessionBytes> client;

    public SharedSession(StreamObserver<SessionBytes> client) {
        this.client = client;
        client.onNext(SessionBytes.newBuilder().setData(GREETING).build());
    }

    @Override
    public void onNext(SessionBytes bytes) {
        // Its settings, which matter only to one who calls.
    }

    @Override
    public void onError(Throwable failure) {
        // The client is gone, and nothing was held for it.
    }

    @Override
    public void onCompleted() {
        client.onCompleted();
    }
}
