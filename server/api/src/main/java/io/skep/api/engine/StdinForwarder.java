package io.skep.api.engine;

import io.skep.api.http.DuplexStream;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Forwards a client's input to the stdin of a process. */
final class StdinForwarder {
    private static final Logger LOG = LoggerFactory.getLogger(StdinForwarder.class);

    private StdinForwarder() {}

    /** A client that is gone has ended its input as well. */
    private static byte @Nullable [] next(DuplexStream stream) throws InterruptedException {
        try {
            return stream.read();
        } catch (IOException e) {
            LOG.debug("api: client disconnected: {}", e.getMessage());
            return null;
        }
    }

    /** The stdin of a process. */
    @FunctionalInterface
    interface Sink {
        /** Takes bytes; false when the process reads no more. */
        boolean feed(byte[] bytes, int offset, int length) throws IOException, InterruptedException;
    }

    /** Closes the stdin of a process. */
    @FunctionalInterface
    interface EndOfInput {
        void run() throws InterruptedException;
    }

    /**
     * Starts to feed; interrupting the returned thread ends it.
     *
     * @param keys by which the client can leave a terminal, or null when the process has none
     * @param leaves called when it left
     */
    static Thread start(DuplexStream stream, @Nullable DetachKeys keys, Sink sink, EndOfInput end, Runnable leaves) {
        return Thread.ofVirtual().name("api-stdin").start(() -> {
            try {
                byte[] piece = next(stream);
                while (piece != null) {
                    byte[] bytes = keys == null ? piece : keys.filter(piece);
                    boolean reads = sink.feed(bytes, 0, bytes.length);
                    if (keys != null && keys.detached()) {
                        leaves.run();
                        return;
                    }
                    if (!reads) {
                        return;
                    }
                    piece = next(stream);
                }
                if (keys == null) {
                    end.run();
                } else {
                    // A terminal has no end that a client could pass on: it leaves, and whoever comes next goes on.
                    leaves.run();
                }
            } catch (InterruptedException | IOException e) {
                LOG.debug("api: stdin stream ended: {}", e.toString());
            } catch (RuntimeException e) {
                LOG.warn("api: failed to forward stdin", e);
            }
        });
    }
}
