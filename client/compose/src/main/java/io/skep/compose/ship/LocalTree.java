package io.skep.compose.ship;

import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Part;
import io.skep.common.files.FileTreeWriter;
import io.skep.linux.NativeSha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/**
 * A {@link FileTree} of local files. It keeps the index in memory, and rereads a part on demand.
 *
 * <p>A large file has its own parts. Small files share a part, whose boundary depends on the hash of their paths, so
 * that changing one file does not affect the other parts.
 */
public final class LocalTree {
    private static final int PART_BYTES = 4 << 20;
    private static final int LARGE_FILE_BYTES = 1 << 20;
    private static final int RUN_BYTES_MIN = 256 << 10;
    private static final int RUN_END_MASK = 63;

    /** The files exceed the size that the caller allows. */
    public static final class TooLargeException extends IOException {}

    /** Where a part begins: an index into the entries, and an offset in that file. */
    private record Start(int entry, long offset) {}

    private final Path base;
    private final List<Entry> entries;
    private final List<Part> parts = new ArrayList<>();
    private final List<Start> starts = new ArrayList<>();
    private final MessageDigest partHash = sha256();
    private int partBytes;
    private byte[] index = new byte[0];
    private String digest = "";

    private LocalTree(Path base, List<Entry> entries) {
        this.base = base;
        this.entries = entries;
    }

    /**
     * Reads a directory, or a file as a directory that contains it. A missing path gives an empty directory.
     *
     * @param included tests the relative paths; a directory that fails is not entered
     * @param mountPoints the paths that are added without their content
     * @param progress receives the number of bytes of each piece that is read
     */
    public static LocalTree read(
            Path location, Predicate<String> included, Set<String> mountPoints, long bytesMax, LongConsumer progress)
            throws IOException {
        try {
            LocalTree tree = new LocalTree(
                    Files.isRegularFile(location) ? location.resolveSibling(".") : location,
                    TreeListing.list(location, included, mountPoints, bytesMax));
            tree.hash(progress);
            return tree;
        } catch (AccessDeniedException e) {
            throw new IOException("permission denied for " + e.getFile(), e);
        }
    }

    /** Returns the tree of directories and empty files that are given in index order. */
    public static LocalTree withoutContent(List<Entry> entries) throws IOException {
        LocalTree tree = new LocalTree(Path.of(""), new ArrayList<>(entries));
        tree.hash(_ -> {});
        return tree;
    }

    /** Reads the beginning of one of {@link #entries}. Only a file has content. */
    public byte[] head(Entry entry, int bytesMax) throws IOException {
        try (InputStream in = open(entry)) {
            return in.readNBytes(bytesMax);
        }
    }

    private void hash(LongConsumer progress) throws IOException {
        byte[] buffer = new byte[128 << 10];
        MessageDigest fileHash = sha256();
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            if (entry.kind() != FileTree.Kind.FILE) {
                continue;
            }
            boolean large = entry.size() >= LARGE_FILE_BYTES;
            if (large) {
                endPart();
            }
            try (InputStream in = open(entry)) {
                for (long offset = 0; offset < entry.size(); ) {
                    if (partBytes == 0) {
                        starts.add(new Start(i, offset));
                    }
                    int count = (int) Math.min(Math.min(buffer.length, PART_BYTES - partBytes), entry.size() - offset);
                    if (in.readNBytes(buffer, 0, count) < count) {
                        throw changed(entry);
                    }
                    fileHash.update(buffer, 0, count);
                    partHash.update(buffer, 0, count);
                    offset += count;
                    partBytes += count;
                    if (partBytes == PART_BYTES) {
                        endPart();
                    }
                    progress.accept(count);
                }
            }
            entries.set(i, Entry.file(entry.path(), entry.mode(), entry.size(), Digests.format(fileHash.digest())));
            if (large || (partBytes >= RUN_BYTES_MIN && (entry.path().hashCode() & RUN_END_MASK) == 0)) {
                endPart();
            }
        }
        endPart();
        if (parts.size() > FileTree.PARTS_MAX) {
            throw new IOException("it exceeds the limit of " + FileTree.PARTS_MAX + " parts of up to 4 MiB");
        }
        index = FileTreeWriter.index(parts, entries);
        digest = Digests.format(sha256().digest(index));
    }

    private void endPart() {
        if (partBytes > 0) {
            parts.add(new Part(Digests.format(partHash.digest()), partBytes));
            partBytes = 0;
        }
    }

    /** Returns a reusable buffer that fits any part. Allocating one per part would fill the heap's old generation. */
    public static byte[] newPartBuffer() {
        return new byte[PART_BYTES];
    }

    /** Reads one of {@link #parts} into a buffer, and fails if the files have changed since they were read. */
    public ByteBuffer content(int part, byte[] content) throws IOException {
        int size = parts.get(part).size();
        Start start = starts.get(part);
        int filled = 0;
        for (int i = start.entry(); filled < size; i++) {
            Entry entry = entries.get(i);
            long offset = i == start.entry() ? start.offset() : 0;
            int count = (int) Math.min(entry.size() - offset, size - filled);
            try (InputStream in = open(entry)) {
                if (in.skip(offset) < offset || in.readNBytes(content, filled, count) < count) {
                    throw changed(entry);
                }
            }
            filled += count;
        }
        MessageDigest hash = sha256();
        hash.update(content, 0, size);
        if (!Digests.format(hash.digest()).equals(parts.get(part).digest())) {
            throw new IOException("a file in " + base.normalize() + " changed during the deployment; deploy again");
        }
        return ByteBuffer.wrap(content, 0, size);
    }

    private InputStream open(Entry entry) throws IOException {
        return entry.size() == 0 ? InputStream.nullInputStream() : Files.newInputStream(base.resolve(entry.path()));
    }

    private IOException changed(Entry entry) {
        return new IOException(base.resolve(entry.path()).normalize() + " changed during the deployment; deploy again");
    }

    private static MessageDigest sha256() {
        return NativeSha256.find().orElseGet(Digests::sha256);
    }

    public String digest() {
        return digest;
    }

    public byte[] index() {
        return index;
    }

    public List<Entry> entries() {
        return entries;
    }

    public List<Part> parts() {
        return parts;
    }

    /** Whether it is only an empty directory. */
    public boolean isEmpty() {
        return entries.size() == 1;
    }
}
