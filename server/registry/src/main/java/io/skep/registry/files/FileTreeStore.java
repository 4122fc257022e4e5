package io.skep.registry.files;

import io.skep.certs.PrivateFiles;
import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeReader;
import io.skep.common.files.ShippedFiles;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.NativeSha256;
import io.skep.store.view.StackFileTree;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A directory of file trees: a manager's replica, or a backup. Thread-safe.
 *
 * <p>Each stack has a subdirectory, so a digest gives no access to another stack's content. In it, {@code parts/} and
 * {@code trees/} hold parts and indexes by digest, and {@code lists/} the digests and sizes of each tree's parts. A
 * file gets its name once it is verified and on disk. Its modification time is its last known use.
 */
public final class FileTreeStore {
    /** How long unreferenced content stays. Between an upload and its use, a deploy may build and run migrations. */
    static final Duration RETENTION = Duration.ofHours(3);

    /** The disk space reserved for the Raft log, which is on the same disk. */
    private static final long FREE_BYTES_MIN = 256L << 20;

    private static final int BUFFER_BYTES = 64 << 10;
    private static final String PARTS = "parts";
    private static final String TREES = "trees";
    private static final String LISTS = "lists";
    private static final String INCOMING = "incoming";

    private final Path root;
    private final InstantSource clock;

    /** Keeps {@link #retain} from deleting a file between the check that it exists and the record of its use. */
    private final ReentrantLock lock = new ReentrantLock();

    /** Content that does not match its digest, is too large or is not a valid index. */
    public static final class InvalidContentException extends IOException {
        InvalidContentException(String message) {
            super(message);
        }
    }

    public FileTreeStore(Path root, InstantSource clock) {
        this.root = root;
        this.clock = clock;
    }

    /** Returns whether a part is stored, and postpones its removal. */
    public boolean usePart(String stack, String digest) throws IOException {
        return touch(file(stack, PARTS, digest));
    }

    /** Returns whether the index and all parts of a tree are stored, and postpones their removal. */
    public boolean useTree(StackFileTree tree) throws IOException {
        return useIndex(tree) && missingParts(tree).isEmpty();
    }

    boolean useIndex(StackFileTree tree) throws IOException {
        return touch(file(tree, TREES)) && Files.exists(file(tree, LISTS));
    }

    /** Lists the distinct parts of a tree whose index is stored. */
    List<FileTree.Part> parts(StackFileTree tree) throws IOException {
        return readList(file(tree, LISTS));
    }

    List<FileTree.Part> missingParts(StackFileTree tree) throws IOException {
        List<FileTree.Part> missing = new ArrayList<>();
        Path directory = directory(tree.stack()).resolve(PARTS);
        for (FileTree.Part part : parts(tree)) {
            if (size(directory.resolve(name(part.digest()))) != part.size()) {
                missing.add(part);
            }
        }
        return missing;
    }

    /** Opens an index, or throws {@link NoSuchFileException}. */
    public InputStream openIndex(StackFileTree tree) throws IOException {
        return Files.newInputStream(file(tree, TREES));
    }

    /** Opens a part, or throws {@link NoSuchFileException}. */
    public InputStream openPart(String stack, String digest) throws IOException {
        return Files.newInputStream(file(stack, PARTS, digest));
    }

    void putPart(String stack, String digest, InputStream content) throws IOException {
        Path target = file(stack, PARTS, digest);
        Path received = newIncomingFile();
        try {
            receive(content, received, "part", digest, FileTree.PART_BYTES_MAX);
            commit(received, target);
        } finally {
            Files.deleteIfExists(received);
        }
    }

    /** Stores the index of a tree, whose parts may still be missing. */
    void putIndex(StackFileTree tree, InputStream content) throws IOException {
        Path target = file(tree, TREES);
        Path received = newIncomingFile();
        Path list = newIncomingFile();
        try {
            receive(content, received, "index", tree.digest(), FileTree.INDEX_BYTES_MAX);
            AtomicFiles.write(
                    list,
                    validate(received).stream()
                            .map(part -> part.digest() + " " + part.size() + "\n")
                            .collect(Collectors.joining())
                            .getBytes(StandardCharsets.US_ASCII));
            commit(list, file(tree, LISTS));
            commit(received, target);
        } finally {
            Files.deleteIfExists(received);
            Files.deleteIfExists(list);
        }
    }

    private static Set<FileTree.Part> validate(Path index) throws IOException {
        try (InputStream in = Files.newInputStream(index)) {
            FileTreeReader reader = new FileTreeReader(in);
            while (reader.next() != null) {
                // The reader checks each entry.
            }
            return new LinkedHashSet<>(reader.parts());
        } catch (FileTreeReader.InvalidIndexException e) {
            throw new InvalidContentException(String.valueOf(e.getMessage()));
        }
    }

    /** Adds a whole tree to a store on the same file system, as hard links. */
    void linkTo(FileTreeStore other, StackFileTree tree) throws IOException {
        for (FileTree.Part part : parts(tree)) {
            link(file(tree.stack(), PARTS, part.digest()), other.file(tree.stack(), PARTS, part.digest()));
        }
        link(file(tree, LISTS), other.file(tree, LISTS));
        link(file(tree, TREES), other.file(tree, TREES));
    }

    private static void link(Path source, Path target) throws IOException {
        if (Files.exists(target)) {
            return;
        }
        Files.createDirectories(target.resolveSibling(""));
        try {
            Files.createLink(target, source);
        } catch (IOException _) {
            // An administrator has mounted another file system there.
            Files.copy(source, target);
        }
    }

