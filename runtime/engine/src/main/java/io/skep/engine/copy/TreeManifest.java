package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import io.skep.common.Digests;
import io.skep.engine.copy.TreeStamps.Stamp;
import io.skep.engine.record.StoredManifest;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeRecord;
import io.skep.linux.FileStatus;
import io.skep.linux.NativeSha256;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Objects;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * The entries and block hashes of a tree, in a file. It is written once and then read sequentially, so its memory does
 * not depend on the size of the tree.
 *
 * <p>The file holds exactly the bytes that the digest covers, and {@link TreeStamps} holds the rest. Unchanged entries
 * are therefore copied to the next manifest without being parsed.
 */
final class TreeManifest implements Closeable {
    static final String ENTRIES = ".entries";
    static final String STAMPS = ".stamps";

    private final RandomAccessFile file;
    private final RecordOutput records;
    private final MessageDigest sha256 = NativeSha256.find().orElseGet(Digests::sha256);
    private final TreeStamps stamps;
    private final CRC32C checksum = new CRC32C();
    private StoredManifest stored;
    private long writtenBytes;

    /** Creates a temporary manifest. */
    TreeManifest(Path scratch) throws IOException {
        this(_ -> ScratchFiles.create(scratch), StoredManifest.getDefaultInstance());
    }

    /** Opens one of a manifest's files. */
    @FunctionalInterface
    interface Storage {
        RandomAccessFile open(String extension) throws IOException;
    }

