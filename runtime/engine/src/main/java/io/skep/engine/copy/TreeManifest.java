package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.common.Digests;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeRecord;
import io.skep.linux.NativeSha256;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The entries and block hashes of a tree, in a temporary file. It is written once and then read sequentially, so its
 * memory does not depend on the size of the tree.
 */
final class TreeManifest implements Closeable {
    private final RandomAccessFile file;
    private final RecordOutput records;
    private final MessageDigest sha256 = NativeSha256.find().orElseGet(Digests::sha256);
    private final RecordOutput hashed =
            new RecordOutput(new DigestOutputStream(OutputStream.nullOutputStream(), sha256));

    TreeManifest(Path scratch) throws IOException {
        file = ScratchFiles.create(scratch);
        records = new RecordOutput(Channels.newOutputStream(file.getChannel()));
    }

    /** Stores the manifest of another host, whose inode numbers mean nothing here. */
    void receive(RecordInput in) throws IOException {
        while (true) {
            TreeRecord record = in.read(TreeRecord.parser());
            switch (record.getKindCase()) {
                case ENTRY ->
                    add(record.getEntry().toBuilder()
                            .clearInode()
                            .clearChangedNanos()
                            .build());
                case BLOCK -> add(record.getBlock());
                case KIND_NOT_SET -> {
                    var _ = finish();
                    return;
                }
            }
        }
    }

    void send(RecordOutput out) throws IOException {
        RecordInput in = rewind();
        TreeRecord record;
        do {
            record = in.read(TreeRecord.parser());
            out.write(record);
        } while (record.getKindCase() != TreeRecord.KindCase.KIND_NOT_SET);
        out.flush();
    }

    void add(TreeEntry entry) throws IOException {
        records.write(TreeRecord.newBuilder().setEntry(entry).build());
        hashed.write(verified(entry));
    }

    void add(TreeBlock block) throws IOException {
        TreeRecord record = TreeRecord.newBuilder().setBlock(block).build();
        records.write(record);
        hashed.write(record);
    }

    /** Returns the part of an entry that is the same on both hosts. */
    private static TreeRecord verified(TreeEntry entry) {
        return TreeRecord.newBuilder()
                .setEntry(TreeEntry.newBuilder().setPath(entry.getPath()).setMetadata(entry.getMetadata()))
                .build();
    }

    /** Ends the manifest and returns its digest, which is equal for identical trees. */
    ByteString finish() throws IOException {
        records.write(TreeRecord.getDefaultInstance());
        records.flush();
        hashed.flush();
        return ByteString.copyFrom(sha256.digest());
    }

    private RecordInput rewind() throws IOException {
        file.seek(0);
        return new RecordInput(Channels.newInputStream(file.getChannel()));
    }

    /** Starts reading from the beginning. Earlier cursors become invalid. */
    Cursor read() throws IOException {
        return new Cursor(rewind());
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
        file.close();
    }

    /** A position in a manifest: at an entry, at a block of the last entry, or at the end. */
    static final class Cursor {
        private final RecordInput in;
        private TreeRecord record = TreeRecord.getDefaultInstance();
        private @Nullable String path;

        private Cursor(RecordInput in) throws IOException {
            this.in = in;
            advance();
        }

        void advance() throws IOException {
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
            TreeEntry entry = record.getEntry();
            advance();
            return entry;
        }

        /** Returns the current block, or null after the last one of an entry. */
        @Nullable
        TreeBlock block() {
            return record.hasBlock() ? record.getBlock() : null;
        }
    }
}
