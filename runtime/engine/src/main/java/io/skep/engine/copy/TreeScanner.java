package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.common.Digests;
import io.skep.engine.copy.ChangeFinder.Purpose;
import io.skep.engine.copy.TreeWalker.Location;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.linux.FileStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.NativeSha256;
import io.skep.linux.OpenFile;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One pass over a tree. It writes the tree's manifest, and emits the changes that turn the tree of the previous
 * manifest into it. The source sends these changes; the target scans its copy to verify it.
 *
 * <p>A file is not read again while its inode and ctime equal those in the previous manifest. Unlike the mtime, the
 * ctime cannot be set. {@link Stability} decides when that is safe. A {@link ChangeFinder} compares them first, so that
 * the pass visits only the changed entries and the directories above them.
 */
final class TreeScanner implements Closeable {
    static final int BLOCK_BYTES = 128 << 10;

    /** Extended attributes that each host assigns itself. XFS lists each ACL a second time, in its own format. */
    static final Set<String> HOST_ATTRIBUTES = Set.of(
            "security.selinux", "security.ima", "security.evm", "trusted.SGI_ACL_FILE", "trusted.SGI_ACL_DEFAULT");

    private static final byte[] ZEROS = new byte[BLOCK_BYTES];

    /** Receives the changes. It must not keep them, because their data is in a reused buffer. */
    @FunctionalInterface
    interface Changes {
        void accept(TreeChange change) throws IOException;

        /** Copies a new or changed file, whose blocks are then not hashed; or returns false to receive its changes. */
        default boolean copy(OpenFile file, TreeEntry entry, boolean exists) throws IOException {
            return false;
        }
    }

    /** Decides whether a file's ctime will reveal every change after the file is read. */
    @FunctionalInterface
    interface Stability {
        boolean isStable(FileStatus status, @Nullable OpenFile file) throws IOException;

        /** Returns whether a stable entry, whose mode, size and mtime have stayed the same, need not be read again. */
        default boolean isUnchanged(TreeEntry old, FileStatus status) {
            return old.getChangedNanos() == status.changedNanos() && old.getInode() == status.inode();
        }
    }

    private final TreeManifest.Cursor previous;
    private final TreeStamps previousStamps;
    private final TreeManifest manifest;
    private final Stability stability;
    private final Changes changes;
    private final Consumer<TreeSize> progress;
    private final HardLinks links;
    private final MessageDigest sha256 = NativeSha256.find().orElseGet(Digests::sha256);
    private final Arena arena = Arena.ofConfined();
    private final MemorySegment buffer = arena.allocate(BLOCK_BYTES);
    private final byte[] block = new byte[BLOCK_BYTES];
    private BitSet changed = new BitSet();
    private @Nullable RenamedFiles renamed;

    /** At the target's blocks of the current file: {@link #previous}, unless the file was renamed. */
    private TreeManifest.Cursor knownBlocks;

    private Predicate<String> omits = _ -> false;
    private boolean trustsDirectories;
    private long emitted;
    private long bytes;
    private long files;

    TreeScanner(
            TreeManifest previous,
            TreeManifest manifest,
            Path scratch,
            Stability stability,
            Changes changes,
            Consumer<TreeSize> progress)
            throws IOException {
        this.previous = previous.read();
        this.knownBlocks = this.previous;
        this.previousStamps = previous.stamps();
        this.manifest = manifest;
        this.links = new HardLinks(scratch);
        this.stability = stability;
        this.changes = changes;
        this.progress = progress;
    }

    /** Leaves some paths out of the trees. */
    void omit(Predicate<String> paths) {
        omits = paths;
    }

    /**
     * Scans the trees and returns the digest of the manifest.
     *
     * @param quiet whether nothing writes to the trees meanwhile
     */
    ByteString scan(SortedMap<String, Path> roots, boolean quiet) throws IOException {
        return scan(
                roots,
                new ChangeFinder(previousStamps, roots, quiet ? Purpose.QUIET_PASS : Purpose.LIVE_PASS).find(),
                null);
    }

