package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Applies a source's changes below a directory that nothing else writes to. The source is not trusted with the rest of
 * the host: paths are validated, and the symlinks that it creates are never followed.
 */
final class TreeWriter implements Closeable {
    private static final int BLOCK_BYTES = TreeScanner.BLOCK_BYTES;
    private static final int PAGE_BYTES = 4096;
    private static final long WRITE_BACK_BYTES = 8 << 20;

    /** Up to this many changed files are synced one by one, to avoid waiting for other processes' writes. */
    private static final int SYNCED_FILES_MAX = 64;

    private final Path directory;
    private final Set<String> roots;
    private final boolean fileRoots;
    private final OpenDirectory top;
    private final Arena arena = Arena.ofShared();
    private final MemorySegment buffer = arena.allocate(BLOCK_BYTES);
    private final MemorySegment present = arena.allocate(BLOCK_BYTES);
    private final MemorySegment zeros = arena.allocate(BLOCK_BYTES);
    private final Set<String> unsynced = new LinkedHashSet<>();

    /** Initially set, because an interrupted copy may have left unsynced files. */
    private boolean syncFileSystem = true;

    private @Nullable OpenDirectory parent;
    private String parentPath = "";
    private String path = "";
    private String name = "";
    private @Nullable OpenFile file;
    private TreeEntry fileEntry = TreeEntry.getDefaultInstance();
    private boolean fileIsNew;
    private long writtenBytes;
    private long writtenEnd;

    /**
     * Creates a writer.
     *
     * @param roots the names of the directories that may be created in the directory
     * @param fileRoots whether they may also be regular files
     */
    TreeWriter(Path directory, Set<String> roots, boolean fileRoots) throws IOException {
        this.fileRoots = fileRoots;
        this.directory = directory;
        this.roots = roots;
        this.top = OpenDirectory.of(directory);
    }

    void apply(TreeChange change) throws IOException {
        try {
            switch (change.getKindCase()) {
                case DELETE -> select(change.getDelete()).delete(name);
                case CREATE -> create(change.getCreate());
                case PATCH -> patch(change.getPatch());
                case WRITE ->
                    write(change.getWrite().getIndex(), change.getWrite().getContent());
                case ZERO -> zero(change.getZero());
                case CLOSE -> closeFile();
                case METADATA -> setMetadata(change.getMetadata());
                default -> throw invalid("unexpected message " + change.getKindCase());
            }
        } catch (LinuxException e) {
            throw TreePaths.failure(path, e);
        }
    }

    /** Creates or updates a file from one on this host: as a reflink, or else by writing the blocks that differ. */
    void copy(OpenFile source, TreeEntry entry, boolean exists, SpaceGuard space) throws IOException {
        if (exists) {
            patch(entry);
        } else {
            create(entry);
        }
        space.beforeWrite(0);
        long size = entry.getMetadata().getSize();
        if (openFile().cloneFrom(source)) {
            writtenBytes = size;
            // XFS would copy and write the last block for a truncation that changes nothing.
            writtenEnd = openFile().status().sizeBytes() == size ? size : 0;
        } else {
            long offset = nextData(source, 0);
            while (offset < size) {
                long index = offset / BLOCK_BYTES;
                copyBlock(source, index, space);
                offset = (index + 1) * BLOCK_BYTES;
                offset = entry.getSparse() ? nextData(source, offset) : offset;
            }
        }
        closeFile();
    }

    /** Skips the holes that both files have. Seeking also waits for a write in progress, whose ctime is already set. */
    private long nextData(OpenFile source, long offset) throws IOException {
        long theirs = source.nextData(offset);
        long ours = fileIsNew ? -1 : openFile().nextData(offset);
        return Math.min(theirs < 0 ? Long.MAX_VALUE : theirs, ours < 0 ? Long.MAX_VALUE : ours);
    }