    /** @param stored what the files hold already; only an empty manifest can be written */
    TreeManifest(Storage storage, StoredManifest stored) throws IOException {
        this.stored = stored;
        writtenBytes = stored.getBytes();
        file = storage.open(ENTRIES);
        records = new RecordOutput(new DigestOutputStream(
                new CheckedOutputStream(Channels.newOutputStream(file.getChannel()), checksum), sha256));
        try {
            stamps = new TreeStamps(storage.open(STAMPS), stored.getStamps());
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    /** Returns a manifest that stores nothing, and only computes its digest. */
    static TreeManifest discarding() throws IOException {
        return new TreeManifest(_ -> new RandomAccessFile("/dev/null", "rw"), StoredManifest.getDefaultInstance());
    }

    /** Waits until all that has been added is on disk, and updates {@link #stored}. */
    void sync() throws IOException {
        records.flush();
        file.getChannel().force(false);
        stored = stored.toBuilder()
                .setBytes(writtenBytes)
                .setChecksum(checksum.getValue())
                .setStamps(stamps.sync())
                .build();
    }

    StoredManifest stored() {
        return stored;
    }

    /** Returns the result of {@link #finish}. */
    ByteString digest() {
        return stored.getDigest();
    }

    /** Returns whether the tree has anything but directories. */
    boolean hasFiles() throws IOException {
        Cursor cursor = read();
        while (cursor.path() != null) {
            if (TreeScanner.type(cursor.takeEntry()) != FileStatus.TYPE_DIRECTORY) {
                return true;
            }
        }
        return false;
    }

    TreeStamps stamps() {
        return stamps;
    }

    /** Stores the manifest of another host, whose inode numbers mean nothing here. */
    void receive(RecordInput in) throws IOException {
        while (true) {
            TreeRecord record = in.read(TreeRecord.parser());
            switch (record.getKindCase()) {
                case ENTRY -> add(record.getEntry(), null);
                case BLOCK -> add(record.getBlock());
                case KIND_NOT_SET -> {
                    var _ = finish();
                    return;
                }
            }
        }
    }

    void send(RecordOutput out) throws IOException {
        Cursor cursor = read();
        while (cursor.path() != null) {
            out.write(TreeRecord.newBuilder().setEntry(cursor.takeEntry()).build());
            for (; cursor.block() != null; cursor.advance()) {
                out.write(cursor.record);
            }
        }
        out.write(TreeRecord.getDefaultInstance());
        out.flush();
    }

    /** @param status null for the entry of another host */
    void add(TreeEntry entry, @Nullable FileStatus status) throws IOException {
        addStamped(entry, Stamp.of(entry, status));
    }

    void addStamped(TreeEntry entry, Stamp stamp) throws IOException {
        stamps.add(stamp, writtenBytes);
        write(verified(entry));
    }

    void add(TreeBlock block) throws IOException {
        write(TreeRecord.newBuilder().setBlock(block).build());
    }

    private void write(TreeRecord record) throws IOException {
        records.write(record);
        writtenBytes += CodedOutputStream.computeMessageSizeNoTag(record);
    }

    /** Returns the part of an entry that is the same on both hosts. */
    private static TreeRecord verified(TreeEntry entry) {
        return TreeRecord.newBuilder()
                .setEntry(TreeEntry.newBuilder().setPath(entry.getPath()).setMetadata(entry.getMetadata()))
                .build();
    }

    /** Ends the manifest and returns its digest, which is equal for identical trees. */
    ByteString finish() throws IOException {
        stamps.flush();
        records.flush();
        stored = stored.toBuilder()
                .setDigest(ByteString.copyFrom(sha256.digest()))
                .build();
        return digest();
    }

    Cursor read() throws IOException {
        return new Cursor(stamps.read());
    }

    /** Starts at an entry; see {@link TreeStamps#read(int, long)}. */
    Cursor read(int index, long stampPosition) throws IOException {
        return new Cursor(stamps.read(index, stampPosition));
    }

    /** Describes the first difference between the manifests of a tree and its copy. */
    String firstDifference(TreeManifest copy) throws IOException {
        Cursor ours = read();
        Cursor theirs = copy.read();
        while (ours.path() != null || theirs.path() != null) {
            String path = ours.path();
            String other = theirs.path();
            if (other != null && (path == null || TreePaths.compare(other, path) < 0)) {
                return TreePaths.quote(other) + " exists only in the copy";
            } else if (path != null && !path.equals(other)) {
                return TreePaths.quote(path) + " is missing from the copy";
            }
            String quoted = TreePaths.quote(String.valueOf(path));
            if (!ours.takeEntry().getMetadata().equals(theirs.takeEntry().getMetadata())) {
                return "the target's file system did not store the owner, mode, time or extended attributes of "
                        + quoted + " exactly";
            }
            while (ours.block() != null || theirs.block() != null) {
                if (!Objects.equals(ours.block(), theirs.block())) {
                    return "the content of " + quoted + " differs";
                }
                ours.advance();
                theirs.advance();
            }
        }
        return "the digests differ";
    }

    @Override
    public void close() throws IOException {
        try (stamps) {
            file.close();
        }
    }

    /** A position in a manifest: at an entry, at a block of the last entry, or at the end. */
    final class Cursor {
        private final TreeStamps.StampReader reader;
        private final RecordInput in;
        private TreeRecord record = TreeRecord.getDefaultInstance();
        private @Nullable String path;
        private @Nullable Stamp stamp;

        private Cursor(TreeStamps.StampReader reader) throws IOException {
            this.reader = reader;
            stamp = reader.next();
            in = RecordInput.of(file.getChannel(), reader.offset(), writtenBytes);
            readRecord();
        }

        /** Returns the stamp of the entry of {@link #path}. */
        Stamp stamp() {
            return Objects.requireNonNull(stamp);
        }

        void advance() throws IOException {
            readRecord();
            if (!record.hasBlock()) {
                stamp = reader.next();
            }
        }

        private void readRecord() throws IOException {
            record = in.read(TreeRecord.parser());
            path = record.hasEntry() ? TreePaths.decode(record.getEntry().getPath()) : null;
        }

        /** Skips any blocks and returns the path of the next entry, or null at the end. */
        @Nullable
        String path() throws IOException {
            while (record.hasBlock()) {
                advance();
            }
            return path;
        }

        /** Returns the entry of {@link #path}, and moves to its first block. */
        TreeEntry takeEntry() throws IOException {
            Stamp local = stamp();
            TreeEntry entry = record.getEntry().toBuilder()
                    .setInode(local.inode())
                    .setChangedNanos(local.changedNanos())
                    .setAccessedSeconds(local.accessedSeconds())
                    .setAccessedNanos(local.accessedNanos())
                    .setSparse(local.sparse())
                    .build();
            advance();
            return entry;
        }

        /** Returns the index of the entry of {@link #path}. */
        int index() {
            return reader.index();
        }

        /**
         * Copies the entry of {@link #path} and all below it to another manifest, and moves past them.
         *
         * @param siblingsEnd the entry's siblings before this index are copied too
         */
        TreeSize copyTo(TreeManifest next, int siblingsEnd) throws IOException {
            int depth = Objects.requireNonNull(stamp).depth();
            long shift = next.writtenBytes - reader.offset();
            int first = index();
            long diskBytes = 0;
            do {
                next.stamps.add(stamp, reader.offset() + shift);
                diskBytes += stamp.diskBytes();
                stamp = reader.next();
            } while (stamp != null && (stamp.depth() > depth || (stamp.depth() == depth && index() < siblingsEnd)));
            long end = (stamp == null ? writtenBytes : reader.offset()) + shift;
            next.write(record);
            in.transfer(end - next.writtenBytes, next.records);
            next.writtenBytes = end;
            readRecord();
            return new TreeSize(diskBytes, index() - first);
        }

        /** Returns the current block, or null after the last one of an entry. */
        @Nullable
        TreeBlock block() {
            return record.hasBlock() ? record.getBlock() : null;
        }
    }
}
