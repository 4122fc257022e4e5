package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeVerdict;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.SortedMap;
import java.util.function.Consumer;

/**
 * The source of a copy, whose target is a {@link TreeReceiver}. It sends the trees in passes, each with only the blocks
 * that the target lacks. The trees may change during a pass; a pass during which they do not leaves an exact copy.
 *
 * <p>Its methods block in system calls, so they need a platform thread. Interrupting it cancels the copy.
 */
public final class TreeSender implements Closeable {
    private final SortedMap<String, Path> roots;
    private final Path scratch;
    private final RecordInput in;
    private final RecordOutput out;
    private final LiveStability stability;

    /** The manifest of the target's copy. */
    private TreeManifest sent;

    private ByteString digest = ByteString.EMPTY;

    /**
     * Creates a sender.
     *
     * @param roots the directories, by the names that they get on the target
     * @param scratch a directory for temporary files
     * @param clock the host's clock, from which the kernel sets file times
     */
    public TreeSender(
            SortedMap<String, Path> roots, Path scratch, InstantSource clock, InputStream in, OutputStream out)
            throws IOException {
        this.roots = roots;
        this.scratch = scratch;
        this.in = new RecordInput(in);
        this.out = new RecordOutput(out);
        this.stability = new LiveStability(roots.values(), clock);
        this.sent = new TreeManifest(scratch);
    }

    /** Measures the trees, lets the target check its free space, and learns what it has from an earlier attempt. */
    public TreeSize begin() throws IOException {
        TreeSize size = TreeSize.of(roots);
        out.write(TreeChange.newBuilder()
                .setOffer(TreeChange.Offer.newBuilder().setBytes(size.bytes()))
                .build());
        out.flush();
        sent.receive(in);
        return size;
    }

    /**
     * Sends one pass, and waits until the target has it on disk and has verified it.
     *
     * @param last whether this pass ends the copy; nothing may write to the trees during it
     * @param progress called often, with how much of the trees the pass has covered
     */
    public void pass(boolean last, Consumer<TreeSize> progress) throws IOException {
        TreeManifest next = new TreeManifest(scratch);
        try (TreeManifest previous = sent) {
            sent = next;
            try (TreeScanner scanner = new TreeScanner(
                    previous, next, scratch, last ? (_, _) -> false : stability, out::write, progress)) {
                digest = scanner.scan(roots, last);
            }
        }
        out.write(TreeChange.newBuilder()
                .setPassEnd(TreeChange.PassEnd.newBuilder().setDigest(digest).setLast(last))
                .build());
        out.flush();
        if (!in.read(TreeVerdict.parser()).getIdentical()) {
            try (TreeManifest copy = new TreeManifest(scratch)) {
                copy.receive(in);
                throw new IOException("verification failed: " + sent.firstDifference(copy));
            }
        }
    }

    /** Returns the digest of the trees in the latest pass. */
    ByteString digest() {
        return digest;
    }

    @Override
    public void close() throws IOException {
        sent.close();
    }
}
