package io.skep.cli.transfer;

import com.google.protobuf.ByteString;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.engine.record.TreeRecord;
import io.skep.engine.record.TreeVerdict;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Receives a volume in a directory. Each file is read back, and the digest of the whole tree is compared with the
 * node's.
 *
 * <p>To resume, it lists the blocks that an earlier attempt has left, without their metadata. The node therefore sends
 * every entry, in order, and only the missing blocks.
 */
public final class DirectoryDownload {
    /** Marks a directory as an unfinished export, whose files may be replaced. */
    private static final String MARKER = ".skep-export";

    private static final int SET_ID_BITS = 06000;

    private final Path root;
    private final TransferConnection node;
    private final Consumer<String> warnings;
    private final LocalFiles files = new LocalFiles();
    private final MessageDigest digest = LocalFiles.sha256();
    private final OutputStream digested =
            new BufferedOutputStream(new DigestOutputStream(OutputStream.nullOutputStream(), digest));

    /** The stack of directories being received. Writes go only to these, so no symlink is followed. */
    private final Deque<String> entered = new ArrayDeque<>();

    private TreeEntry rootEntry = TreeEntry.getDefaultInstance();
    private boolean lostOwners = !LocalFiles.UNIX;

    public DirectoryDownload(Path root, TransferConnection node, Consumer<String> warnings) {
        this.root = root;
        this.node = node;
        this.warnings = warnings;
    }

    /** Rejects a non-empty directory, unless it holds an unfinished export. */
    public static void requireUsable(Path root) throws IOException {
        if (Files.exists(root)
                && !Files.isRegularFile(root.resolve(MARKER))
                && (!Files.isDirectory(root) || !LocalFiles.children(root).isEmpty())) {
            throw new IOException(root + " is not an empty directory; choose a new or empty one");
        }
    }

    /** Returns when the copy is complete and verified. */
    public void run() throws IOException {
        var _ = node.read(TreeChange.parser());
        Files.write(root.resolve(MARKER), new byte[0]);
        list(root, LocalFiles.ROOT);
        node.write(TreeRecord.getDefaultInstance(), true);
        TreeChange change = node.read(TreeChange.parser());
        for (; !change.hasPassEnd(); change = node.read(TreeChange.parser())) {
            apply(change);
        }
        digested.flush();
        if (!ByteString.copyFrom(digest.digest()).equals(change.getPassEnd().getDigest())) {
            throw new IOException("verification failed: the files in " + root
                    + " differ from the volume's; check the disk, and repeat the command");
        }
        if (LocalFiles.LINUX) {
            DiskSync.fileSystem(root);
        }
        node.write(TreeVerdict.newBuilder().setIdentical(true).build(), true);
        Files.delete(root.resolve(MARKER));
        setMetadata(root, rootEntry);
        if (lostOwners) {
            warnings.accept("the files belong to you, not to their owners in the volume; to keep the owners, export as"
                    + " root or to a node's directory");
        }
    }

    private void list(Path file, String path) throws IOException {
        LocalFiles.Status status = LocalFiles.status(file);
        int type = LocalFiles.type(status.metadata());
        if (status.inode() != null || (type != FileStatus.TYPE_DIRECTORY && type != FileStatus.TYPE_REGULAR)) {
            Files.delete(file);
            return;
        }
        if (LocalFiles.UNIX) {
            Files.setAttribute(file, "unix:mode", 0700);
        }
        TreeEntry.Builder entry = TreeEntry.newBuilder().setPath(LocalFiles.encode(path));
        if (type == FileStatus.TYPE_REGULAR) {
            // No real file has this time, so the node sends the metadata.
            entry.getMetadataBuilder()
                    .setMode(type)
                    .setSize(status.metadata().getSize())
                    .setModifiedNanos(-1);
            node.write(LocalFiles.record(entry.build()), false);
            files.readBlocks(
                    file, status.metadata().getSize(), (hash, _, _) -> node.write(LocalFiles.record(hash), false));
            return;
        }
        node.write(LocalFiles.record(entry.build()), false);
        for (Map.Entry<String, Path> child : LocalFiles.children(file).entrySet()) {
            if (!child.getValue().equals(root.resolve(MARKER))) {
                list(child.getValue(), path + "/" + child.getKey());
            }
        }
    }

    private void apply(TreeChange change) throws IOException {
        switch (change.getKindCase()) {
            case DELETE -> {
                // An entry outside the current directory is already gone, because its parent was replaced.
                if (isInCurrentDirectory(LocalFiles.decode(change.getDelete()))) {
                    delete(resolve(change.getDelete()));
                }
            }
            case CREATE -> create(change.getCreate());
            case PATCH -> receiveFile(change.getPatch());
            case METADATA -> {
                TreeEntry entry = change.getMetadata();
                if (!LocalFiles.decode(entry.getPath()).equals(entered.peek())) {
                    finishFile(entry);
                    return;
                }
                entered.pop();
                if (entered.isEmpty()) {
                    rootEntry = entry;
                } else {
                    setMetadata(resolve(entry.getPath()), entry);
                }
            }
            default -> throw invalid();
        }
    }