    /**
     * Scans the entries that a {@link ChangeFinder} has found.
     *
     * @param renamed null if the target cannot reuse files
     */
    ByteString scan(SortedMap<String, Path> roots, BitSet changed, @Nullable RenamedFiles renamed) throws IOException {
        this.changed = changed;
        this.renamed = renamed;
        trustsDirectories = ChangeFinder.supports(roots.values());
        TreeWalker.visitRoots(roots, omits, this::visit);
        while (previous.path() != null) {
            deletePrevious();
        }
        return manifest.finish();
    }

    private void visit(Location location, FileStatus status) throws IOException {
        long before = bytes;
        ByteString linked = status.isDirectory() || status.links() < 2 ? null : links.find(status);
        if (linked != null) {
            visitHardLink(location, status, linked);
        } else if (status.isDirectory()) {
            visitDirectory(location, status);
            before = bytes;
        } else if (visitFile(location, status) && status.links() > 1) {
            links.add(status, TreePaths.encode(location.path()));
        }
        bytes = before + TreeSize.share(status);
        progress.accept(new TreeSize(bytes, ++files));
    }

    /** Always emitted, because the first path may have a new inode on the target. */
    private void visitHardLink(Location location, FileStatus status, ByteString linked) throws IOException {
        var _ = takePrevious(location.path());
        skipPreviousBelow(location.path());
        TreeEntry entry = newEntry(location, status, stability.isStable(status, null))
                .setMetadata(TreeMetadata.newBuilder().setHardLinkTo(linked))
                .build();
        manifest.add(entry, status);
        emit(TreeChange.newBuilder().setCreate(entry));
    }

    private void visitDirectory(Location location, FileStatus status) throws IOException {
        TreeEntry old = takePrevious(location.path());
        TreeEntry entry = describe(location, status, old, null);
        if (entry == null) {
            deleteVanished(location, old);
            return;
        }
        long before = emitted;
        manifest.add(entry, status);
        if (old == null || type(old) != FileStatus.TYPE_DIRECTORY) {
            emit(TreeChange.newBuilder().setCreate(entry));
        }
        TreeWalker.visitChildren(
                location,
                trustsDirectories && isUnchanged(old, status)
                        ? new KnownNames(location.path())
                        : listing -> nextListed(location.path(), listing),
                this::visit);
        for (String path = previous.path();
                path != null && TreePaths.isBelow(path, location.path());
                path = previous.path()) {
            deletePrevious();
        }
        // Changes in a directory have altered its mtime on the target.
        if (emitted > before || !isSame(old, entry)) {
            emit(TreeChange.newBuilder().setMetadata(entry));
        }
    }

    /** Returns the next new or changed name in a listing, and keeps the unchanged entries before it. */
    private @Nullable String nextListed(String directory, SortedNames listing) throws IOException {
        for (String name = listing.next(); name != null; name = listing.next()) {
            if (!seekPrevious(directory + "/" + name) || changed.get(previous.index())) {
                return name;
            }
            keepPrevious(0);
        }
        return null;
    }

    /** Like {@link #nextListed}, for a directory that has the same names as in the previous manifest. */
    private final class KnownNames implements TreeWalker.Selection {
        private final String directory;
        private String selected = "";

        KnownNames(String directory) {
            this.directory = directory;
        }

        @Override
        public @Nullable String next(SortedNames listing) throws IOException {
            for (String path = previous.path();
                    path != null && TreePaths.isBelow(path, directory);
                    path = previous.path()) {
                if (path.equals(selected)) {
                    // It disappeared before its visit.
                    deletePrevious();
                } else if (changed.get(previous.index())) {
                    selected = path;
                    return path.substring(directory.length() + 1);
                } else {
                    int end = changed.nextSetBit(previous.index());
                    keepPrevious(end < 0 ? Integer.MAX_VALUE : end);
                }
            }
            return null;
        }
    }

