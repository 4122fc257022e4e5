package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** System calls for files and mounts. All descriptors are opened with {@code O_CLOEXEC}. */
public final class LinuxFiles {
    /** The extended attribute for file capabilities; the only one that images preserve. */
    public static final String CAPABILITY = "security.capability";

    public static final int O_RDONLY = 0;
    public static final int O_WRONLY = 1;
    public static final int O_NONBLOCK = 0x800;
    public static final int O_PATH = 0x200000;
    public static final int O_NOFOLLOW = System.getProperty("os.arch").equals("aarch64") ? 0x8000 : 0x20000;
    public static final int O_DIRECTORY = System.getProperty("os.arch").equals("aarch64") ? 0x4000 : 0x10000;
    private static final int O_CREAT = 0x40;
    private static final int O_EXCL = 0x80;
    private static final int O_CLOEXEC = 0x80000;

    public static final long MS_RDONLY = 1;
    public static final long MS_REMOUNT = 32;
    public static final long MS_BIND = 4096;
    public static final long MS_REC = 16384;
    public static final long MS_PRIVATE = 1 << 18;
    public static final long MS_SLAVE = 1 << 19;
    public static final int MNT_DETACH = 2;

    /** Resolves absolute paths, symlinks and ".." as if the starting directory were the root. */
    private static final long RESOLVE_IN_ROOT = 0x10;

    private static final long OPENAT2 = 437;
    private static final int OPEN_HOW_BYTES = 24;
    private static final int XATTR_BYTES_MAX = 64 << 10;
    static final int AT_FDCWD = -100;
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;

    private static final int STATFS_BYTES = 120;
    private static final int STATFS_FLAGS_OFFSET = 80;

    /** Mount options with their bits in statfs(2). */
    private static final List<Map.Entry<String, Integer>> RESTRICTIONS = List.of(
            Map.entry("ro", 1),
            Map.entry("nosuid", 2),
            Map.entry("nodev", 4),
            Map.entry("noexec", 8),
            Map.entry("nosymfollow", 0x2000));

    private static final MemorySegment OPEN = NativeCall.function("open");
    private static final MemorySegment CLOSE = NativeCall.function("close");
    private static final MemorySegment SYSCALL = NativeCall.function("syscall");
    private static final MemorySegment MOUNT = NativeCall.function("mount");
    private static final MemorySegment UMOUNT = NativeCall.function("umount2");
    private static final MemorySegment STATFS = NativeCall.function("statfs");
    private static final MemorySegment MKFIFO = NativeCall.function("mkfifo");
    private static final MemorySegment LGETXATTR = NativeCall.function("lgetxattr");
    private static final MemorySegment FGETXATTR = NativeCall.function("fgetxattr");
    static final MemorySegment LLISTXATTR = NativeCall.function("llistxattr");
    private static final MemorySegment LSETXATTR = NativeCall.function("lsetxattr");
    private static final MemorySegment FSETXATTR = NativeCall.function("fsetxattr");
    private static final MemorySegment UTIMENSAT = NativeCall.function("utimensat");
    private static final MemorySegment FUTIMENS = NativeCall.function("futimens");
    private static final MemorySegment LCHOWN = NativeCall.function("lchown");
    private static final MemorySegment FCHOWN = NativeCall.function("fchown");
    private static final MemorySegment FCHMOD = NativeCall.function("fchmod");
    private static final MemorySegment UNLINKAT = NativeCall.function("unlinkat");

    private LinuxFiles() {}