    private void copyBlock(OpenFile source, long index, SpaceGuard space) throws IOException {
        TreeWalker.checkInterrupted();
        MemorySegment block = readBlock(source, index, buffer);
        if (fileIsNew || block.mismatch(readBlock(openFile(), index, present)) >= 0) {
            space.beforeWrite(block.byteSize());
            write(index, block);
        }
    }

    /** Pads the block with zeros if the file has shrunk. */
    private MemorySegment readBlock(OpenFile from, long index, MemorySegment into) throws IOException {
        MemorySegment block = into.asSlice(0, blockLength(index));
        block.asSlice(from.read(index * BLOCK_BYTES, block)).fill((byte) 0);
        return block;
    }

    /** Replaces whatever is at a path with a hard link to a regular file of another writer. */
    void linkFrom(TreeWriter other, ByteString existing, ByteString created) throws IOException {
        FileStatus status = other.find(existing);
        if (status == null || !status.isRegularFile()) {
            throw invalid(TreePaths.quote(other.path) + " is not a regular file");
        }
        OpenDirectory in = select(created);
        if (in.find(name) != null) {
            in.delete(name);
        }
        in.createLink(name, other.select(existing), other.name);
        syncFileSystem = true;
    }

    /** Returns the status of a path, or null if it or its directory does not exist. */
    @Nullable
    FileStatus find(ByteString wanted) throws IOException {
        try {
            return select(wanted).find(name);
        } catch (LinuxException e) {
            if (TreeWalker.isReplaced(e)) {
                return null;
            }
            throw e;
        }
    }

    /** Returns where a path is. That is valid until the next call of any method. */
    TreeWalker.Location locate(ByteString wanted) throws IOException {
        return new TreeWalker.Location(select(wanted), name, path, SortedNames.BUDGET_BYTES);
    }

    /** Makes a path the current one, and returns its directory. */
    private OpenDirectory select(ByteString selected) throws IOException {
        if (file != null) {
            throw invalid("a file is still open");
        }
        path = validate(selected, roots);
        int slash = path.lastIndexOf('/');
        name = path.substring(slash + 1);
        String wanted = slash < 0 ? "." : path.substring(0, slash);
        if (parent == null || !wanted.equals(parentPath)) {
            closeParent();
            parent = top.openDirectory(wanted);
            parentPath = wanted;
        }
        return parent;
    }

    /** Returns a path, after checking that it is in one of the roots. */
    static String validate(ByteString encoded, Set<String> roots) throws IOException {
        String decoded = TreePaths.decode(encoded);
        String[] names = decoded.split("/", -1);
        boolean valid = encoded.size() <= TreePaths.BYTES_MAX && roots.contains(names[0]) && decoded.indexOf(0) < 0;
        for (String each : names) {
            valid &= !each.isEmpty() && !each.equals(".") && !each.equals("..");
        }
        if (!valid) {
            throw invalid("the path " + TreePaths.quote(decoded) + " is not in the volume");
        }
        return decoded;
    }

    private void create(TreeEntry entry) throws IOException {
        OpenDirectory in = select(entry.getPath());
        TreeMetadata metadata = entry.getMetadata();
        int type = metadata.getMode() & FileStatus.TYPE_MASK;
        boolean isLink = !metadata.getHardLinkTo().isEmpty();
        boolean fitsRoot = type == FileStatus.TYPE_DIRECTORY || (fileRoots && type == FileStatus.TYPE_REGULAR);
        if (roots.contains(path) && (isLink || !fitsRoot)) {
            throw invalid("the root of a volume must be a directory");
        } else if (isLink) {
            link(in, validate(metadata.getHardLinkTo(), roots));
            return;
        }
        try {
            create(in, type, entry);
        } catch (LinuxException e) {
            if (e.errno() != LinuxException.EEXIST) {
                throw e;
            }
            in.delete(name);
            create(in, type, entry);
        }
        if (type != FileStatus.TYPE_DIRECTORY && type != FileStatus.TYPE_REGULAR) {
            setMetadata(entry);
        }
    }

