package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.linux.FileStatus;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the first path of each inode that has several. It is a chained hash table in a sparse temporary file,
 * because in some trees, such as package stores, every file has hard links.
 */
final class HardLinks implements Closeable {
    private static final int BUCKETS = 1 << 20;

    /** The header of a chain entry: next offset, device, inode and path length. */
    private static final int HEADER_BYTES = 3 * Long.BYTES + Integer.BYTES;

    private final Path scratch;
    private @Nullable RandomAccessFile table;
    private long end = (long) BUCKETS * Long.BYTES;

    HardLinks(Path scratch) {
        this.scratch = scratch;
    }

    /** Returns the path under which an inode was added, or null. */
    @Nullable
    ByteString find(FileStatus file) throws IOException {
        return find(file.fileSystem(), file.inode());
    }

    @Nullable
    ByteString find(long fileSystem, long inode) throws IOException {
        long next = read(bucket(inode), Long.BYTES).getLong();
        while (next != 0) {
            long at = next;
            ByteBuffer header = read(at, HEADER_BYTES);
            next = header.getLong();
            if (header.getLong() == fileSystem && header.getLong() == inode) {
                return ByteString.copyFrom(read(at + HEADER_BYTES, header.getInt()));
            }
        }
        return null;
    }

    void add(FileStatus file, ByteString path) throws IOException {
        add(file.fileSystem(), file.inode(), path);
    }

    void add(long fileSystem, long inode, ByteString path) throws IOException {
        ByteBuffer link = ByteBuffer.allocate(HEADER_BYTES + path.size())
                .putLong(read(bucket(inode), Long.BYTES).getLong())
                .putLong(fileSystem)
                .putLong(inode)
                .putInt(path.size());
        path.copyTo(link);
        write(end, link.array());
        write(bucket(inode), ByteBuffer.allocate(Long.BYTES).putLong(end).array());
        end += link.capacity();
    }

    private static long bucket(long inode) {
        return Long.remainderUnsigned(inode, BUCKETS - 3) * Long.BYTES;
    }

    private ByteBuffer read(long offset, int length) throws IOException {
        byte[] bytes = new byte[length];
        at(offset).readFully(bytes);
        return ByteBuffer.wrap(bytes);
    }

    private void write(long offset, byte[] bytes) throws IOException {
        at(offset).write(bytes);
    }

    private RandomAccessFile at(long offset) throws IOException {
        if (table == null) {
            table = ScratchFiles.create(scratch);
            table.setLength(end);
        }
        table.seek(offset);
        return table;
    }

    @Override
    public void close() throws IOException {
        if (table != null) {
            table.close();
        }
    }
}