    private void keepPrevious(int siblingsEnd) throws IOException {
        TreeSize kept = previous.copyTo(manifest, siblingsEnd);
        bytes += kept.bytes();
        files += kept.files();
    }

    /** Visits anything but a directory; returns false if it has disappeared. */
    private boolean visitFile(Location location, FileStatus status) throws IOException {
        boolean reusable = renamed != null && seekPrevious(location.path()) && renamed.mayReuse(previous.index());
        TreeEntry replaced = takePrevious(location.path());
        TreeEntry old = reusable ? null : replaced;
        knownBlocks = previous;
        if (old == null && status.isRegularFile()) {
            old = reuse(location, status);
        }
        TreeEntry entry;
        if (status.isRegularFile() && !isUnchanged(old, status)) {
            try (OpenFile file = open(location)) {
                entry = file == null || file.status().inode() != status.inode()
                        ? null
                        : describe(location, file.status(), null, file);
                if (file != null && entry != null) {
                    readContent(file, old, entry);
                }
            }
        } else {
            entry = describe(location, status, old, null);
            if (entry != null) {
                keepContent(old, entry, status);
            }
        }
        if (entry == null) {
            deleteVanished(location, old == null ? replaced : old);
        } else if (replaced != null && type(replaced) == FileStatus.TYPE_DIRECTORY) {
            skipPreviousBelow(location.path());
        }
        return entry != null;
    }

    /** Lets the target take a file from its previous path. Returns its previous entry, or null if it is new. */
    private @Nullable TreeEntry reuse(Location location, FileStatus status) throws IOException {
        RenamedFiles.Origin origin = renamed == null ? null : renamed.take(status);
        if (origin == null) {
            return null;
        }
        knownBlocks = origin.blocks();
        emit(TreeChange.newBuilder()
                .setReuse(TreeChange.Reuse.newBuilder()
                        .setFrom(origin.entry().getPath())
                        .setPath(TreePaths.encode(location.path()))));
        return origin.entry();
    }

