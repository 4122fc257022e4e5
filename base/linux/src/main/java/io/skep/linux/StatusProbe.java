package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads the inode number and the times of many directory entries. It reuses its memory, and so is several times as fast
 * as {@link OpenDirectory#find}. For use by one thread.
 */
public final class StatusProbe implements AutoCloseable {
    public static final int NAME_BYTES_MAX = 255;

    private final NativeCall call = new NativeCall();
    private final MemorySegment memory = call.allocate(FileStatus.BYTES + NAME_BYTES_MAX + 1);
    private final ByteBuffer buffer = memory.asByteBuffer().order(ByteOrder.nativeOrder());

    /** Reads the status of an entry without following a symlink; returns false if that fails. */
    public boolean read(OpenDirectory directory, byte[] name) {
        buffer.put(FileStatus.BYTES, name).put(FileStatus.BYTES + name.length, (byte) 0);
        long status = memory.address();
        return call.call(
                        FileStatus.STATX,
                        directory.descriptor(),
                        status + FileStatus.BYTES,
                        FileStatus.AT_SYMLINK_NOFOLLOW,
                        FileStatus.BASIC_STATS,
                        status)
                == 0;
    }

    public long inode() {
        return buffer.getLong(32);
    }

    public long accessedSeconds() {
        return buffer.getLong(64);
    }

    public int accessedNanos() {
        return buffer.getInt(72);
    }

    public long changedNanos() {
        return buffer.getLong(96) * 1_000_000_000 + buffer.getInt(104);
    }

    @Override
    public void close() {
        call.close();
    }
}
