package io.skep.engine.file;

import io.skep.common.EngineException;
import io.skep.engine.file.ConfinedRoot.Entry;
import io.skep.image.Compression;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxPipes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.tar.TarUtils;
import org.jspecify.annotations.Nullable;

/**
 * Creates and extracts tar archives of file trees under a {@link ConfinedRoot}, preserving owners, permissions, times,
 * links, devices and file capabilities.
 *
 * <p>A hostile container may change the tree concurrently. So each directory is held open while it is read, its entries
 * are opened relative to it without following links, and a file is opened non-blocking and checked again before it is
 * read. A file that shrinks while being read is padded with zeros, because its size is already in the archive.
 */
public final class TreeArchive {
    /** The alignment of headers and file contents in a tar archive. */
    public static final int BLOCK_BYTES = 512;

    private static final int CHUNK_BYTES = 64 << 10;
    private static final int DEPTH_MAX = 1024;
    private static final String CAPABILITY = LinuxFiles.CAPABILITY;
    static final String CAPABILITY_HEADER = "SCHILY.xattr." + CAPABILITY;

    private static final String WHITEOUT = ".wh.";
    private static final byte[] YES = {'y'};
    private static final byte[] NOTHING = {};

    private static final int KIND_MASK = 0170000;
    private static final int SOCKET = 0140000;
    private static final int LINK = 0120000;
    private static final int FILE = 0100000;
    private static final int BLOCK_DEVICE = 0060000;
    private static final int DIRECTORY = 0040000;
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int FIFO = 0010000;

    private TreeArchive() {}

    /**
     * File metadata, as from lstat(2).
     *
     * @param mode file type and permission bits
     * @param device the device number of a device node
     * @param changedNanos the ctime, which users cannot set
     */
    public record Status(
            int mode,
            long uid,
            long gid,
            long sizeBytes,
            FileTime modified,
            long inode,
            long fileSystem,
            int links,
            long device,
            long changedNanos) {
        public static Status of(Path path, LinkOption... options) throws IOException {
            try {
                return of(FileStatus.of(FileNames.decode(path), options.length == 0));
            } catch (LinuxException e) {
                throw translate(e, path);
            }
        }

        /** Returns the status of a path, or null if it does not exist, which is cheaper than an exception. */
        public static @Nullable Status find(Path path) throws IOException {
            // The directory descriptor is ignored for an absolute path.
            FileStatus found = FileStatus.find(-1, FileNames.decode(path.toAbsolutePath()));
            return found == null ? null : of(found);
        }

        static Status of(FileStatus found) {
            return new Status(
                    found.mode(),
                    found.uid(),
                    found.gid(),
                    found.sizeBytes(),
                    FileTime.from(found.modified()),
                    found.inode(),
                    found.fileSystem(),
                    found.links(),
                    found.device(),
                    found.changedNanos());
        }

        private static IOException translate(LinuxException e, Path path) {
            return switch (e.errno()) {
                case LinuxException.ENOENT -> new NoSuchFileException(path.toString());
                case LinuxException.ENOTDIR -> new NotDirectoryException(path.toString());
                default -> new FileSystemException(path.toString(), null, e.getMessage());
            };
        }

        public int kind() {
            return mode & KIND_MASK;
        }

        public boolean isDirectory() {
            return kind() == DIRECTORY;
        }

        public boolean isFile() {
            return kind() == FILE;
        }

        public boolean isLink() {
            return kind() == LINK;
        }

        /** Whether this is overlayfs's marker for a deleted file. */
        boolean isWhiteout() {
            return kind() == CHARACTER_DEVICE && device == 0;
        }

        public long major() {
            return ((device >>> 8) & 0xfff) | ((device >>> 32) & ~0xfffL);
        }

        public long minor() {
            return (device & 0xff) | ((device >>> 12) & ~0xffL);
        }
    }

    // ---- archiving

    /** Whether an overlay directory hides its contents in lower layers. */
    static boolean isOpaque(Path directory) throws IOException {
        return Arrays.equals(YES, LinuxFiles.extendedAttribute(directory, "trusted.overlay.opaque"));
    }

    private record Inode(long fileSystem, long number) {}

    /** Archives a directory entry recursively. */
    private static final class Writer {
        private final TarOutput tar;
        private final boolean isLayer;
        private final Map<Inode, String> linked = new HashMap<>();

        private final LongPredicate enters;
        private final MemorySegment chunk;
        private final byte[] bytes = new byte[CHUNK_BYTES];