    private static @Nullable OpenFile open(Location location) throws LinuxException {
        try {
            return location.parent().openFile(location.name(), false);
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENOENT) {
                return null;
            }
            throw e;
        }
    }

    /** Handles an unchanged regular file, or a file without content. */
    private void keepContent(@Nullable TreeEntry old, TreeEntry entry, FileStatus status) throws IOException {
        manifest.add(entry, status);
        if (type(entry) == FileStatus.TYPE_REGULAR) {
            for (TreeBlock known = knownBlocks.block(); known != null; known = knownBlocks.block()) {
                manifest.add(known);
                knownBlocks.advance();
            }
            if (!isSame(old, entry)) {
                emit(TreeChange.newBuilder().setMetadata(entry));
            }
        } else if (old == null || !old.getMetadata().equals(entry.getMetadata())) {
            emit(TreeChange.newBuilder().setCreate(entry));
        }
    }

    private void readContent(OpenFile file, @Nullable TreeEntry old, TreeEntry entry) throws IOException {
        manifest.add(entry, file.status());
        boolean exists = old != null && type(old) == FileStatus.TYPE_REGULAR;
        if (changes.copy(file, entry, exists)) {
            emitted++;
            return;
        }
        FileEdit edit = new FileEdit(entry, exists);
        long size = entry.getMetadata().getSize();
        if (!exists || old == null || old.getMetadata().getSize() != size) {
            edit.open();
        }
        // Seeking also waits for a write in progress, whose ctime is already set.
        long offset = size == 0 ? -1 : file.nextData(0);
        while (offset >= 0 && offset < size) {
            long index = offset / BLOCK_BYTES;
            int length = (int) Math.min(BLOCK_BYTES, size - index * BLOCK_BYTES);
            if (readBlock(file, index, length)) {
                sha256.update(block, 0, length);
                edit.put(index, UnsafeByteOperations.unsafeWrap(sha256.digest()), length);
            }
            bytes += length / Math.max(1, file.status().links());
            progress.accept(new TreeSize(bytes, files));
            offset = (index + 1) * BLOCK_BYTES;
            offset = entry.getSparse() && offset < size ? file.nextData(offset) : offset;
        }
        edit.zeroBefore(Math.ceilDiv(size, BLOCK_BYTES));
        if (edit.opened) {
            emit(TreeChange.newBuilder().setClose(true));
        } else if (!isSame(old, entry)) {
            emit(TreeChange.newBuilder().setMetadata(entry));
        }
    }

    /** Reads a block, padded with zeros if the file has shrunk; returns whether it holds anything but zeros. */
    private boolean readBlock(OpenFile file, long index, int length) throws IOException {
        TreeWalker.checkInterrupted();
        int read = file.read(index * BLOCK_BYTES, buffer.asSlice(0, length));
        MemorySegment.copy(buffer, ValueLayout.JAVA_BYTE, 0, block, 0, read);
        Arrays.fill(block, read, length, (byte) 0);
        return !Arrays.equals(block, 0, length, ZEROS, 0, length);
    }

    /** The changes to one regular file, which is opened on the target at the first of them. */
    private final class FileEdit {
        private final TreeEntry entry;
        private final boolean exists;
        private boolean opened;

        FileEdit(TreeEntry entry, boolean exists) {
            this.entry = entry;
            this.exists = exists;
        }

        void open() throws IOException {
            if (!opened) {
                opened = true;
                emit(
                        exists
                                ? TreeChange.newBuilder().setPatch(entry)
                                : TreeChange.newBuilder().setCreate(entry));
            }
        }

        void put(long index, ByteString hash, int length) throws IOException {
            TreeBlock hashed =
                    TreeBlock.newBuilder().setIndex(index).setContent(hash).build();
            manifest.add(hashed);
            zeroBefore(index);
            TreeBlock known = exists ? knownBlocks.block() : null;
            if (known != null && known.getIndex() == index) {
                knownBlocks.advance();
            }
            if (!hashed.equals(known)) {
                open();
                emit(TreeChange.newBuilder()
                        .setWrite(TreeBlock.newBuilder()
                                .setIndex(index)
                                .setContent(UnsafeByteOperations.unsafeWrap(block, 0, length))));
            }
        }

        /** Clears the blocks before an index that the target has and the file no longer has. */
        void zeroBefore(long index) throws IOException {
            for (TreeBlock known = exists ? knownBlocks.block() : null;
                    known != null && known.getIndex() < index;
                    known = knownBlocks.block()) {
                open();
                emit(TreeChange.newBuilder().setZero(known.getIndex()));
                knownBlocks.advance();
            }
        }
    }

    /** Returns the entry for a file, or null if it has disappeared. */
    private @Nullable TreeEntry describe(
            Location location, FileStatus status, @Nullable TreeEntry old, @Nullable OpenFile file) throws IOException {
        boolean unchanged = isUnchanged(old, status);
        TreeEntry.Builder entry = newEntry(location, status, unchanged || stability.isStable(status, file));
        try {
            return entry.setMetadata(old != null && unchanged ? old.getMetadata() : metadata(location, status))
                    .build();
        } catch (LinuxException e) {
            if (TreeWalker.isReplaced(e)) {
                return null;
            }
            throw e;
        }
    }

    /** Returns an entry without its metadata. */
    static TreeEntry.Builder newEntry(Location location, FileStatus status, boolean stable) {
        Instant accessed = status.accessed();
        TreeEntry.Builder entry = TreeEntry.newBuilder()
                .setPath(TreePaths.encode(location.path()))
                .setAccessedSeconds(accessed.getEpochSecond())
                .setAccessedNanos(accessed.getNano())
                .setSparse(status.allocatedBytes() < status.sizeBytes());
        return stable ? entry.setInode(status.inode()).setChangedNanos(status.changedNanos()) : entry;
    }

    static TreeMetadata metadata(Location location, FileStatus status) throws LinuxException {
        Instant modified = status.modified();
        TreeMetadata.Builder metadata = TreeMetadata.newBuilder()
                .setMode(status.mode())
                .setUid((int) status.uid())
                .setGid((int) status.gid())
                .setSize(status.isRegularFile() ? status.sizeBytes() : 0)
                .setModifiedSeconds(modified.getEpochSecond())
                .setModifiedNanos(modified.getNano())
                .setDevice(status.device());
        if (status.isSymlink()) {
            metadata.setSymlinkTarget(ByteString.copyFrom(location.parent().readSymlink(location.name())));
        }
        for (String name : new TreeSet<>(location.parent().attributeNames(location.name()))) {
            byte[] value =
                    HOST_ATTRIBUTES.contains(name) ? null : location.parent().attribute(location.name(), name);
            if (value != null) {
                metadata.addAttributesBuilder().setName(TreePaths.encode(name)).setValue(ByteString.copyFrom(value));
            }
        }
        return metadata.build();
    }

    private boolean isUnchanged(@Nullable TreeEntry old, FileStatus status) {
        return old != null
                && old.getChangedNanos() != 0
                && old.getMetadata().getMode() == status.mode()
                && old.getMetadata().getUid() == (int) status.uid()
                && old.getMetadata().getGid() == (int) status.gid()
                && hasSizeAndTime(old, status)
                && stability.isUnchanged(old, status);
    }

    static boolean hasSizeAndTime(TreeEntry entry, FileStatus status) {
        TreeMetadata metadata = entry.getMetadata();
        Instant modified = status.modified();
        return metadata.getSize() == (status.isRegularFile() ? status.sizeBytes() : 0)
                && metadata.getModifiedSeconds() == modified.getEpochSecond()
                && metadata.getModifiedNanos() == modified.getNano();
    }

    private static boolean isSame(@Nullable TreeEntry old, TreeEntry entry) {
        return old != null
                && old.getMetadata().equals(entry.getMetadata())
                && old.getAccessedSeconds() == entry.getAccessedSeconds()
                && old.getAccessedNanos() == entry.getAccessedNanos();
    }

    static int type(TreeEntry entry) {
        return entry.getMetadata().getMode() & FileStatus.TYPE_MASK;
    }

    /** Deletes the previous entries before a path, and returns the one at it, if any. */
    private @Nullable TreeEntry takePrevious(String path) throws IOException {
        return seekPrevious(path) ? previous.takeEntry() : null;
    }

    private boolean seekPrevious(String path) throws IOException {
        for (String next = previous.path(); next != null; next = previous.path()) {
            int order = TreePaths.compare(next, path);
            if (order >= 0) {
                return order == 0;
            }
            deletePrevious();
        }
        return false;
    }

    private void deletePrevious() throws IOException {
        ByteString path = previous.takeEntry().getPath();
        emit(TreeChange.newBuilder().setDelete(path));
        skipPreviousBelow(TreePaths.decode(path));
    }

    private void deleteVanished(Location location, @Nullable TreeEntry old) throws IOException {
        if (old != null) {
            emit(TreeChange.newBuilder().setDelete(TreePaths.encode(location.path())));
            skipPreviousBelow(location.path());
        }
    }

    private void skipPreviousBelow(String directory) throws IOException {
        for (String path = previous.path();
                path != null && TreePaths.isBelow(path, directory);
                path = previous.path()) {
            previous.advance();
        }
    }

    private void emit(TreeChange.Builder change) throws IOException {
        emitted++;
        changes.accept(change.build());
    }

    @Override
    public void close() throws IOException {
        arena.close();
        links.close();
    }
}