    private void create(TreeEntry entry) throws IOException {
        TreeMetadata metadata = entry.getMetadata();
        int type = LocalFiles.type(metadata);
        String path = LocalFiles.decode(entry.getPath());
        Path file = path.equals(LocalFiles.ROOT) && type == FileStatus.TYPE_DIRECTORY ? root : resolve(entry.getPath());
        if (type != FileStatus.TYPE_DIRECTORY || !Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS)) {
            delete(file);
        }
        if (type == FileStatus.TYPE_REGULAR) {
            receiveFile(entry);
            return;
        }
        LocalFiles.record(entry).writeDelimitedTo(digested);
        if (type == FileStatus.TYPE_DIRECTORY) {
            Files.createDirectories(file);
            entered.push(path);
        } else if (type == FileStatus.TYPE_SYMLINK) {
            Files.createSymbolicLink(file, LocalFiles.path(LocalFiles.decode(metadata.getSymlinkTarget())));
            setMetadata(file, entry);
        } else if (type == 0 && Files.exists(earlier(metadata.getHardLinkTo()), LinkOption.NOFOLLOW_LINKS)) {
            Files.createLink(file, earlier(metadata.getHardLinkTo()));
        } else {
            warnings.accept("skipped " + file + ": it is a socket, a FIFO or a device");
        }
    }

    private void receiveFile(TreeEntry entry) throws IOException {
        long size = entry.getMetadata().getSize();
        try (FileChannel file = FileChannel.open(
                resolve(entry.getPath()),
                StandardOpenOption.CREATE,
                StandardOpenOption.WRITE,
                LinkOption.NOFOLLOW_LINKS)) {
            file.truncate(size);
            for (TreeChange change = node.read(TreeChange.parser());
                    !change.hasClose();
                    change = node.read(TreeChange.parser())) {
                long offset =
                        (change.hasZero() ? change.getZero() : change.getWrite().getIndex()) * LocalFiles.BLOCK_BYTES;
                if (offset < 0 || offset >= size || !(change.hasZero() || change.hasWrite())) {
                    throw invalid();
                }
                write(
                        file,
                        offset,
                        change.hasZero()
                                ? ByteBuffer.allocate((int) Math.min(LocalFiles.BLOCK_BYTES, size - offset))
                                : change.getWrite().getContent().asReadOnlyByteBuffer());
            }
            if (file.size() < size) {
                write(file, size - 1, ByteBuffer.allocate(1));
            }
        }
        finishFile(entry);
    }

    private static void write(FileChannel file, long offset, ByteBuffer bytes) throws IOException {
        file.position(offset);
        while (bytes.hasRemaining()) {
            file.write(bytes);
        }
    }

    private void finishFile(TreeEntry entry) throws IOException {
        Path file = resolve(entry.getPath());
        LocalFiles.record(entry).writeDelimitedTo(digested);
        files.readBlocks(
                file, Files.size(file), (hash, _, _) -> LocalFiles.record(hash).writeDelimitedTo(digested));
        setMetadata(file, entry);
    }

    private void setMetadata(Path file, TreeEntry entry) throws IOException {
        TreeMetadata metadata = entry.getMetadata();
        Files.getFileAttributeView(file, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                .setTimes(
                        FileTime.from(
                                Instant.ofEpochSecond(metadata.getModifiedSeconds(), metadata.getModifiedNanos())),
                        FileTime.from(Instant.ofEpochSecond(entry.getAccessedSeconds(), entry.getAccessedNanos())),
                        null);
        if (!LocalFiles.UNIX) {
            return;
        }
        int mode = metadata.getMode() & ~FileStatus.TYPE_MASK;
        try {
            Files.setAttribute(file, "unix:uid", metadata.getUid(), LinkOption.NOFOLLOW_LINKS);
            Files.setAttribute(file, "unix:gid", metadata.getGid(), LinkOption.NOFOLLOW_LINKS);
        } catch (FileSystemException e) {
            lostOwners = true;
            mode &= ~SET_ID_BITS;
        }
        if (!Files.isSymbolicLink(file)) {
            Files.setAttribute(file, "unix:mode", mode);
        }
    }

    private boolean isInCurrentDirectory(String path) {
        return path.substring(0, Math.max(0, path.lastIndexOf('/'))).equals(entered.peek());
    }

    private Path resolve(ByteString encoded) throws IOException {
        String path = LocalFiles.decode(encoded);
        if (!isInCurrentDirectory(path)) {
            throw invalid();
        }
        return local(path);
    }

    /** Resolves the first name of a hard link. */
    private Path earlier(ByteString encoded) throws IOException {
        Path file = local(LocalFiles.decode(encoded));
        if (!file.resolveSibling(".").toRealPath().startsWith(root)) {
            throw invalid();
        }
        return file;
    }

    private Path local(String path) throws IOException {
        if (!path.startsWith(LocalFiles.ROOT + "/")) {
            throw invalid();
        }
        Path file = root;
        for (String name : path.substring(LocalFiles.ROOT.length() + 1).split("/", -1)) {
            boolean special = name.isEmpty() || name.equals(".") || name.equals("..") || name.indexOf(0) >= 0;
            if (special || (!LocalFiles.UNIX && name.matches("(?s).*[\\\\:*?\"<>|\\p{Cntrl}].*"))) {
                throw new IOException("this computer cannot store " + path + "; export to a node's directory");
            }
            file = file.resolve(LocalFiles.path(name));
        }
        if (file.equals(root.resolve(MARKER))) {
            throw new IOException("the volume has a file " + MARKER + " of an unfinished export; delete it first");
        }
        return file;
    }

    private static void delete(Path file) throws IOException {
        if (Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS)) {
            for (Path child : LocalFiles.children(file).values()) {
                delete(child);
            }
        }
        Files.deleteIfExists(file);
    }

    private static IOException invalid() {
        return new IOException("unexpected response from the node");
    }
}