        /** @param chunk the read buffer */
        Writer(TarOutput tar, boolean isLayer, LongPredicate enters, MemorySegment chunk) {
            this.tar = tar;
            this.isLayer = isLayer;
            this.enters = enters;
            this.chunk = chunk;
        }

        void write(int directory, String name, String entryName, int depth) throws IOException {
            FileStatus found = FileStatus.find(directory, name);
            if (found == null) {
                // Deleted since its directory was listed.
                return;
            }
            Status status = Status.of(found);
            switch (status.kind()) {
                case DIRECTORY -> directory(status, directory, name, entryName, depth);
                case FILE -> file(status, directory, name, entryName);
                case LINK -> {
                    String target = FileNames.decode(Files.readSymbolicLink(new Entry(directory, name).path()));
                    put(status, entryName, TarConstants.LF_SYMLINK, target);
                }
                case BLOCK_DEVICE -> put(status, entryName, TarConstants.LF_BLK, "");
                case CHARACTER_DEVICE -> {
                    if (isLayer && status.isWhiteout()) {
                        String parent = entryName.substring(0, entryName.length() - name.length());
                        put(status, parent + WHITEOUT + name, TarConstants.LF_NORMAL, "");
                    } else {
                        put(status, entryName, TarConstants.LF_CHR, "");
                    }
                }
                case FIFO -> put(status, entryName, TarConstants.LF_FIFO, "");
                // tar has no entry type for sockets, which are useless without their listener.
                case SOCKET -> {}
                default -> throw new IOException(entryName + ": unknown file type");
            }
        }

        private void put(Status status, String name, byte kind, String target) throws IOException {
            tar.begin(status, name, kind, target, NOTHING);
        }

        private void directory(Status status, int directory, String name, String entryName, int depth)
                throws IOException {
            if (depth > DEPTH_MAX) {
                throw new IOException(entryName + ": nested more than " + DEPTH_MAX + " directories deep");
            }
            if (!entryName.isEmpty()) {
                put(status, entryName + "/", TarConstants.LF_DIR, "");
                if (isLayer && isOpaque(new Entry(directory, name).path())) {
                    put(status, entryName + "/" + WHITEOUT + WHITEOUT + ".opq", TarConstants.LF_NORMAL, "");
                }
            }
            if (!enters.test(status.fileSystem())) {
                return;
            }
            int fd;
            try {
                fd = LinuxFiles.openUnder(
                        directory,
                        name.isEmpty() ? "." : name,
                        LinuxFiles.O_PATH | LinuxFiles.O_DIRECTORY | LinuxFiles.O_NOFOLLOW);
            } catch (LinuxException e) {
                if (e.errno() == LinuxException.ENOENT || e.errno() == LinuxException.ENOTDIR) {
                    // Deleted or replaced since its status was read.
                    return;
                }
                throw ConfinedRoot.translate(e, entryName);
            }
            try (DirectoryStream<Path> each =
                    Files.newDirectoryStream(ConfinedRoot.path(fd).resolve("."))) {
                List<String> names = new ArrayList<>();
                each.forEach(path -> names.add(FileNames.decode(path.getFileName())));
                names.sort(null);
                for (String child : names) {
                    write(fd, child, entryName.isEmpty() ? child : entryName + "/" + child, depth + 1);
                }
            } finally {
                LinuxFiles.close(fd);
            }
        }

        private void file(Status before, int directory, String name, String entryName) throws IOException {
            Inode inode = new Inode(before.fileSystem(), before.inode());
            String known = before.links() > 1 ? linked.putIfAbsent(inode, entryName) : null;
            if (known != null) {
                put(before, entryName, TarConstants.LF_LINK, known);
                return;
            }
            int fd;
            try {
                fd = LinuxFiles.openUnder(
                        directory, name, LinuxFiles.O_RDONLY | LinuxFiles.O_NONBLOCK | LinuxFiles.O_NOFOLLOW);
            } catch (LinuxException e) {
                throw ConfinedRoot.translate(e, entryName);
            }
            try {
                // No process can change a layer concurrently.
                Status status = isLayer ? before : Status.of(FileStatus.of(fd));
                if (!status.isFile()) {
                    return;
                }
                byte[] capability = LinuxFiles.extendedAttribute(fd, CAPABILITY);
                tar.begin(status, entryName, TarConstants.LF_NORMAL, "", capability);
                long left = status.sizeBytes();
                while (left > 0) {
                    int length = LinuxPipes.read(fd, chunk.asSlice(0, Math.min(left, CHUNK_BYTES)));
                    if (length <= 0) {
                        Arrays.fill(bytes, (byte) 0);
                        length = (int) Math.min(left, CHUNK_BYTES);
                    } else {
                        MemorySegment.copy(chunk, ValueLayout.JAVA_BYTE, 0, bytes, 0, length);
                    }
                    tar.write(bytes, length);
                    left -= length;
                }

            } finally {
                LinuxFiles.close(fd);
            }
        }
    }

