package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * File metadata from a single {@code statx} call. The JDK takes several times as long for the same values, which
 * matters with many small files.
 *
 * @param mode file type and permission bits
 * @param fileSystem number of the device that contains the file
 * @param device device number, if the file is a device node
 * @param changedNanos time of the last status change (ctime), which cannot be set
 * @param allocatedBytes disk space in use, which is less than the size if the file is sparse
 */
public record FileStatus(
        int mode,
        int links,
        long uid,
        long gid,
        long inode,
        long sizeBytes,
        Instant modified,
        long fileSystem,
        long device,
        long changedNanos,
        Instant accessed,
        long allocatedBytes) {
    /** The bits of a mode that hold the file type. */
    public static final int TYPE_MASK = 0170000;

    public static final int TYPE_DIRECTORY = 0040000;
    public static final int TYPE_REGULAR = 0100000;
    public static final int TYPE_SYMLINK = 0120000;

    private static final int TYPE_SOCKET = 0140000;

    static final int BYTES = 256;
    static final int BASIC_STATS = 0x7ff;
    private static final int BIRTH_TIME = 0x800;
    private static final int AT_FDCWD = -100;
    static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int AT_EMPTY_PATH = 0x1000;
    static final MemorySegment STATX = NativeCall.function("statx");

    /** Returns the status of the file at a path. */
    public static FileStatus of(String path, boolean follow) throws LinuxException {
        FileStatus found = find(AT_FDCWD, path, follow ? 0 : AT_SYMLINK_NOFOLLOW);
        if (found == null) {
            throw new LinuxException("stat " + path, LinuxException.ENOENT);
        }
        return found;
    }

    /** Returns the status of an open file. */
    public static FileStatus of(int descriptor) throws LinuxException {
        FileStatus found = find(descriptor, "", AT_EMPTY_PATH);
        if (found == null) {
            throw new LinuxException("fstat", LinuxException.ENOENT);
        }
        return found;
    }

    /**
     * Returns the status of a directory entry without following a symlink, or null if it does not exist.
     *
     * @param directory descriptor of the directory
     * @param name without a slash; empty for the directory itself
     */
    public static @Nullable FileStatus find(int directory, String name) throws LinuxException {
        return find(directory, name, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH);
    }

    /** Returns when an open file was created, or 0 if its file system does not tell. */
    public static long birthNanos(int descriptor) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment status = call.allocate(BYTES);
            call.check(
                    call.call(STATX, descriptor, call.pointer(""), AT_EMPTY_PATH, BIRTH_TIME, status.address()),
                    "fstat");
            return (number(status, 0) & BIRTH_TIME) == 0
                    ? 0
                    : status.get(ValueLayout.JAVA_LONG, 80) * 1_000_000_000 + number(status, 88);
        }
    }

    public boolean isDirectory() {
        return (mode & TYPE_MASK) == TYPE_DIRECTORY;
    }

    public boolean isRegularFile() {
        return (mode & TYPE_MASK) == TYPE_REGULAR;
    }

    public boolean isSocket() {
        return (mode & TYPE_MASK) == TYPE_SOCKET;
    }

    public boolean isSymlink() {
        return (mode & TYPE_MASK) == TYPE_SYMLINK;
    }

    private static @Nullable FileStatus find(int directory, String path, int flags) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment status = call.allocate(BYTES);
            if (call.call(STATX, directory, call.pointer(path), flags, BASIC_STATS, status.address()) < 0) {
                if (call.error() == LinuxException.ENOENT) {
                    return null;
                }
                throw call.failure("stat " + path);
            }
            return new FileStatus(
                    Short.toUnsignedInt(status.get(ValueLayout.JAVA_SHORT, 28)),
                    number(status, 16),
                    Integer.toUnsignedLong(number(status, 20)),
                    Integer.toUnsignedLong(number(status, 24)),
                    status.get(ValueLayout.JAVA_LONG, 32),
                    status.get(ValueLayout.JAVA_LONG, 40),
                    Instant.ofEpochSecond(status.get(ValueLayout.JAVA_LONG, 112), number(status, 120)),
                    LinuxFiles.device(number(status, 136), number(status, 140)),
                    LinuxFiles.device(number(status, 128), number(status, 132)),
                    status.get(ValueLayout.JAVA_LONG, 96) * 1_000_000_000 + number(status, 104),
                    Instant.ofEpochSecond(status.get(ValueLayout.JAVA_LONG, 64), number(status, 72)),
                    status.get(ValueLayout.JAVA_LONG, 48) * 512);
        }
    }

    private static int number(MemorySegment status, int offset) {
        return status.get(ValueLayout.JAVA_INT, offset);
    }
}
