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

    /** Reads the next chunk, and treats a disconnect as the end of input. */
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
        /** Writes bytes. Returns false if the process no longer reads its stdin. */
        boolean feed(byte[] bytes, int offset, int length) throws IOException, InterruptedException;
    }

    /** Closes the stdin of a process. */
    @FunctionalInterface
    interface EndOfInput {
        void run() throws InterruptedException;
    }

    /**
     * Starts forwarding. Interrupt the returned thread to stop it.
     *
     * @param keys the detach keys, or null if the process has no terminal
     * @param leaves called when the client detaches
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
                    // End of input does not close a terminal: the client detaches, and another can attach later.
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
