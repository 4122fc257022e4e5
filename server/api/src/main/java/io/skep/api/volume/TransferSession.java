package io.skep.api.volume;

import io.skep.api.http.DuplexStream;
import io.skep.common.EngineException;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.TransferFrame;
import io.skep.engine.copy.TreeSize;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.time.Duration;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A node's connection to the client of an import or export. The client sends plain bytes, and gets frames. */
final class TransferSession {
    private static final Logger LOG = LoggerFactory.getLogger(TransferSession.class);
    private static final Duration PROGRESS_PERIOD = Duration.ofSeconds(2);

    private final DuplexStream stream;
    private long reportedNanos = System.nanoTime();

    /** The body of a transfer; returns the text of its last frame. */
    @FunctionalInterface
    interface Work {
        String run(TransferSession session) throws IOException, InterruptedException;
    }

    TransferSession(DuplexStream stream) {
        this.stream = stream;
    }

    /** Runs a transfer and sends its result. */
    void run(Work work) {
        try {
            TransferFrame result;
            try {
                result = TransferFrame.of(TransferFrame.DONE, work.run(this));
            } catch (FileSystemException e) {
                result = TransferFrame.of(
                        TransferFrame.ERROR,
                        e.getReason() == null
                                ? e.getMessage() + ": " + e.getClass().getSimpleName()
                                : String.valueOf(e.getMessage()));
            } catch (IOException | EngineException e) {
                result = TransferFrame.of(TransferFrame.ERROR, String.valueOf(e.getMessage()));
            } catch (RuntimeException e) {
                LOG.error("volume: transfer failed", e);
                result = TransferFrame.of(TransferFrame.ERROR, "internal error: " + e);
            }
            send(result);
            // Closing with unread input could discard the result on its way.
            input().transferTo(OutputStream.nullOutputStream());
        } catch (IOException | InterruptedException e) {
            LOG.debug("volume: the client of a transfer disconnected: {}", e.getMessage());
        }
    }

    void warn(String text) throws IOException {
        send(TransferFrame.of(TransferFrame.WARNING, text));
    }

    /** Reports progress, unless that was done a moment ago. */
    void progress(TreeSize done, TreeSize total) {
        if (System.nanoTime() - reportedNanos < PROGRESS_PERIOD.toNanos()) {
            return;
        }
        reportedNanos = System.nanoTime();
        try {
            send(TransferFrame.of(
                    TransferFrame.PROGRESS,
                    ByteSizes.format(done.bytes()) + " of " + ByteSizes.format(total.bytes()) + ", " + done.files()
                            + " of " + total.files() + " files"));
        } catch (IOException e) {
            // The disconnect interrupts the transfer.
            LOG.debug("volume: failed to report progress: {}", e.getMessage());
        }
    }

    private void send(TransferFrame frame) throws IOException {
        try {
            stream.write(frame.encode());
        } catch (InterruptedException e) {
            throw cancelled();
        }
    }

    private static InterruptedIOException cancelled() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("the transfer was cancelled");
    }

    OutputStream output() {
        return new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                for (int from = offset; from < offset + length; from += TransferFrame.PAYLOAD_BYTES_MAX) {
                    int to = Math.min(offset + length, from + TransferFrame.PAYLOAD_BYTES_MAX);
                    send(new TransferFrame(TransferFrame.DATA, Arrays.copyOfRange(bytes, from, to)));
                }
            }
        };
    }

    InputStream input() {
        return new InputStream() {
            private ByteBuffer piece = ByteBuffer.allocate(0);

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                while (!piece.hasRemaining()) {
                    try {
                        byte[] next = stream.read();
                        if (next == null) {
                            return -1;
                        }
                        piece = ByteBuffer.wrap(next);
                    } catch (InterruptedException e) {
                        throw cancelled();
                    }
                }
                int count = Math.min(length, piece.remaining());
                piece.get(bytes, offset, count);
                return count;
            }
        };
    }
}