    /** Opens an existing file and returns its descriptor. */
    public static int open(Path path, int flags) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return call.check(call.call(OPEN, call.pointer(path), flags | O_CLOEXEC), "open " + path);
        }
    }

    /**
     * Opens a file with a directory as the root of path resolution, so that no symlink can escape it.
     *
     * @param directory descriptor of the directory
     * @return a descriptor
     */
    public static int openUnder(int directory, String path, int flags) throws LinuxException {
        return openUnder(directory, path, flags, 0);
    }

    static int create(Path path) throws LinuxException {
        return create(path, O_WRONLY | O_CREAT | O_EXCL);
    }

    static int create(Path path, int flags) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int descriptor = call.call(OPEN, call.pointer(path), flags | O_CLOEXEC, 0600);
            return call.check(descriptor, "create " + path);
        }
    }

    /** Creates a new file with mode 0600 and returns its descriptor for writing. */
    public static int createUnder(int directory, String name) throws LinuxException {
        return openUnder(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0600);
    }

    private static int openUnder(int directory, String path, int flags, int mode) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment how = call.allocate(OPEN_HOW_BYTES);
            how.set(ValueLayout.JAVA_LONG, 0, flags | O_CLOEXEC);
            how.set(ValueLayout.JAVA_LONG, 8, mode);
            how.set(ValueLayout.JAVA_LONG, 16, RESOLVE_IN_ROOT);
            int result = call.call(SYSCALL, OPENAT2, directory, call.pointer(path), how.address(), OPEN_HOW_BYTES);
            return call.check(result, "open " + path);
        }
    }

    /** Deletes a directory entry unless it is itself a directory; returns whether it did. */
    public static boolean deleteUnder(int directory, String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            if (call.call(UNLINKAT, directory, call.pointer(name), 0) < 0) {
                if (call.error() == LinuxException.EISDIR) {
                    return false;
                }
                throw call.failure("delete " + name);
            }
            return true;
        }
    }

    public static void close(int descriptor) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(CLOSE, descriptor), "close");
        }
    }

    /**
     * Calls mount(2).
     *
     * @param type the file system type, or empty
     * @param data the file system options, or empty
     */
    public static void mount(String source, Path target, String type, long flags, String data) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(
                    MOUNT,
                    call.pointer(source),
                    call.pointer(target),
                    type.isEmpty() ? 0 : call.pointer(type),
                    flags,
                    data.isEmpty() ? 0 : call.pointer(data));
            call.check(result, "mount " + source + " on " + target);
        }
    }

    /** Returns those of the options ro, nosuid, nodev, noexec and nosymfollow that apply to a path. */
    public static List<String> mountRestrictions(Path path) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment status = call.allocate(STATFS_BYTES);
            call.check(call.call(STATFS, call.pointer(path), status.address()), "statfs " + path);
            long flags = status.get(ValueLayout.JAVA_LONG, STATFS_FLAGS_OFFSET);
            return RESTRICTIONS.stream()
                    .filter(each -> (flags & each.getValue()) != 0)
                    .map(Map.Entry::getKey)
                    .toList();
        }
    }

    /** Unmounts a path, if anything is mounted there. */
    public static void unmount(Path target, int flags) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(UMOUNT, call.pointer(target), flags);
            if (result < 0 && call.error() != LinuxException.EINVAL && call.error() != LinuxException.ENOENT) {
                throw call.failure("unmount " + target);
            }
        }
    }

    /** Creates a FIFO with mode 0600, unless it exists. */
    public static void makeFifo(Path path) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            if (call.call(MKFIFO, call.pointer(path), 0600) < 0 && call.error() != LinuxException.EEXIST) {
                throw call.failure("mkfifo " + path);
            }
        }
    }

    /**
     * Creates a device node or a FIFO.
     *
     * @param mode file type and permission bits
     */
    public static void makeNode(Path path, int mode, long major, long minor) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(mknod(), call.pointer(path), mode, device(major, minor)), "mknod " + path);
        }
    }

    /** Not a constant, because glibc before 2.33 lacks the symbol, and clients load this class too. */
    static MemorySegment mknod() {
        return NativeCall.function("mknod");
    }

    /** Combines major and minor device numbers, like makedev(3). */
    static long device(long major, long minor) {
        return (minor & 0xff) | ((major & 0xfff) << 8) | ((minor & ~0xffL) << 12) | ((major & ~0xfffL) << 32);
    }

    /** Returns an extended attribute, or an empty array if it is not set. Does not follow symlinks. */
    public static byte[] extendedAttribute(Path path, String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return attribute(call, LGETXATTR, call.pointer(path), name);
        }
    }

    /** Returns whether a file has any extended attribute; links are not followed. */
    public static boolean hasExtendedAttributes(Path path) {
        try (NativeCall call = new NativeCall()) {
            return call.call(LLISTXATTR, call.pointer(path), 0, 0) > 0;
        }
    }

    /** Returns an extended attribute of an open file, or an empty array if it is not set. */
    public static byte[] extendedAttribute(int descriptor, String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return attribute(call, FGETXATTR, descriptor, name);
        }
    }

    private static byte[] attribute(NativeCall call, MemorySegment function, long file, String name)
            throws LinuxException {
        long named = call.pointer(name);
        // Most files lack the attribute, so check for it before allocating a buffer.
        int length = call.call(function, file, named, 0, 0);
        if (length >= 0) {
            MemorySegment value = call.allocate(XATTR_BYTES_MAX);
            length = call.call(function, file, named, value.address(), XATTR_BYTES_MAX);
            if (length >= 0) {
                return value.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE);
            }
        }
        if (call.error() == LinuxException.ENODATA || call.error() == LinuxException.EOPNOTSUPP) {
            return new byte[0];
        }
        throw call.failure("read attribute " + name);
    }

    public static void setExtendedAttribute(Path path, String name, byte[] value) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result =
                    call.call(LSETXATTR, call.pointer(path), call.pointer(name), call.pointer(value), value.length, 0);
            call.check(result, "set attribute " + name + " of " + path);
        }
    }

    /** Sets the modification time, without following symlinks or opening the file. */
    public static void setModified(Path path, Instant time) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(UTIMENSAT, AT_FDCWD, call.pointer(path), times(call, time), AT_SYMLINK_NOFOLLOW);
            call.check(result, "set modification time of " + path);
        }
    }

    private static long times(NativeCall call, Instant time) {
        MemorySegment times = call.allocate(4 * Long.BYTES);
        for (int i = 0; i < 4; i += 2) {
            times.setAtIndex(ValueLayout.JAVA_LONG, i, time.getEpochSecond());
            times.setAtIndex(ValueLayout.JAVA_LONG, i + 1L, time.getNano());
        }
        return times.address();
    }

    /** Sets the owner and group, without following symlinks. */
    public static void setOwner(Path path, long uid, long gid) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(LCHOWN, call.pointer(path), uid, gid), "chown " + path);
        }
    }

    /**
     * Sets the owner, mode, extended attributes and modification time of a newly written file.
     *
     * @param mode permission bits
     * @param attributes extended attributes, by name
     */
    public static void setMetadata(
            int descriptor, long uid, long gid, int mode, Map<String, byte[]> attributes, Instant modified)
            throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            // Set the owner first, because chown clears the setuid bit and file capabilities.
            call.check(call.call(FCHOWN, descriptor, uid, gid), "fchown");
            call.check(call.call(FCHMOD, descriptor, mode), "fchmod");
            for (Map.Entry<String, byte[]> each : attributes.entrySet()) {
                byte[] value = each.getValue();
                int result = call.call(
                        FSETXATTR, descriptor, call.pointer(each.getKey()), call.pointer(value), value.length, 0);
                call.check(result, "set attribute " + each.getKey());
            }
            call.check(call.call(FUTIMENS, descriptor, times(call, modified)), "set modification time");
        }
    }
}