    private void create(OpenDirectory in, int type, TreeEntry entry) throws LinuxException {
        TreeMetadata metadata = entry.getMetadata();
        switch (type) {
            case FileStatus.TYPE_DIRECTORY -> in.createDirectory(name);
            case FileStatus.TYPE_REGULAR -> opened(in.createFile(name), entry, true);
            case FileStatus.TYPE_SYMLINK ->
                in.createSymlink(name, metadata.getSymlinkTarget().toByteArray());
            default -> in.createNode(name, type | 0600, metadata.getDevice());
        }
    }

    private void link(OpenDirectory in, String existing) throws IOException {
        int slash = existing.lastIndexOf('/');
        String existingName = existing.substring(slash + 1);
        try (OpenDirectory from = top.openDirectory(slash < 0 ? "." : existing.substring(0, slash))) {
            FileStatus found = in.find(name);
            FileStatus wanted = from.find(existingName);
            if (found != null && wanted != null && found.inode() == wanted.inode()) {
                return;
            } else if (found != null) {
                in.delete(name);
            }
            in.createLink(name, from, existingName);
            syncFileSystem = true;
        }
    }

    private void patch(TreeEntry entry) throws IOException {
        OpenFile existing = select(entry.getPath()).openFile(name, true);
        if (existing == null) {
            throw invalid(TreePaths.quote(path) + " is not a regular file");
        }
        opened(existing, entry, false);
        existing.truncate(entry.getMetadata().getSize());
    }

    private void opened(OpenFile opened, TreeEntry entry, boolean isNew) {
        file = opened;
        fileEntry = entry;
        fileIsNew = isNew;
        writtenBytes = 0;
        writtenEnd = 0;
    }

    private OpenFile openFile() throws IOException {
        if (file == null) {
            throw invalid("no file is open");
        }
        return file;
    }

    /** Returns the length of a block of the open file. */
    private int blockLength(long index) throws IOException {
        long size = fileEntry.getMetadata().getSize();
        if (index < 0 || index >= Math.ceilDiv(size, BLOCK_BYTES)) {
            throw invalid("block " + index + " is outside of " + TreePaths.quote(path));
        }
        return (int) Math.min(BLOCK_BYTES, size - index * BLOCK_BYTES);
    }

    private void write(long index, ByteString data) throws IOException {
        var _ = openFile();
        if (data.size() != blockLength(index)) {
            throw invalid("block " + index + " of " + TreePaths.quote(path) + " has the wrong length");
        }
        MemorySegment block = buffer.asSlice(0, data.size());
        data.copyTo(block.asByteBuffer());
        write(index, block);
    }

    private void write(long index, MemorySegment block) throws IOException {
        OpenFile into = openFile();
        long offset = index * BLOCK_BYTES;
        if (fileEntry.getSparse()) {
            if (!fileIsNew) {
                zero(index);
            }
            writeNonZeroPages(into, offset, block);
        } else {
            into.write(offset, block);
            writtenEnd = offset + block.byteSize();
        }
        writtenBytes += block.byteSize();
        if (writtenBytes % WRITE_BACK_BYTES == 0) {
            // Start writeback during the transfer, to shorten the final sync.
            into.writeBack(false);
        }
    }

    private void writeNonZeroPages(OpenFile into, long offset, MemorySegment block) throws LinuxException {
        long start = 0;
        for (long page = 0; page < block.byteSize(); page += PAGE_BYTES) {
            long end = Math.min(page + PAGE_BYTES, block.byteSize());
            if (MemorySegment.mismatch(block, page, end, zeros, 0, end - page) < 0) {
                into.write(offset + start, block.asSlice(start, page - start));
                start = end;
            }
        }
        into.write(offset + start, block.asSlice(start));
    }

    private void zero(long index) throws IOException {
        OpenFile into = openFile();
        int length = blockLength(index);
        if (!fileEntry.getSparse() || !into.punchHole(index * BLOCK_BYTES, BLOCK_BYTES)) {
            into.write(index * BLOCK_BYTES, zeros.asSlice(0, length));
        }
    }

