package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.RefreshStep;
import io.skep.engine.record.RoundCheckpoint;
import io.skep.engine.record.RoundEnd;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeVerdict;
import java.io.IOException;
import java.time.Duration;

/** Sends the changes of one round, with checkpoints. It sends nothing if there are no changes. */
final class RoundOutput implements TreeScanner.Changes {
    /** Each checkpoint makes both sides wait for their disks. */
    static final long CHECKPOINT_BYTES = 256 << 20;

    private static final Duration CHECKPOINT_PERIOD = Duration.ofSeconds(15);

    private final String root;
    private final RecordOutput out;
    private final TreeManifest next;
    private final long checkpointBytes;
    private final RoundCheckpoint.Builder checkpoint;
    private boolean begun;
    private long unsavedBytes;
    private long savedNanos = System.nanoTime();

    /** Up to this path, a reused file may have both of its names, which no manifest describes. */
    private String reusedUntil = "";

    RoundOutput(String root, RecordOutput out, TreeManifest previous, TreeManifest next, long checkpointBytes) {
        this.root = root;
        this.out = out;
        this.next = next;
        this.checkpointBytes = checkpointBytes;
        this.checkpoint = RoundCheckpoint.newBuilder().setPrevious(previous.stored());
    }

    void begin() throws IOException {
        if (!begun) {
            begun = true;
            send(out, RefreshStep.newBuilder().setRoot(root).setBeginRound(true));
        }
    }

    @Override
    public void accept(TreeChange change) throws IOException {
        begin();
        out.write(change);
        switch (change.getKindCase()) {
            case CREATE -> checkpoint.setPath(change.getCreate().getPath()).setPatched(false);
            case PATCH -> checkpoint.setPath(change.getPatch().getPath()).setPatched(true);
            case REUSE -> {
                postponeCheckpoints(change.getReuse().getFrom());
                postponeCheckpoints(change.getReuse().getPath());
            }
            case WRITE -> afterWrite(change.getWrite());
            default -> {}
        }
    }

    private void postponeCheckpoints(ByteString until) {
        String path = TreePaths.decode(until);
        reusedUntil = TreePaths.compare(path, reusedUntil) > 0 ? path : reusedUntil;
    }

    private void afterWrite(TreeBlock block) throws IOException {
        unsavedBytes += block.getContent().size();
        if ((unsavedBytes >= checkpointBytes || System.nanoTime() - savedNanos > CHECKPOINT_PERIOD.toNanos())
                && TreePaths.compare(TreePaths.decode(checkpoint.getPath()), reusedUntil) > 0) {
            next.sync();
            checkpoint.setWritten(next.stored()).setBlock(block.getIndex());
            send(out, RefreshStep.newBuilder().setRoot(root).setCheckpoint(checkpoint));
            unsavedBytes = 0;
            savedNanos = System.nanoTime();
        }
    }

    /** Ends the round, and waits until the standby has it on disk. */
    void end(RecordInput in) throws IOException {
        if (begun) {
            RoundEnd.Builder end = RoundEnd.newBuilder()
                    .setDigest(next.digest())
                    .setBytes(next.stamps().size().bytes());
            send(out, RefreshStep.newBuilder().setRoot(root).setEndRound(end));
            var _ = in.read(TreeVerdict.parser());
        }
    }

    static void send(RecordOutput out, RefreshStep.Builder step) throws IOException {
        out.write(TreeChange.newBuilder().setStep(step).build());
        out.flush();
    }
}
