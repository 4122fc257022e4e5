package io.skep.linux;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An open directory, and the system calls on its entries. No method follows a symlink or enters another mount, so
 * another process that changes the tree cannot redirect them. The exception is {@link #setMode}. A name has no slash.
 */
public final class OpenDirectory implements Closeable {
    private static final int O_RDWR = 2;
    private static final int O_CREAT_EXCL = 0x40 | 0x80;
    private static final int O_NOATIME = 0x40000;
    private static final int O_CLOEXEC = 0x80000;
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int AT_REMOVEDIR = 0x200;

    private static final long RESOLVE_NO_XDEV = 0x01;
    /** That, RESOLVE_NO_SYMLINKS and RESOLVE_BENEATH. */
    private static final long RESOLVE_CONFINED = RESOLVE_NO_XDEV | 0x04 | 0x08;

    private static final long OPENAT2 = 437;
    private static final int OPEN_HOW_BYTES = 24;
    private static final int LISTING_BYTES = 32 << 10;
    private static final int SYMLINK_BYTES_MAX = 4096;
    private static final int XATTR_BYTES_MAX = 64 << 10;

    private static final MemorySegment SYSCALL = NativeCall.function("syscall");
    private static final MemorySegment OPEN = NativeCall.function("open");
    private static final MemorySegment LSEEK = NativeCall.function("lseek");
    private static final MemorySegment GETDENTS = NativeCall.function("getdents64");
    private static final MemorySegment READLINKAT = NativeCall.function("readlinkat");
    private static final MemorySegment MKDIRAT = NativeCall.function("mkdirat");
    private static final MemorySegment SYMLINKAT = NativeCall.function("symlinkat");
    private static final MemorySegment LINKAT = NativeCall.function("linkat");
    private static final MemorySegment RENAMEAT2 = NativeCall.function("renameat2");
    private static final MemorySegment UNLINKAT = NativeCall.function("unlinkat");
    private static final MemorySegment FCHOWNAT = NativeCall.function("fchownat");
    private static final MemorySegment FCHMODAT = NativeCall.function("fchmodat");
    private static final MemorySegment UTIMENSAT = NativeCall.function("utimensat");
    private static final MemorySegment FSYNC = NativeCall.function("fsync");
    private static final MemorySegment LGETXATTR = NativeCall.function("lgetxattr");
    private static final MemorySegment LSETXATTR = NativeCall.function("lsetxattr");
    private static final MemorySegment LREMOVEXATTR = NativeCall.function("lremovexattr");

    private final int descriptor;
    private final String prefix;

    /** The name of a file that may be a mount. */
    private final @Nullable String trusted;

    private OpenDirectory(int descriptor, @Nullable String trusted) {
        this.descriptor = descriptor;
        this.trusted = trusted;
        this.prefix = "/proc/self/fd/" + descriptor + "/";
    }

    int descriptor() {
        return descriptor;
    }

    /** Opens a directory at a trusted path. */
    public static OpenDirectory of(Path path) throws LinuxException {
        return new OpenDirectory(LinuxFiles.open(path, LinuxFiles.O_RDONLY | LinuxFiles.O_DIRECTORY), null);
    }

    /** Opens the directory of a trusted path. That may be a bind-mounted file, as /etc/fstab is on some systems. */
    public static OpenDirectory around(Path path) throws LinuxException {
        return new OpenDirectory(
                LinuxFiles.open(path.resolveSibling("."), LinuxFiles.O_RDONLY | LinuxFiles.O_DIRECTORY),
                String.valueOf(path.getFileName()));
    }

    /**
     * Opens a directory below this one. Listing it does not change its access time.
     *
     * @throws LinuxException ELOOP or ENOTDIR at a symlink, EXDEV at a mount point
     */
    public OpenDirectory openDirectory(String path) throws LinuxException {
        return new OpenDirectory(open(path, LinuxFiles.O_DIRECTORY | O_NOATIME, 0), null);
    }

    /**
     * Opens a regular file, or returns null if the entry is of another type. The type is checked on a descriptor that
     * does not open the file, because opening a device or a FIFO has side effects.
     */
    public @Nullable OpenFile openFile(String name, boolean writable) throws LinuxException {
        int handle = open(name, LinuxFiles.O_PATH | LinuxFiles.O_NOFOLLOW, 0);
        try (NativeCall call = new NativeCall()) {
            FileStatus status = FileStatus.of(handle);
            if (!status.isRegularFile()) {
                return null;
            }
            int flags = (writable ? O_RDWR : LinuxFiles.O_RDONLY) | O_NOATIME | O_CLOEXEC;
            int opened = call.call(OPEN, call.pointer("/proc/self/fd/" + handle), flags);
            return new OpenFile(call.check(opened, "open"), status);
        } finally {
            LinuxFiles.close(handle);
        }
    }

    /** Creates a regular file with mode 0600. */
    public OpenFile createFile(String name) throws LinuxException {
        return new OpenFile(open(name, O_RDWR | O_CREAT_EXCL, 0600), null);
    }

    private int open(String path, int flags, int mode) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment how = call.allocate(OPEN_HOW_BYTES);
            how.set(ValueLayout.JAVA_LONG, 0, flags | O_CLOEXEC);
            how.set(ValueLayout.JAVA_LONG, 8, mode);
            boolean mayBeMount = path.equals(trusted) && (flags & LinuxFiles.O_DIRECTORY) == 0;
            how.set(ValueLayout.JAVA_LONG, 16, mayBeMount ? RESOLVE_CONFINED & ~RESOLVE_NO_XDEV : RESOLVE_CONFINED);
            return call.check(
                    call.call(SYSCALL, OPENAT2, descriptor, call.pointer(path), how.address(), OPEN_HOW_BYTES), "open");
        }
    }

    /** Returns the status of an entry, or null if it does not exist. */
    public @Nullable FileStatus find(String name) throws LinuxException {
        return FileStatus.find(descriptor, name);
    }

    /** Passes the name of each entry to a consumer, in no particular order. */
    public void list(Consumer<String> names) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(LSEEK, descriptor, 0, 0), "rewind directory");
            MemorySegment buffer = call.allocate(LISTING_BYTES);
            int length;
            while ((length = call.call(GETDENTS, descriptor, buffer.address(), LISTING_BYTES)) > 0) {
                byte[] entries = buffer.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE);
                // struct linux_dirent64 has its length at offset 16 and its name at offset 19.
                for (int at = 0; at < length; at += buffer.get(ValueLayout.JAVA_CHAR, at + 16L)) {
                    String name = FileNames.decode(untilNul(entries, at + 19));
                    if (!name.equals(".") && !name.equals("..")) {
                        names.accept(name);
                    }
                }
            }
            call.check(length, "read directory");
        }
    }

    private static byte[] untilNul(byte[] bytes, int start) {
        int end = start;
        while (bytes[end] != 0) {
            end++;
        }
        return Arrays.copyOfRange(bytes, start, end);
    }

    public byte[] readSymlink(String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment target = call.allocate(SYMLINK_BYTES_MAX);
            int length = call.call(READLINKAT, descriptor, call.pointer(name), target.address(), SYMLINK_BYTES_MAX);
            return target.asSlice(0, call.check(length, "readlink")).toArray(ValueLayout.JAVA_BYTE);
        }
    }

    /** Creates a directory with mode 0700. */
    public void createDirectory(String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(MKDIRAT, descriptor, call.pointer(name), 0700), "mkdir");
        }
    }

    /** Creates a device node, a FIFO or a socket. */
    public void createNode(String name, int mode, long device) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(LinuxFiles.mknod(), call.pointer(prefix + name), mode, device), "mknod");
        }
    }

    public void createSymlink(String name, byte[] target) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            long text = call.pointer(FileNames.decode(target));
            call.check(call.call(SYMLINKAT, text, descriptor, call.pointer(name)), "symlink");
        }
    }

    /** Creates a hard link to an entry of another directory. */
    public void createLink(String name, OpenDirectory directory, String existing) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(
                    call.call(LINKAT, directory.descriptor, call.pointer(existing), descriptor, call.pointer(name), 0),
                    "link");
        }
    }

    /** What a rename does with an existing target. The ordinals are the flags of renameat2. */
    public enum Rename {
        REPLACE,
        /** Fails with EEXIST. */
        CREATE,
        EXCHANGE
    }

    /** Moves an entry to a directory of the same file system. */
    @SuppressWarnings("EnumOrdinal")
    public void rename(String name, OpenDirectory directory, String target, Rename mode) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(
                    RENAMEAT2,
                    descriptor,
                    call.pointer(name),
                    directory.descriptor,
                    call.pointer(target),
                    mode.ordinal());
            call.check(result, "rename");
        }
    }

    /** Deletes an entry that is not a directory. */
    public void unlink(String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(UNLINKAT, descriptor, call.pointer(name), 0), "unlink");
        }
    }

    /** Deletes an empty directory. */
    public void removeDirectory(String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(UNLINKAT, descriptor, call.pointer(name), AT_REMOVEDIR), "rmdir");
        }
    }

    /** Deletes an entry and everything below it, if it exists. Only for trees that no other process changes. */
    public void delete(String name) throws IOException {
        AtomicFiles.deleteTree(FileNames.path(prefix + name));
    }

    public void setOwner(String name, long uid, long gid) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(FCHOWNAT, descriptor, call.pointer(name), uid, gid, AT_SYMLINK_NOFOLLOW), "chown");
        }
    }

    /** Sets the permission bits. Follows symlinks, so the caller must ensure that the entry is not one. */
    public void setMode(String name, int mode) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(FCHMODAT, descriptor, call.pointer(name), mode, 0), "chmod");
        }
    }

    public void setTimes(String name, Instant accessed, Instant modified) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment times = call.allocate(4 * Long.BYTES);
            times.setAtIndex(ValueLayout.JAVA_LONG, 0, accessed.getEpochSecond());
            times.setAtIndex(ValueLayout.JAVA_LONG, 1, accessed.getNano());
            times.setAtIndex(ValueLayout.JAVA_LONG, 2, modified.getEpochSecond());
            times.setAtIndex(ValueLayout.JAVA_LONG, 3, modified.getNano());
            call.check(
                    call.call(UTIMENSAT, descriptor, call.pointer(name), times.address(), AT_SYMLINK_NOFOLLOW),
                    "set times");
        }
    }

    /** Returns the names of an entry's extended attributes. */
    public List<String> attributeNames(String name) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            long path = call.pointer(prefix + name);
            int length = call.call(LinuxFiles.LLISTXATTR, path, 0, 0);
            if (length == 0 || (length < 0 && call.error() == LinuxException.EOPNOTSUPP)) {
                return List.of();
            }
            MemorySegment buffer = call.allocate(XATTR_BYTES_MAX);
            length = call.check(
                    call.call(LinuxFiles.LLISTXATTR, path, buffer.address(), XATTR_BYTES_MAX), "list xattrs");
            byte[] list = buffer.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE);
            List<String> names = new ArrayList<>();
            int at = 0;
            while (at < length) {
                byte[] attribute = untilNul(list, at);
                names.add(FileNames.decode(attribute));
                at += attribute.length + 1;
            }
            return names;
        }
    }

    /** Returns the value of an extended attribute, or null if the entry does not have it. */
    public byte @Nullable [] attribute(String name, String attribute) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment value = call.buffer(XATTR_BYTES_MAX);
            int length = call.call(
                    LGETXATTR, call.pointer(prefix + name), call.pointer(attribute), value.address(), XATTR_BYTES_MAX);
            if (length < 0 && call.error() == LinuxException.ENODATA) {
                return null;
            }
            return value.asSlice(0, call.check(length, "read xattr " + attribute))
                    .toArray(ValueLayout.JAVA_BYTE);
        }
    }

    public void setAttribute(String name, String attribute, byte[] value) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(
                    LSETXATTR, call.pointer(prefix + name), call.pointer(attribute), call.pointer(value), value.length);
            call.check(result, "set xattr " + attribute);
        }
    }

    public void removeAttribute(String name, String attribute) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            int result = call.call(LREMOVEXATTR, call.pointer(prefix + name), call.pointer(attribute));
            call.check(result, "remove xattr " + attribute);
        }
    }

    /** Waits until this directory's entries and metadata are on disk. */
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
