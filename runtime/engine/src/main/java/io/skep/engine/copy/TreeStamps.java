package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.StoredManifest;
import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import io.skep.linux.StatusProbe;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link TreeManifest} that is valid only on this host: one {@link Stamp} for each entry, in a file. It
 * is written once, and can then be read by several threads.
 */
final class TreeStamps implements Closeable {
    private static final int BUFFER_BYTES = 64 << 10;
    private static final int STAMP_BYTES_MAX = 64 + StatusProbe.NAME_BYTES_MAX;

    /**
     * What identifies the version of an entry.
     *
     * @param depth 0 for a root
     * @param changedNanos the ctime, or 0 if it may not reveal the next change
     * @param linked whether it is one of several names of a file
     * @param diskBytes see {@link TreeSize#share}
     */
    record Stamp(
            int depth,
            ByteString name,
            long inode,
            long changedNanos,
            long accessedSeconds,
            int accessedNanos,
            boolean sparse,
            boolean linked,
            long diskBytes) {
        /** @param status null for the entry of another host */
        static Stamp of(TreeEntry entry, @Nullable FileStatus status) {
            ByteString path = status == null ? ByteString.EMPTY : entry.getPath();
            int depth = 0;
            int nameStart = 0;
            for (int i = 0; i < path.size(); i++) {
                if (path.byteAt(i) == '/') {
                    depth++;
                    nameStart = i + 1;
                }
            }
            // NTFS and exFAT allow longer names.
            ByteString name =
                    path.size() - nameStart > StatusProbe.NAME_BYTES_MAX ? ByteString.EMPTY : path.substring(nameStart);
            return new Stamp(
                    depth,
                    name,
                    entry.getInode(),
                    status == null ? 0 : entry.getChangedNanos(),
                    entry.getAccessedSeconds(),
                    entry.getAccessedNanos(),
                    entry.getSparse(),
                    status != null && !status.isDirectory() && status.links() > 1,
                    status == null ? 0 : TreeSize.share(status));
        }

        Stamp unstable() {
            return new Stamp(depth, name, 0, 0, accessedSeconds, accessedNanos, sparse, linked, diskBytes);
        }
    }

    private final RandomAccessFile file;
    private final ByteBuffer unwritten = ByteBuffer.allocate(BUFFER_BYTES);
    private final CRC32C checksum = new CRC32C();
    private long writtenBytes;
    private int count;
    private int stableCount;
    private long diskBytes;

    TreeStamps(Path scratch) throws IOException {
        this(ScratchFiles.create(scratch), StoredManifest.Stamps.getDefaultInstance());
    }

    /** @param stored what the file holds already */
    TreeStamps(RandomAccessFile file, StoredManifest.Stamps stored) {
        this.file = file;
        this.count = stored.getCount();
        this.stableCount = stored.getStableCount();
        this.diskBytes = stored.getDiskBytes();
    }

    /** @param offset of the entry in the manifest */
    void add(Stamp stamp, long offset) throws IOException {
        if (unwritten.remaining() < STAMP_BYTES_MAX) {
            flush();
        }
        unwritten.putLong(offset).putInt(stamp.depth()).put((byte) stamp.name().size());
        stamp.name().copyTo(unwritten);
        unwritten
                .putLong(stamp.inode())
                .putLong(stamp.changedNanos())
                .putLong(stamp.accessedSeconds())
                .putInt(stamp.accessedNanos())
                .put((byte) (stamp.sparse() ? 1 : 0))
                .put((byte) (stamp.linked() ? 1 : 0))
                .putLong(stamp.diskBytes());
        count = Math.incrementExact(count);
        stableCount += stamp.changedNanos() == 0 ? 0 : 1;
        diskBytes += stamp.diskBytes();
    }

    void flush() throws IOException {
        file.write(unwritten.array(), 0, unwritten.position());
        checksum.update(unwritten.array(), 0, unwritten.position());
        writtenBytes += unwritten.position();
        unwritten.clear();
    }

    /** Waits until the stamps so far are on disk. */
    StoredManifest.Stamps sync() throws IOException {
        flush();
        file.getChannel().force(false);
        return StoredManifest.Stamps.newBuilder()
                .setBytes(writtenBytes)
                .setChecksum(checksum.getValue())
                .setCount(count)
                .setStableCount(stableCount)
                .setDiskBytes(diskBytes)
                .build();
    }

    TreeSize size() {
        return new TreeSize(diskBytes, count);
    }

    int count() {
        return count;
    }

    /** Returns whether any entry could be found unchanged. */
    boolean anyStable() {
        return stableCount > 0;
    }

    boolean allStable() {
        return stableCount == count;
    }

    StampReader read() {
        return read(0, 0);
    }

    /** Starts at the stamp with an index, which is at a {@link StampReader#nextPosition position}. */
    StampReader read(int index, long position) {
        return new StampReader(index, position);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /** Reads the stamps in order. */
    final class StampReader {
        private final ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES).flip();
        private long position;
        private int index;
        private long offset;

        private StampReader(int first, long position) {
            this.index = first - 1;
            this.position = position;
        }

        long nextPosition() {
            return position - buffer.remaining();
        }

        /** Returns the next stamp, or null after the last. */
        @Nullable
        Stamp next() throws IOException {
            if (++index >= count) {
                return null;
            }
            if (buffer.remaining() < STAMP_BYTES_MAX) {
                position += Math.max(0, file.getChannel().read(buffer.compact(), position));
                buffer.flip();
            }
            offset = buffer.getLong();
            return new Stamp(
                    buffer.getInt(),
                    ByteString.copyFrom(buffer, Byte.toUnsignedInt(buffer.get())),
                    buffer.getLong(),
                    buffer.getLong(),
                    buffer.getLong(),
                    buffer.getInt(),
                    buffer.get() != 0,
                    buffer.get() != 0,
                    buffer.getLong());
        }

        /** Returns the number of the last stamp read, from 0. */
        int index() {
            return index;
        }

        /** Returns the offset of its entry in the manifest. */
        long offset() {
            return offset;
        }
    }
}