    private void closeFile() throws IOException {
        long size = fileEntry.getMetadata().getSize();
        try (OpenFile closing = openFile()) {
            file = null;
            if (writtenEnd < size) {
                closing.truncate(size);
            }
            if (!fileEntry.getSparse() && writtenBytes < size) {
                // Blocks of zeros are not sent, but a database relies on the space that it has preallocated.
                var _ = closing.allocate(0, size);
            }
        }
        setMetadata(fileEntry);
    }

    private void setMetadata(TreeEntry entry) throws IOException {
        OpenDirectory in = select(entry.getPath());
        TreeMetadata metadata = entry.getMetadata();
        FileStatus status = in.find(name);
        if (status == null || ((status.mode() ^ metadata.getMode()) & FileStatus.TYPE_MASK) != 0) {
            throw invalid(TreePaths.quote(path) + " is missing or of another type");
        }
        // The owner comes first, because changing it clears the setuid bit and capabilities.
        in.setOwner(name, Integer.toUnsignedLong(metadata.getUid()), Integer.toUnsignedLong(metadata.getGid()));
        // A new file may have inherited an ACL from its directory.
        for (String attribute : in.attributeNames(name)) {
            if (!TreeScanner.HOST_ATTRIBUTES.contains(attribute)) {
                in.removeAttribute(name, attribute);
            }
        }
        for (TreeMetadata.Attribute attribute : metadata.getAttributesList()) {
            in.setAttribute(
                    name,
                    TreePaths.decode(attribute.getName()),
                    attribute.getValue().toByteArray());
        }
        if (!status.isSymlink()) {
            in.setMode(name, metadata.getMode() & ~FileStatus.TYPE_MASK);
        }
        in.setTimes(
                name,
                Instant.ofEpochSecond(entry.getAccessedSeconds(), entry.getAccessedNanos()),
                Instant.ofEpochSecond(metadata.getModifiedSeconds(), metadata.getModifiedNanos()));
        syncFileSystem |= !(status.isDirectory() || status.isRegularFile()) || unsynced.size() >= SYNCED_FILES_MAX;
        if (!syncFileSystem) {
            unsynced.add(path);
        }
    }

    /** Waits until all changes are on disk. The source sets the metadata of every directory whose entries changed. */
    void sync() throws IOException {
        if (syncFileSystem) {
            DiskSync.fileSystem(directory);
        } else {
            for (String changed : unsynced) {
                OpenDirectory in = select(TreePaths.encode(changed));
                try (OpenFile regular = in.openFile(name, false)) {
                    if (regular != null) {
                        regular.sync();
                        continue;
                    }
                }
                try (OpenDirectory subdirectory = in.openDirectory(name)) {
                    subdirectory.sync();
                }
            }
            top.sync();
        }
        unsynced.clear();
        syncFileSystem = false;
    }

    /** Waits until the file system's clock advances, so that a later change to any file gives it a new ctime. */
    void awaitClockTick() throws IOException {
        long first = touch();
        while (touch() == first) {
            TreeWalker.checkInterrupted();
            LockSupport.parkNanos(1_000_000);
        }
    }

    private long touch() throws LinuxException {
        top.setMode(".", 0700);
        return FileStatus.of(directory.toString(), true).changedNanos();
    }

    static IOException invalid(String problem) {
        return new InvalidChangeException("invalid data from the source node: " + problem);
    }

    /** Signals a change that is malformed or does not fit the tree. */
    static final class InvalidChangeException extends IOException {
        private static final long serialVersionUID = 1L;

        private InvalidChangeException(String message) {
            super(message);
        }
    }

    private void closeParent() throws LinuxException {
        OpenDirectory open = parent;
        parent = null;
        if (open != null) {
            open.close();
        }
    }

    @Override
    public void close() throws IOException {
        try (arena;
                top;
                OpenFile _ = file) {
            closeParent();
        }
    }
}
