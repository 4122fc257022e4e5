package io.skep.registry.files;

import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The status and body of another node's response. Closing it ends the call. */
final class NodeCallResponse extends InputStream {
    private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);
    private static final int ERROR_BYTES_MAX = 4096;

    private final BlockingClientCall<NodeRequest, NodeAnswer> call;
    private final int status;
    private InputStream chunk = InputStream.nullInputStream();
    private boolean ended;

    private NodeCallResponse(BlockingClientCall<NodeRequest, NodeAnswer> call, int status) {
        this.call = call;
        this.status = status;
    }

    /** Waits for the status of a call that the node has accepted. */
    static NodeCallResponse await(BlockingClientCall<NodeRequest, NodeAnswer> call, Duration timeout)
            throws IOException {
        return new NodeCallResponse(call, next(call, timeout).getStatus());
    }

    /** Returns the next message, and ends the call if there is none. */
    static NodeAnswer next(BlockingClientCall<NodeRequest, NodeAnswer> call, Duration timeout) throws IOException {
        NodeAnswer answer = null;
        try {
            answer = call.read(timeout.toMillis(), TimeUnit.MILLISECONDS);
            if (answer == null) {
                throw new IOException("the connection was closed");
            }
            return answer;
        } catch (StatusException e) {
            throw new IOException(e.getMessage(), e);
        } catch (TimeoutException e) {
            throw new IOException("no response within " + timeout.toSeconds() + " s", e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        } finally {
            if (answer == null) {
                call.cancel("no response", null);
            }
        }
    }

    int status() {
        return status;
    }

    /** Reads the body of an error, and ends the call. */
    String error() throws IOException {
        try (InputStream body = this) {
            return new String(body.readNBytes(ERROR_BYTES_MAX), StandardCharsets.UTF_8).strip();
        }
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        int count = chunk.read(bytes, offset, length);
        while (count < 0 && !ended) {
            NodeAnswer answer = next(call, IDLE_TIMEOUT);
            ended = answer.getEnd();
            chunk = answer.getData().newInput();
            count = chunk.read(bytes, offset, length);
        }
        return count;
    }

    @Override
    public void close() {
        call.cancel("response complete", null);
    }
}