    /**
     * Archives an entry recursively.
     *
     * @param name name of the top entry; empty to archive only the directory's contents
     * @param enters decides by device number whether to descend into a file system
     */
    public static void write(Entry place, String name, LongPredicate enters, OutputStream out) throws IOException {
        write(place, name, enters, false, out);
    }

    /** Archives an overlay's upper directory as an image layer, with whiteouts and with times in whole seconds. */
    static void writeLayer(Path upper, OutputStream out) throws IOException {
        try (ConfinedRoot root = ConfinedRoot.of(upper);
                Entry place = root.entry("", true)) {
            write(place, "", fileSystem -> true, true, out);
        }
    }

    private static void write(Entry place, String name, LongPredicate enters, boolean isLayer, OutputStream out)
            throws IOException {
        TarOutput tar = new TarOutput(out, !isLayer);
        try (Arena arena = Arena.ofConfined()) {
            new Writer(tar, isLayer, enters, arena.allocate(CHUNK_BYTES))
                    .write(place.directoryFd(), place.name(), name, 0);
        }
        tar.finish();
    }

    // ---- extraction

    /** Whether a file's first block is a tar header with a valid checksum. */
    public static boolean isArchive(byte[] block) {
        try {
            return block.length == BLOCK_BYTES && TarUtils.verifyCheckSum(block) && block[0] != 0;
        } catch (IllegalArgumentException _) {
            // The checksum field is not a number.
            return false;
        }
    }

    /**
     * Extracts an archive.
     *
     * @param root confines all names and links
     * @param directory the destination, relative to the root
     * @param noOverwriteDirNonDir whether to reject replacing a directory with a non-directory, or vice versa
     */
    public static void extract(ConfinedRoot root, String directory, InputStream in, boolean noOverwriteDirNonDir)
            throws IOException {
        extract(root, directory, in, noOverwriteDirNonDir, null);
    }

    /**
     * Extracts an archive into a directory.
     *
     * @param owner owner of all extracted files; null to use the owners in the archive
     */
    public static void extract(
            ConfinedRoot root,
            String directory,
            InputStream in,
            boolean noOverwriteDirNonDir,
            @Nullable ContainerUser owner)
            throws IOException {
        TarArchiveInputStream tar = entries(in);
        Map<String, FileTime> directoryTimes = new HashMap<>();
        try (ParentDirectoryCache last = new ParentDirectoryCache(root, directory)) {
            TarArchiveEntry entry;
            while ((entry = next(tar)) != null) {
                if (owner != null) {
                    entry.setUserId(owner.uid());
                    entry.setGroupId(owner.gid());
                }
                String given = name(entry.getName());
                String name = ConfinedRoot.clean(given);
                if (given.contains("..") && List.of(given.split("/", -1)).contains("..")) {
                    throw EngineException.invalid("invalid tar archive: entry name contains \"..\": " + given);
                }
                extract(root, directory, last.place(name), entry, tar, noOverwriteDirNonDir);
                if (entry.isDirectory()) {
                    directoryTimes.put(ConfinedRoot.clean(directory + "/" + name), entry.getLastModifiedTime());
                }
            }
        }
        for (Map.Entry<String, FileTime> each : directoryTimes.entrySet()) {
            try (Entry place = root.entry(each.getKey(), false)) {
                LinuxFiles.setModified(place.path(), each.getValue().toInstant());
            }
        }
    }

    static TarArchiveInputStream entries(InputStream in) throws IOException {
        return new TarArchiveInputStream(new PaxInput(Compression.decompress(in)), StandardCharsets.ISO_8859_1.name());
    }

    static @Nullable TarArchiveEntry next(TarArchiveInputStream tar) throws IOException {
        try {
            return tar.getNextEntry();
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid tar archive: " + e.getMessage(), e);
        }
    }

