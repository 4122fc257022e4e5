package io.skep.engine.copy;

import com.google.common.io.Closer;
import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeVerdict;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The target of a copy, whose source is a {@link TreeSender}. After each pass it syncs its copy to disk, reads back
 * what has changed, and compares the digest of the whole tree with the source's.
 *
 * <p>It keeps no state but the copy. After an interruption it hashes what is there, and the source sends the rest.
 */
public final class TreeReceiver implements Closeable {
    private final Path directory;
    private final SortedMap<String, Path> roots = new TreeMap<>();
    private final RecordInput in;
    private final RecordOutput out;
    private final SpaceGuard space;
    private final boolean fileRoots;
    private TreeManifest manifest;

    /**
     * Creates a receiver.
     *
     * @param directory in which the trees are created; nothing else may write to it
     * @param names of the trees
     */
    public TreeReceiver(Path directory, Set<String> names, InputStream in, OutputStream out) throws IOException {
        this(directory, names, false, in, out);
    }

    /** Creates a receiver of one tree, which may also be a single file. */
    public static TreeReceiver ofDirectoryOrFile(Path directory, String name, InputStream in, OutputStream out)
            throws IOException {
        return new TreeReceiver(directory, Set.of(name), true, in, out);
    }

    private TreeReceiver(Path directory, Set<String> names, boolean fileRoots, InputStream in, OutputStream out)
            throws IOException {
        this.fileRoots = fileRoots;
        this.directory = directory;
        names.forEach(name -> roots.put(name, directory.resolve(name)));
        this.in = new RecordInput(in);
        this.out = new RecordOutput(out);
        this.space = new SpaceGuard(directory, "free up space or choose another node");
        this.manifest = new TreeManifest(directory);
        var _ = manifest.finish();
    }

    /** Receives passes. Returns when the last one is on disk and verified. Needs a platform thread. */
    public void receive() throws IOException {
        receive(List.of(this));
    }

    /**
     * Like {@link #receive()}, for copies to several file systems over one connection. Their senders take turns in the
     * same order, and each waits for a response at the end of its turn, so that no receiver reads another's data.
     */
    public static void receive(List<TreeReceiver> receivers) throws IOException {
        try (Closer open = Closer.create()) {
            List<TreeWriter> writers = new ArrayList<>();
            for (TreeReceiver receiver : receivers) {
                writers.add(
                        open.register(new TreeWriter(receiver.directory, receiver.roots.keySet(), receiver.fileRoots)));
                receiver.begin();
            }
            boolean last;
            do {
                last = true;
                for (int i = 0; i < receivers.size(); i++) {
                    last &= receivers.get(i).pass(writers.get(i));
                }
            } while (!last);
        }
    }

    private void begin() throws IOException {
        long offeredBytes = in.read(TreeChange.parser()).getOffer().getBytes();
        space.require(Math.max(0, offeredBytes - TreeSize.of(roots).bytes()));
        var _ = scan();
        manifest.send(out);
    }

    /** Returns whether it was the last pass. */
    private boolean pass(TreeWriter writer) throws IOException {
        writer.awaitClockTick();
        TreeChange.PassEnd end = receivePass(writer);
        writer.sync();
        verify(end);
        return end.getLast();
    }

    private TreeChange.PassEnd receivePass(TreeWriter writer) throws IOException {
        while (true) {
            TreeWalker.checkInterrupted();
            TreeChange change = in.read(TreeChange.parser());
            if (change.hasPassEnd()) {
                return change.getPassEnd();
            }
            space.beforeWrite(change.getWrite().getContent().size());
            writer.apply(change);
        }
    }

    private void verify(TreeChange.PassEnd end) throws IOException {
        boolean identical = scan().equals(end.getDigest());
        out.write(TreeVerdict.newBuilder().setIdentical(identical).build());
        out.flush();
        if (!identical) {
            manifest.send(out);
            // The source finds and reports the difference, and then closes the connection.
            var _ = in.read(TreeChange.parser());
            throw new IOException("verification failed");
        }
    }

    private ByteString scan() throws IOException {
        TreeManifest next = new TreeManifest(directory);
        try (TreeManifest previous = manifest) {
            manifest = next;
            try (TreeScanner scanner = new TreeScanner(previous, next, directory, (_, _) -> true, _ -> {}, _ -> {})) {
                return scanner.scan(roots, true);
            }
        }
    }

    @Override
    public void close() throws IOException {
        manifest.close();
    }
}