    /** Deletes the content that the given trees do not refer to and that has been unused for {@link #RETENTION}. */
    void retain(Set<StackFileTree> referenced) throws IOException {
        for (StackFileTree tree : referenced) {
            var _ = useIndex(tree);
        }
        Instant expiry = clock.instant().minus(RETENTION);
        for (Path directory : list(root)) {
            lock.lock();
            try {
                if (directory.endsWith(INCOMING)) {
                    deleteUnused(directory, Set.of(), expiry);
                } else {
                    retainInStack(directory, expiry);
                }
            } finally {
                lock.unlock();
            }
        }
    }

    private static void retainInStack(Path stack, Instant expiry) throws IOException {
        deleteUnused(stack.resolve(TREES), Set.of(), expiry);
        Set<Path> trees =
                list(stack.resolve(TREES)).stream().map(Path::getFileName).collect(Collectors.toSet());
        deleteUnused(stack.resolve(LISTS), trees, expiry);
        Set<Path> parts = new HashSet<>();
        for (Path list : list(stack.resolve(LISTS))) {
            readList(list).forEach(part -> parts.add(Path.of(name(part.digest()))));
        }
        deleteUnused(stack.resolve(PARTS), parts, expiry);
        if (parts.isEmpty()
                && list(stack.resolve(LISTS)).isEmpty()
                && list(stack.resolve(PARTS)).isEmpty()) {
            AtomicFiles.deleteTree(stack);
        }
    }

    private static void deleteUnused(Path directory, Set<Path> needed, Instant expiry) throws IOException {
        for (Path file : list(directory)) {
            try {
                if (!needed.contains(file.getFileName())
                        && Files.getLastModifiedTime(file).toInstant().isBefore(expiry)) {
                    Files.delete(file);
                }
            } catch (NoSuchFileException _) {
                // An upload has ended meanwhile.
            }
        }
    }

    private Path newIncomingFile() throws IOException {
        PrivateFiles.createDirectory(root);
        if (Files.getFileStore(root).getUsableSpace() < FREE_BYTES_MIN) {
            throw new IOException("less than " + (FREE_BYTES_MIN >> 20) + " MiB are free in " + root
                    + " on this manager; free up disk space");
        }
        return Files.createDirectories(root.resolve(INCOMING))
                .resolve(UUID.randomUUID().toString());
    }

    private static void receive(InputStream content, Path file, String kind, String digest, long bytesMax)
            throws IOException {
        MessageDigest sha256 = NativeSha256.find().orElseGet(Digests::sha256);
        byte[] buffer = new byte[BUFFER_BYTES];
        try (FileChannel out = FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            long total = 0;
            int count;
            while ((count = content.readNBytes(buffer, 0, buffer.length)) > 0) {
                total += count;
                if (total > bytesMax) {
                    throw new InvalidContentException(
                            "invalid " + kind + " " + digest + ": larger than " + (bytesMax >> 20) + " MiB");
                }
                sha256.update(buffer, 0, count);
                ByteBuffer left = ByteBuffer.wrap(buffer, 0, count);
                while (left.hasRemaining()) {
                    out.write(left);
                }
            }
            String actual = Digests.format(sha256.digest());
            if (!actual.equals(digest)) {
                throw new InvalidContentException(
                        "invalid " + kind + " " + digest + ": its content has the digest " + actual);
            }
            out.force(true);
        }
    }

    private void commit(Path received, Path target) throws IOException {
        Path directory = target.resolveSibling("");
        lock.lock();
        try {
            if (!Files.isDirectory(directory)) {
                Files.createDirectories(directory);
                DiskSync.directory(directory.resolveSibling(""));
                DiskSync.directory(root);
                DiskSync.directory(root.resolveSibling(""));
            }
            Files.setLastModifiedTime(received, FileTime.from(clock.instant()));
            Files.move(received, target, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            lock.unlock();
        }
        DiskSync.directory(directory);
    }

    private boolean touch(Path file) throws IOException {
        lock.lock();
        try {
            Instant now = clock.instant();
            // Update the timestamp only occasionally, to reduce wear on SD cards.
            if (Files.getLastModifiedTime(file).toInstant().isBefore(now.minus(RETENTION.dividedBy(6)))) {
                Files.setLastModifiedTime(file, FileTime.from(now));
            }
            return true;
        } catch (NoSuchFileException _) {
            return false;
        } finally {
            lock.unlock();
        }
    }

    private static List<FileTree.Part> readList(Path file) throws IOException {
        return Files.readAllLines(file, StandardCharsets.US_ASCII).stream()
                .map(line -> line.split(" ", 2))
                .map(fields -> new FileTree.Part(fields[0], Integer.parseInt(fields[1])))
                .toList();
    }

    private static long size(Path file) throws IOException {
        try {
            return Files.size(file);
        } catch (NoSuchFileException _) {
            return -1;
        }
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.toList();
        } catch (NoSuchFileException _) {
            return List.of();
        }
    }

    private Path file(StackFileTree tree, String kind) {
        return file(tree.stack(), kind, tree.digest());
    }

    private Path file(String stack, String kind, String digest) {
        return directory(stack).resolve(kind).resolve(name(digest));
    }

    /** A stack's name is a label value, and so may be any text. */
    private Path directory(String stack) {
        return root.resolve(name(Digests.of(stack.getBytes(StandardCharsets.UTF_8))));
    }

    private static String name(String digest) {
        if (!ShippedFiles.isDigest(digest)) {
            throw new IllegalArgumentException("invalid digest " + digest);
        }
        return digest.substring("sha256:".length());
    }
}
