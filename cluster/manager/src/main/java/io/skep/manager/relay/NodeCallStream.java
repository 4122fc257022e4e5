package io.skep.manager.relay;

import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Either end of the gRPC stream of a node call. One thread may write while another reads; both block until the peer is
 * ready.
 */
public final class NodeCallStream<S, R> {
    /** Larger writes are split, so that the node's heartbeats on the same connection are not delayed. */
    public static final int CHUNK_BYTES_MAX = 64 << 10;

    private final BlockingClientCall<S, R> call;

    public NodeCallStream(BlockingClientCall<S, R> call) {
        this.call = call;
    }

    /** Sends a message, and throws an {@link IOException} if the peer has disconnected. */
    public void write(S message) throws IOException, InterruptedException {
        try {
            if (!call.write(message)) {
                throw new IOException("stream closed by peer");
            }
        } catch (StatusException e) {
            throw broken(e);
        } catch (IllegalStateException e) {
            throw new IOException("stream already closed", e);
        }
    }

    /**
     * Returns the next message, or null at the end of the stream.
     *
     * @throws IOException if the peer has disconnected
     */
    @Nullable
    public R read() throws IOException, InterruptedException {
        try {
            return call.read();
        } catch (StatusException e) {
            throw broken(e);
        }
    }

    private static IOException broken(StatusException e) {
        Status status = e.getStatus();
        String description = status.getDescription();
        return new IOException(description == null ? String.valueOf(status.getCode()) : description, e);
    }

    /** Closes the sending side. The peer may continue to send. */
    public void halfClose() {
        call.halfClose();
    }

    /** Cancels the call, in any state. */
    public void cancel() {
        call.cancel("request canceled", null);
    }
}
