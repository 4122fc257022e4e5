package io.skep.cli.transfer;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.common.files.FileTree;
import io.skep.common.text.ByteSizes;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.engine.record.TreeRecord;
import io.skep.engine.record.TreeVerdict;
import io.skep.linux.FileStatus;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends a directory to a node. The node lists what it has from an earlier attempt and gets only the other blocks. It
 * then reads its copy back, and compares the digest of all paths, metadata and blocks with the one computed here.
 */
public final class DirectoryUpload {
    private static final Duration PROGRESS_PERIOD = Duration.ofSeconds(2);

    private final Path root;
    private final TransferConnection node;
    private final Consumer<String> progress;
    private final LocalFiles files = new LocalFiles();
    private final MessageDigest digest = LocalFiles.sha256();
    private final OutputStream digested =
            new BufferedOutputStream(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    private final Map<Object, ByteString> firstNames = new HashMap<>();
    private Survey total = new Survey();
    private InputStream manifest = InputStream.nullInputStream();

    /** The current record of the node's manifest. */
    private TreeRecord known = TreeRecord.getDefaultInstance();

    private long doneBytes;
    private long doneFiles;
    private long sentBytes;
    private long reportedNanos = System.nanoTime();

    /** The size of a tree, and a fingerprint of its metadata. */
    private static final class Survey {
        long bytes;
        long files;
        long fingerprint;

        Survey add(Path path) throws IOException {
            LocalFiles.Status status = LocalFiles.status(path);
            bytes += status.metadata().getSize();
            files++;
            fingerprint = 31 * fingerprint + status.metadata().hashCode();
            if (LocalFiles.type(status.metadata()) == FileStatus.TYPE_DIRECTORY) {
                for (Path child : LocalFiles.children(path).values()) {
                    var _ = add(child);
                }
            }
            return this;
        }
    }

    public DirectoryUpload(Path root, TransferConnection node, Consumer<String> progress) {
        this.root = root;
        this.node = node;
        this.progress = progress;
    }

    /** Returns when the node has verified its copy. */
    public void run() throws IOException {
        total = new Survey().add(root);
        node.write(
                TreeChange.newBuilder()
                        .setOffer(TreeChange.Offer.newBuilder().setBytes(total.bytes))
                        .build(),
                true);
        try (FileChannel scratch = FileChannel.open(
                Files.createTempFile("skep-import", null),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE)) {
            receiveManifest(scratch);
            send(root, LocalFiles.ROOT);
        }
        if (new Survey().add(root).fingerprint != total.fingerprint) {
            throw new IOException(root + " changed during the import; stop the application that writes to it,"
                    + " and repeat the command");
        }
        digested.flush();
        TreeChange.PassEnd end = TreeChange.PassEnd.newBuilder()
                .setDigest(ByteString.copyFrom(digest.digest()))
                .setLast(true)
                .build();
        node.write(TreeChange.newBuilder().setPassEnd(end).build(), true);
        progress.accept("sent " + ByteSizes.format(sentBytes) + "; verifying " + ByteSizes.format(total.bytes) + " in "
                + total.files + " files");
        if (!node.read(TreeVerdict.parser()).getIdentical()) {
            throw new IOException("verification failed: the node's copy differs from " + root
                    + "; check the node's disk, and repeat the command");
        }
    }

    private void receiveManifest(FileChannel scratch) throws IOException {
        OutputStream out = new BufferedOutputStream(Channels.newOutputStream(scratch));
        TreeRecord record;
        do {
            record = node.read(TreeRecord.parser());
            record.writeDelimitedTo(out);
        } while (record.hasEntry() || record.hasBlock());
        out.flush();
        manifest = new BufferedInputStream(Channels.newInputStream(scratch.position(0)));
        advance();
    }

    private void send(Path file, String path) throws IOException {
        LocalFiles.Status status = LocalFiles.status(file);
        Instant accessed = status.accessed();
        TreeEntry.Builder described = TreeEntry.newBuilder()
                .setPath(LocalFiles.encode(path))
                .setMetadata(status.metadata())
                .setAccessedSeconds(accessed.getEpochSecond())
                .setAccessedNanos(accessed.getNano())
                // Java cannot find holes, so all zeros become holes.
                .setSparse(true);
        ByteString first = status.inode() == null ? null : firstNames.putIfAbsent(status.inode(), described.getPath());
        if (first != null) {
            described.setMetadata(TreeMetadata.newBuilder().setHardLinkTo(first));
        }
        TreeEntry entry = described.build();
        LocalFiles.record(entry).writeDelimitedTo(digested);
        int type = LocalFiles.type(entry.getMetadata());
        boolean exists = takeKnown(path, type);
        long before = doneBytes;
        if (type == FileStatus.TYPE_REGULAR) {
            emit(
                    exists
                            ? TreeChange.newBuilder().setPatch(entry)
                            : TreeChange.newBuilder().setCreate(entry));
            sendContent(file, entry.getMetadata().getSize());
        } else if (type != FileStatus.TYPE_DIRECTORY || !exists) {
            emit(TreeChange.newBuilder().setCreate(entry));
        }
        doneBytes = before + status.metadata().getSize();
        doneFiles++;
        report();
        if (type == FileStatus.TYPE_DIRECTORY) {
            for (Map.Entry<String, Path> child : LocalFiles.children(file).entrySet()) {
                send(child.getValue(), path + "/" + child.getKey());
            }
            for (String next = knownPath(); next != null && next.startsWith(path + "/"); next = knownPath()) {
                deleteKnown(next);
            }
            emit(TreeChange.newBuilder().setMetadata(entry));
        }
    }

    private void sendContent(Path file, long size) throws IOException {
        files.readBlocks(file, size, (hash, content, length) -> {
            LocalFiles.record(hash).writeDelimitedTo(digested);
            zeroBefore(hash.getIndex());
            TreeBlock had = known.getBlock();
            if (known.hasBlock() && had.getIndex() == hash.getIndex()) {
                advance();
            }
            if (!hash.equals(had)) {
                emit(TreeChange.newBuilder()
                        .setWrite(hash.toBuilder().setContent(UnsafeByteOperations.unsafeWrap(content, 0, length))));
                sentBytes += length;
            }
            doneBytes += length;
            report();
        });
        zeroBefore(Math.ceilDiv(size, LocalFiles.BLOCK_BYTES));
        emit(TreeChange.newBuilder().setClose(true));
    }

    /** Zeroes the blocks below this index that exist only in the node's copy. */
    private void zeroBefore(long index) throws IOException {
        while (known.hasBlock() && known.getBlock().getIndex() < index) {
            emit(TreeChange.newBuilder().setZero(known.getBlock().getIndex()));
            advance();
        }
    }

    /** Deletes the node's entries before a path, and returns whether it has one of this type at the path. */
    private boolean takeKnown(String path, int type) throws IOException {
        for (String next = knownPath(); next != null && FileTree.compare(next, path) <= 0; next = knownPath()) {
            if (next.equals(path) && LocalFiles.type(known.getEntry().getMetadata()) == type) {
                advance();
                return true;
            }
            deleteKnown(next);
        }
        return false;
    }

    private void deleteKnown(String path) throws IOException {
        emit(TreeChange.newBuilder().setDelete(known.getEntry().getPath()));
        String next;
        do {
            advance();
            next = knownPath();
        } while (next != null && next.startsWith(path + "/"));
    }

    /** Skips blocks, and returns the path of the node's next entry, or null at the end. */
    private @Nullable String knownPath() throws IOException {
        while (known.hasBlock()) {
            advance();
        }
        return known.hasEntry() ? LocalFiles.decode(known.getEntry().getPath()) : null;
    }

    private void advance() throws IOException {
        known = Objects.requireNonNull(TreeRecord.parseDelimitedFrom(manifest));
    }

    private void emit(TreeChange.Builder change) throws IOException {
        node.write(change.build(), false);
    }

    private void report() {
        if (System.nanoTime() - reportedNanos > PROGRESS_PERIOD.toNanos()) {
            reportedNanos = System.nanoTime();
            progress.accept(ByteSizes.format(doneBytes) + " of " + ByteSizes.format(total.bytes) + ", " + doneFiles
                    + " of " + total.files + " files");
        }
    }
}
