package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds the previous entry of a file whose path has changed, so that a renamed directory is neither sent nor stored
 * twice. A wrong match costs only time, because the file is compared with that entry like any other.
 */
final class RenamedFiles implements Closeable {
    /** Smaller files are sent faster than they are looked up. */
    private static final long FILE_BYTES_MIN = 16 << 10;

    /** A previous entry, and a cursor at its blocks. */
    record Origin(TreeEntry entry, TreeManifest.Cursor blocks) {}

    private final TreeManifest previous;
    private final BitSet candidates = new BitSet();
    private final BitSet taken = new BitSet();

    /** The index and position of each candidate's stamp. */
    private final HardLinks byInode;

    RenamedFiles(TreeManifest previous, Path scratch) {
        this.previous = previous;
        this.byInode = new HardLinks(scratch);
    }

    /** Adds the entries whose paths no longer exist. */
    void index(BitSet missing) throws IOException {
        TreeStamps.StampReader reader = previous.stamps().read();
        for (int index = 0; index < missing.length(); index++) {
            long position = reader.nextPosition();
            TreeStamps.Stamp stamp = Objects.requireNonNull(reader.next());
            if (missing.get(index) && !stamp.linked() && stamp.diskBytes() >= FILE_BYTES_MIN) {
                candidates.set(index);
                ByteBuffer place = ByteBuffer.allocate(Integer.BYTES + Long.BYTES)
                        .putInt(index)
                        .putLong(position);
                byInode.add(0, stamp.inode(), ByteString.copyFrom(place.flip()));
            }
        }
    }

    /** Returns whether another path may get an entry's file, which must then not be changed in place. */
    boolean mayReuse(int index) {
        return candidates.get(index);
    }

    /** Returns where a file was, at most once. */
    @Nullable
    Origin take(FileStatus status) throws IOException {
        ByteString found = candidates.isEmpty() ? null : byInode.find(0, status.inode());
        if (found == null) {
            return null;
        }
        ByteBuffer place = found.asReadOnlyByteBuffer();
        int index = place.getInt();
        TreeManifest.Cursor cursor = previous.read(index, place.getLong());
        TreeEntry entry = cursor.takeEntry();
        if (taken.get(index)
                || TreeScanner.type(entry) != FileStatus.TYPE_REGULAR
                || !TreeScanner.hasSizeAndTime(entry, status)) {
            return null;
        }
        taken.set(index);
        return new Origin(entry, cursor);
    }

    @Override
    public void close() throws IOException {
        byInode.close();
    }
}
