package io.skep.api.volume;

import io.skep.api.http.DuplexStream;
import io.skep.apitypes.volume.ImportedVolume;
import io.skep.common.volume.TransferFrame;
import io.skep.manager.LeasedActivity;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A manager's connection to the client of an import or export. It notices when nothing flows, and passes an import's
 * lease on to its commit as a part of the token, which clients of all versions return unchanged.
 */
final class TransferRelay implements DuplexStream {
    private static final Duration SILENCE_MAX = Duration.ofMinutes(5);
    private static final char SEPARATOR = '.';

    private final DuplexStream client;
    private final LeasedActivity lease;
    private final ByteBuffer header = ByteBuffer.allocate(1 + Integer.BYTES);
    private final ByteArrayOutputStream result = new ByteArrayOutputStream();
    private int payloadBytesLeft;
    private volatile long activeNanos = System.nanoTime();

    TransferRelay(DuplexStream client, LeasedActivity lease) {
        this.client = client;
        this.lease = lease;
    }

    /** Returns the ID of an import's lease, or the empty string. */
    static String leaseId(ImportedVolume.Receipt receipt) {
        return receipt.token().substring(0, Math.max(0, receipt.token().indexOf(SEPARATOR)));
    }

    /** Returns a receipt as its node has issued it. */
    static ImportedVolume.Receipt withoutLease(ImportedVolume.Receipt receipt) {
        return new ImportedVolume.Receipt(
                receipt.node(), receipt.token().substring(receipt.token().indexOf(SEPARATOR) + 1));
    }

    /** A client that was suspended or cut off closes no connection. */
    boolean isSilent() {
        return System.nanoTime() - activeNanos > SILENCE_MAX.toNanos();
    }

    @Override
    public void begin(String contentType) {
        client.begin(contentType);
    }

    @Override
    public byte @Nullable [] read() throws IOException, InterruptedException {
        byte[] piece = client.read();
        activeNanos = System.nanoTime();
        return piece;
    }

    /** Takes the node's {@link TransferFrame}s in pieces of any size, and holds back only a successful result. */
    @Override
    public void write(byte[] piece) throws IOException, InterruptedException {
        int passed = 0;
        for (int at = 0; at < piece.length; ) {
            if (header.hasRemaining()) {
                header.put(piece[at++]);
                payloadBytesLeft = header.hasRemaining() ? 0 : Math.max(0, header.getInt(1));
            } else {
                int count = Math.min(payloadBytesLeft, piece.length - at);
                if (isResult()) {
                    result.write(piece, at, Math.min(count, TransferFrame.PAYLOAD_BYTES_MAX - result.size()));
                }
                payloadBytesLeft -= count;
                at += count;
            }
            passed = isResult() ? passed : at;
            if (!header.hasRemaining() && payloadBytesLeft == 0) {
                if (isResult()) {
                    client.write(Arrays.copyOf(piece, passed));
                    finish(result.toString(StandardCharsets.UTF_8));
                    return;
                }
                header.clear();
            }
        }
        client.write(passed == piece.length ? piece : Arrays.copyOf(piece, passed));
        activeNanos = System.nanoTime();
    }

    private boolean isResult() {
        return header.get(0) == TransferFrame.DONE;
    }

    /** The result of an export is empty. */
    private void finish(String receipt) throws IOException, InterruptedException {
        String prefix = lease.id().isEmpty() ? "" : lease.id() + SEPARATOR;
        if (!receipt.isEmpty()) {
            lease.detach();
        }
        client.write(TransferFrame.of(TransferFrame.DONE, receipt.replace("token=", "token=" + prefix))
                .encode());
    }

    @Override
    public void onEnd(Runnable action) {
        client.onEnd(action);
    }
}
