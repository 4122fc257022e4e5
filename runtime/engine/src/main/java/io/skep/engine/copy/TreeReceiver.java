package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeVerdict;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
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
    /** A copy leaves 5 % of the file system free, or this much if that is less. */
    private static final long RESERVE_BYTES_MAX = 1L << 30;

    private static final long SPACE_CHECK_BYTES = 16 << 20;
    private static final int FILE_BYTES_MIN = 4096;

    private final Path directory;
    private final SortedMap<String, Path> roots = new TreeMap<>();
    private final RecordInput in;
    private final RecordOutput out;
    private final FileStore disk;
    private TreeManifest manifest;

    /**
     * Creates a receiver.
     *
     * @param directory in which the trees are created; nothing else may write to it
     * @param names of the trees
     */
    public TreeReceiver(Path directory, Set<String> names, InputStream in, OutputStream out) throws IOException {
        this.directory = directory;
        names.forEach(name -> roots.put(name, directory.resolve(name)));
        this.in = new RecordInput(in);
        this.out = new RecordOutput(out);
        this.disk = Files.getFileStore(directory);
        this.manifest = new TreeManifest(directory);
        var _ = manifest.finish();
    }

    /** Receives passes. Returns when the last one is on disk and verified. Needs a platform thread. */
    public void receive() throws IOException {
        long offeredBytes = in.read(TreeChange.parser()).getOffer().getBytes();
        requireSpace(Math.max(0, offeredBytes - TreeSize.of(roots).bytes()));
        try (TreeWriter writer = new TreeWriter(directory, roots.keySet())) {
            var _ = scan();
            manifest.send(out);
            TreeChange.PassEnd end;
            do {
                writer.awaitClockTick();
                end = receivePass(writer);
                writer.sync();
                verify(end);
            } while (!end.getLast());
        }
    }

    private TreeChange.PassEnd receivePass(TreeWriter writer) throws IOException {
        long uncheckedBytes = 0;
        while (true) {
            TreeWalker.checkInterrupted();
            TreeChange change = in.read(TreeChange.parser());
            if (change.hasPassEnd()) {
                return change.getPassEnd();
            }
            // The volume may grow during the copy, and so may everything else on this disk.
            uncheckedBytes +=
                    Math.max(FILE_BYTES_MIN, change.getWrite().getContent().size());
            if (uncheckedBytes >= SPACE_CHECK_BYTES) {
                requireSpace(uncheckedBytes);
                uncheckedBytes = 0;
            }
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
                return scanner.scan(roots);
            }
        }
    }

    private void requireSpace(long bytes) throws IOException {
        long reserve = Math.min(RESERVE_BYTES_MAX, disk.getTotalSpace() / 20);
        long free = disk.getUsableSpace();
        if (bytes > free - reserve) {
            throw new IOException(String.format(
                    Locale.ROOT,
                    "not enough free space: %,d MiB are needed and %,d MiB must stay free, but %,d MiB are available;"
                            + " free up space or choose another node",
                    Math.ceilDiv(bytes, 1 << 20),
                    reserve >> 20,
                    free >> 20));
        }
    }

    @Override
    public void close() throws IOException {
        manifest.close();
    }
}