    /** Decodes a name whose raw bytes were read as Latin-1. */
    static String name(String read) {
        return FileNames.decode(read.getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Creates an empty directory or file, and its parent directories. */
    static void createMountPoint(ConfinedRoot root, String path, boolean directory) throws IOException {
        createParents(root, "", directory ? path + "/." : path);
        if (!directory) {
            try (Entry place = root.entry(path, false)) {
                Files.createFile(place.path());
            }
        }
    }

    /**
     * Keeps the parent directory of the last extracted entry open, because the entries of a directory are consecutive.
     * Wherever a container moves it meanwhile, it stays inside the container.
     */
    private static final class ParentDirectoryCache implements AutoCloseable {
        private final ConfinedRoot root;
        private final String top;
        private @Nullable Entry last;
        private String parent = "";

        ParentDirectoryCache(ConfinedRoot root, String top) {
            this.root = root;
            this.top = top;
        }

        /** Resolves a name. The entry is valid until the next call. */
        Entry place(String name) throws IOException {
            String whole = ConfinedRoot.clean(top.isEmpty() ? name : top + "/" + name);
            int slash = whole.lastIndexOf('/');
            String wanted = whole.substring(0, Math.max(0, slash));
            if (last != null && parent.equals(wanted)) {
                return new Entry(last.directoryFd(), whole.substring(slash + 1));
            }
            close();
            parent = wanted;
            Entry found = resolveEntry(root, top, name);
            last = found;
            return found;
        }

        @Override
        public void close() throws IOException {
            Entry open = last;
            last = null;
            if (open != null) {
                open.close();
            }
        }
    }

    /** Resolves an entry, creating missing parent directories. */
    private static Entry resolveEntry(ConfinedRoot root, String directory, String name) throws IOException {
        String whole = ConfinedRoot.clean(directory + "/" + name);
        try {
            return root.entry(whole, false);
        } catch (NoSuchFileException e) {
            createParents(root, directory, name);
            return root.entry(whole, false);
        }
    }

    /** Creates the parent directories that have no entry in the archive. */
    private static void createParents(ConfinedRoot root, String directory, String name) throws IOException {
        int slash = name.lastIndexOf('/');
        if (slash < 0) {
            return;
        }
        String parent = name.substring(0, slash);
        try {
            LinuxFiles.close(root.open(ConfinedRoot.clean(directory + "/" + parent), LinuxFiles.O_PATH));
        } catch (NoSuchFileException e) {
            createParents(root, directory, parent);
            try (Entry place = root.entry(ConfinedRoot.clean(directory + "/" + parent), false)) {
                Files.createDirectory(place.path());
                Files.setAttribute(place.path(), "unix:mode", 0755, LinkOption.NOFOLLOW_LINKS);
            } catch (FileAlreadyExistsException exists) {
                throw EngineException.invalid(
                        "failed to create directory " + parent + ": a dangling symbolic link exists at that path");
            }
        }
    }

    private static void extract(
            ConfinedRoot root,
            String directory,
            Entry place,
            TarArchiveEntry entry,
            TarArchiveInputStream tar,
            boolean noOverwriteDirNonDir)
            throws IOException {
        if (place.name().isEmpty()) {
            // The destination directory itself is left unchanged.
            return;
        }
        int mode = entry.getMode() & 07777;
        if (isContent(entry)) {
            writeFile(place, entry, mode, tar, noOverwriteDirNonDir);
            return;
        }
        removeExisting(place, entry, noOverwriteDirNonDir);
        Path path = place.path();
        if (entry.isDirectory()) {
            try {
                Files.createDirectory(path);
            } catch (FileAlreadyExistsException e) {
                // The existing directory gets the owner and mode from the archive.
            }
        } else if (entry.isSymbolicLink()) {
            Files.createSymbolicLink(path, FileNames.path(name(entry.getLinkName())));
        } else if (entry.isLink()) {
            try (Entry target = root.entry(ConfinedRoot.clean(directory + "/" + name(entry.getLinkName())), false)) {
                Files.createLink(path, target.path());
            }
            return;
        } else if (entry.isCharacterDevice() || entry.isBlockDevice()) {
            LinuxFiles.makeNode(
                    path,
                    (entry.isBlockDevice() ? BLOCK_DEVICE : CHARACTER_DEVICE) | mode,
                    entry.getDevMajor(),
                    entry.getDevMinor());
        } else if (entry.isFIFO()) {
            LinuxFiles.makeNode(path, FIFO | mode, 0, 0);
        } else {
            throw EngineException.invalid(
                    "failed to extract " + entry.getName() + ": unsupported tar entry type " + entry.getLinkFlag());
        }
        applyMetadata(place, entry, mode);
    }

    private static boolean isContent(TarArchiveEntry entry) {
        boolean other = entry.isDirectory()
                || entry.isSymbolicLink()
                || entry.isLink()
                || entry.isCharacterDevice()
                || entry.isBlockDevice()
                || entry.isFIFO();
        return !other && entry.isFile();
    }

    /** Deletes the file that an entry replaces, unless both are directories. */
    private static void removeExisting(Entry place, TarArchiveEntry entry, boolean noOverwriteDirNonDir)
            throws IOException {
        FileStatus there = place.find();
        if (there != null) {
            boolean isDirectory = Status.of(there).isDirectory();
            if (noOverwriteDirNonDir && isDirectory && !entry.isDirectory()) {
                throw EngineException.invalid("cannot overwrite directory \"" + place.name()
                        + "\" with non-directory \"" + entry.getName() + "\"");
            }
            if (noOverwriteDirNonDir && !isDirectory && entry.isDirectory()) {
                throw EngineException.invalid("cannot overwrite non-directory \"" + place.name()
                        + "\" with directory \"" + entry.getName() + "\"");
            }
            if (!(isDirectory && entry.isDirectory())) {
                delete(place);
            }
        }
    }

    private static void writeFile(
            Entry place, TarArchiveEntry entry, int mode, TarArchiveInputStream content, boolean noOverwriteDirNonDir)
            throws IOException {
        int fd = create(place, entry, noOverwriteDirNonDir);
        try (Arena arena = Arena.ofConfined()) {
            byte[] bytes = new byte[Math.clamp(entry.getSize(), 1, CHUNK_BYTES)];
            MemorySegment chunk = arena.allocate(bytes.length);
            for (int length = content.read(bytes); length >= 0; length = content.read(bytes)) {
                MemorySegment.copy(bytes, 0, chunk, ValueLayout.JAVA_BYTE, 0, length);
                for (int written = 0; written < length; ) {
                    written += LinuxPipes.write(fd, chunk.asSlice(written, length - written));
                }
            }
            String capability = entry.getExtraPaxHeader(CAPABILITY_HEADER);
            LinuxFiles.setMetadata(
                    fd,
                    entry.getLongUserId(),
                    entry.getLongGroupId(),
                    mode,
                    capability == null
                            ? Map.of()
                            : Map.of(CAPABILITY, capability.getBytes(StandardCharsets.ISO_8859_1)),
                    entry.getLastModifiedTime().toInstant());
        } finally {
            LinuxFiles.close(fd);
        }
    }

    /** Creates a file, without checking first for an existing one, which is rare. */
    private static int create(Entry place, TarArchiveEntry entry, boolean noOverwriteDirNonDir) throws IOException {
        try {
            return LinuxFiles.createUnder(place.directoryFd(), place.name());
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
            removeExisting(place, entry, noOverwriteDirNonDir);
            return LinuxFiles.createUnder(place.directoryFd(), place.name());
        }
    }

    /** Sets the owner, mode and mtime of an entry other than a regular file. */
    private static void applyMetadata(Entry place, TarArchiveEntry entry, int mode) throws IOException {
        Path path = place.path();
        LinuxFiles.setOwner(path, entry.getLongUserId(), entry.getLongGroupId());
        if (!entry.isSymbolicLink()) {
            // chmod follows chown, which clears the setuid bit. It uses a descriptor because it follows symlinks, and
            // the container could have swapped one in.
            int fd = LinuxFiles.openUnder(place.directoryFd(), place.name(), LinuxFiles.O_PATH | LinuxFiles.O_NOFOLLOW);
            try {
                if (!Status.of(FileStatus.of(fd)).isLink()) {
                    Files.setAttribute(ConfinedRoot.path(fd), "unix:mode", mode);
                }
            } finally {
                LinuxFiles.close(fd);
            }
        }
        LinuxFiles.setModified(path, entry.getLastModifiedTime().toInstant());
    }

    /** Deletes an entry recursively without following symlinks, even ones created concurrently. */
    public static void delete(Entry place) throws IOException {
        if (LinuxFiles.deleteUnder(place.directoryFd(), place.name())) {
            return;
        }
        try (DirectoryStream<Path> directory =
                Files.newDirectoryStream(ConfinedRoot.path(place.directoryFd()).resolve("."))) {
            if (!(directory instanceof SecureDirectoryStream<Path> secure)) {
                throw new IOException(
                        "failed to delete directory: SecureDirectoryStream is not supported on this system");
            }
            delete(secure, FileNames.path(place.name()));
        }
    }

    private static void delete(SecureDirectoryStream<Path> directory, Path name) throws IOException {
        boolean isDirectory = directory
                .getFileAttributeView(name, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                .readAttributes()
                .isDirectory();
        if (!isDirectory) {
            directory.deleteFile(name);
            return;
        }
        try (SecureDirectoryStream<Path> in = directory.newDirectoryStream(name, LinkOption.NOFOLLOW_LINKS)) {
            for (Path each : in) {
                delete(in, each.getFileName());
            }
        }
        directory.deleteDirectory(name);
    }
}
