package io.skep.api.remote;

import com.google.protobuf.ByteString;
import io.skep.manager.relay.NodeCallStream;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The input of a request forwarded by a manager: the request body, followed by the client's input if the connection is
 * hijacked.
 *
 * <p>A dedicated thread receives the messages, so that a disconnect is noticed even while nothing reads. It blocks at
 * {@value #QUEUED_BYTES_MAX} queued bytes, which applies backpressure to the caller.
 */
public final class NodeCallInput extends InputStream {
    private static final int QUEUED_BYTES_MAX = 256 << 10;
    /** Marks the end of the request body, or of the hijacked input. */
    private static final ByteString END = ByteString.EMPTY;

    private final Deque<ByteString> pieces = new ArrayDeque<>();
    private final List<Runnable> actions = new ArrayList<>();
    private final Thread pump;
    private int queuedBytes;
    private boolean unwanted;
    private @Nullable IOException gone;

    /**
     * Starts receiving messages.
     *
     * @param first the message that the caller has already read
     */
    public NodeCallInput(NodeCallStream<NodeAnswer, NodeRequest> messages, NodeRequest first) {
        this.pump = Thread.ofVirtual().name("node-call-input").unstarted(() -> pump(messages, first));
        pump.start();
    }

    private void pump(NodeCallStream<NodeAnswer, NodeRequest> messages, NodeRequest first) {
        IOException end = new IOException("client disconnected");
        try {
            for (NodeRequest message = first; message != null; message = messages.read()) {
                add(message);
            }
        } catch (IOException e) {
            end = e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        List<Runnable> due;
        synchronized (this) {
            gone = end;
            due = List.copyOf(actions);
            actions.clear();
            notifyAll();
        }
        due.forEach(Runnable::run);
    }

    private synchronized void add(NodeRequest message) throws InterruptedException {
        while (queuedBytes >= QUEUED_BYTES_MAX && !unwanted) {
            wait();
        }
        if (!message.getData().isEmpty()) {
            pieces.add(message.getData());
            queuedBytes += message.getData().size();
        }
        if (message.getEnd()) {
            pieces.add(END);
        }
        notifyAll();
    }

    /**
     * Blocks until the next chunk arrives.
     *
     * @return null at the end of the body or of the hijacked input, also on repeated calls
     * @throws IOException if the caller has disconnected
     */
    public synchronized @Nullable ByteString nextChunk() throws IOException, InterruptedException {
        while (pieces.isEmpty()) {
            if (gone != null) {
                throw gone;
            }
            wait();
        }
        ByteString piece = pieces.element();
        if (piece.isEmpty()) {
            return null;
        }
        pieces.remove();
        queuedBytes -= piece.size();
        notifyAll();
        return piece;
    }

    /** Skips the end marker of the body, so that the hijacked input can be read. */
    public synchronized void skipBodyEnd() {
        ByteString next = pieces.peek();
        if (next != null && next.isEmpty()) {
            pieces.remove();
        }
    }

    /** Returns the whole body. */
    public ByteString readBody() throws IOException, InterruptedException {
        ByteString body = ByteString.EMPTY;
        for (ByteString piece = nextChunk(); piece != null; piece = nextChunk()) {
            body = body.concat(piece);
        }
        return body;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public synchronized int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        ByteString piece;
        try {
            piece = nextChunk();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            InterruptedIOException interrupted = new InterruptedIOException("request interrupted");
            interrupted.initCause(e);
            throw interrupted;
        }
        if (piece == null) {
            return -1;
        }
        int count = Math.min(length, piece.size());
        piece.substring(0, count).copyTo(bytes, offset);
        if (count < piece.size()) {
            pieces.addFirst(piece.substring(count));
            queuedBytes += piece.size() - count;
        }
        return count;
    }

    /** Runs the action when the caller disconnects; immediately if it already has. */
    public void onEnd(Runnable action) {
        synchronized (this) {
            if (gone == null) {
                actions.add(action);
                return;
            }
        }
        action.run();
    }

    /** Discards further input and waits until the caller disconnects. */
    public void awaitEnd() throws InterruptedException {
        synchronized (this) {
            unwanted = true;
            notifyAll();
        }
        pump.join();
    }
}
