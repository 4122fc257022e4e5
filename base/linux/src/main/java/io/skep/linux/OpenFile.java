package io.skep.linux;

import java.io.Closeable;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/** An open regular file, with the system calls for sparse files and writeback that the JDK lacks. */
public final class OpenFile implements Closeable {
    private static final int SEEK_DATA = 3;
    private static final int SEEK_HOLE = 4;
    private static final int FICLONE = 0x40049409;

    /** FALLOC_FL_KEEP_SIZE and FALLOC_FL_PUNCH_HOLE. */
    private static final int PUNCH_HOLE = 1 | 2;

    private static final int SYNC_FILE_RANGE_WRITE = 2;
    private static final int SYNC_FILE_RANGE_WRITE_AND_WAIT = 7;

    private static final MemorySegment PREAD = NativeCall.function("pread");
    private static final MemorySegment PWRITE = NativeCall.function("pwrite");
    private static final MemorySegment LSEEK = NativeCall.function("lseek");
    private static final MemorySegment FTRUNCATE = NativeCall.function("ftruncate");
    private static final MemorySegment FALLOCATE = NativeCall.function("fallocate");
    static final MemorySegment SYNC_FILE_RANGE = NativeCall.function("sync_file_range");
    private static final MemorySegment IOCTL = NativeCall.function("ioctl");
    private static final MemorySegment FSYNC = NativeCall.function("fsync");

    private final int descriptor;
    private @Nullable FileStatus status;

    OpenFile(int descriptor, @Nullable FileStatus status) {
        this.descriptor = descriptor;
        this.status = status;
    }

    /** Returns the cached status, read when the file was opened or, for a new file, at the first call. */
    public FileStatus status() throws LinuxException {
        if (status == null) {
            status = FileStatus.of(descriptor);
        }
        return status;
    }

    /** Fills native memory from an offset; returns the number of bytes read, which is less at the end of the file. */
    public int read(long offset, MemorySegment into) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int done = 0;
            while (done < into.byteSize()) {
                int read = call.call(PREAD, descriptor, into.address() + done, into.byteSize() - done, offset + done);
                if (call.check(read, "read") == 0) {
                    break;
                }
                done += read;
            }
            return done;
        }
    }

    /** Writes native memory at an offset. */
    public void write(long offset, MemorySegment from) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            long done = 0;
            while (done < from.byteSize()) {
                done += call.check(
                        call.call(PWRITE, descriptor, from.address() + done, from.byteSize() - done, offset + done),
                        "write");
            }
        }
    }

    /** Returns the first offset from the given one that is not in a hole, or -1 if there is none. */
    public long nextData(long offset) throws LinuxException {
        return seek(offset, SEEK_DATA);
    }

    /** Returns where the data at an offset ends, or -1 if the offset is beyond the file. */
    public long nextHole(long offset) throws LinuxException {
        return seek(offset, SEEK_HOLE);
    }

    private long seek(long offset, int whence) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            long found = call.callLong(LSEEK, descriptor, offset, whence);
            if (found < 0 && call.error() != LinuxException.ENXIO) {
                throw call.failure("seek");
            }
            return found;
        }
    }

    /** Makes this file share the blocks of another (a reflink); returns false if the file system cannot. */
    public boolean cloneFrom(OpenFile source) {
        try (NativeCall call = new NativeCall()) {
            return call.call(IOCTL, descriptor, FICLONE, source.descriptor) == 0;
        }
    }

    public void truncate(long sizeBytes) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(FTRUNCATE, descriptor, sizeBytes), "truncate");
        }
    }

    /** Frees a range, which then reads as zeros; returns false if the file system cannot. */
    public boolean punchHole(long offset, long bytes) throws LinuxException {
        return fallocate(PUNCH_HOLE, offset, bytes);
    }

    /** Allocates disk space for the holes in a range; returns false if the file system cannot. */
    public boolean allocate(long offset, long bytes) throws LinuxException {
        return fallocate(0, offset, bytes);
    }

    private boolean fallocate(int mode, long offset, long bytes) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(FALLOCATE, descriptor, mode, offset, bytes);
            if (result < 0 && call.error() != LinuxException.EOPNOTSUPP) {
                throw call.failure("fallocate");
            }
            return result == 0;
        }
    }

    /** Writes the dirty pages to the disk, without metadata or a cache flush, and optionally waits for them. */
    public void writeBack(boolean wait) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int flags = wait ? SYNC_FILE_RANGE_WRITE_AND_WAIT : SYNC_FILE_RANGE_WRITE;
            call.check(call.call(SYNC_FILE_RANGE, descriptor, 0, 0, flags), "sync_file_range");
        }
    }

    /** Waits until the content and the metadata are on disk. */
    public void sync() throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(FSYNC, descriptor), "fsync");
        }
    }

    @Override
    public void close() throws LinuxException {
        LinuxFiles.close(descriptor);
    }
}
