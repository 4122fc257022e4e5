package io.skep.cli.transfer;

import com.google.protobuf.ByteString;
import io.skep.common.Digests;
import io.skep.engine.record.TreeBlock;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.engine.record.TreeRecord;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.NativeSha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads local files as the entries and blocks of the copy protocol. */
final class LocalFiles {
    /** The name of the tree in the protocol's paths. */
    static final String ROOT = "data";

    static final int BLOCK_BYTES = 128 << 10;
    static final boolean UNIX =
            FileSystems.getDefault().supportedFileAttributeViews().contains("unix");
    static final boolean LINUX = System.getProperty("os.name", "").equals("Linux");

    private static final byte[] ZEROS = new byte[BLOCK_BYTES];

    private final MessageDigest blockDigest = sha256();
    private final byte[] block = new byte[BLOCK_BYTES];

    /**
     * The status of a file.
     *
     * @param inode identifies a file that has several names; otherwise null
     */
    record Status(
            TreeMetadata metadata,
            Instant accessed,
            @Nullable Object inode) {}

    /** Receives a block that is not all zeros. */
    @FunctionalInterface
    interface BlockVisitor {
        void visit(TreeBlock hash, byte[] content, int length) throws IOException;
    }

    static MessageDigest sha256() {
        return LINUX ? NativeSha256.find().orElseGet(Digests::sha256) : Digests.sha256();
    }

    static int type(TreeMetadata metadata) {
        return metadata.getMode() & FileStatus.TYPE_MASK;
    }

    static ByteString encode(String path) {
        return ByteString.copyFrom(FileNames.encode(path));
    }

    static String decode(ByteString path) {
        return FileNames.decode(path.toByteArray());
    }

    static String text(Path path) {
        return UNIX ? FileNames.decode(path) : path.toString().replace('\\', '/');
    }

    static Path path(String text) {
        return UNIX ? FileNames.path(text) : Path.of(text);
    }

    /** Returns the entries of a directory in the protocol's order. */
    static SortedMap<String, Path> children(Path directory) throws IOException {
        SortedMap<String, Path> children = new TreeMap<>();
        try (Stream<Path> entries = Files.list(directory)) {
            entries.forEach(entry -> children.put(text(Objects.requireNonNull(entry.getFileName())), entry));
        }
        return children;
    }

    /** Windows has no owners and modes, so its files belong to root and are readable by all. */
    static Status status(Path path) throws IOException {
        Map<String, Object> read = Files.readAttributes(
                path,
                (UNIX ? "unix:mode,uid,gid,nlink,rdev," : "basic:")
                        + "size,lastModifiedTime,lastAccessTime,isDirectory,isSymbolicLink,fileKey",
                LinkOption.NOFOLLOW_LINKS);
        boolean directory = Boolean.TRUE.equals(read.get("isDirectory"));
        Instant modified = time(read, "lastModifiedTime");
        int plainMode = directory ? FileStatus.TYPE_DIRECTORY | 0755 : FileStatus.TYPE_REGULAR | 0644;
        TreeMetadata.Builder metadata = TreeMetadata.newBuilder()
                .setMode(UNIX ? (int) number(read, "mode") : plainMode)
                .setUid((int) number(read, "uid"))
                .setGid((int) number(read, "gid"))
                .setDevice(LINUX ? number(read, "rdev") : 0)
                .setModifiedSeconds(modified.getEpochSecond())
                .setModifiedNanos(modified.getNano());
        if (Boolean.TRUE.equals(read.get("isSymbolicLink"))) {
            metadata.setMode(FileStatus.TYPE_SYMLINK | 0777)
                    .setSymlinkTarget(encode(text(Files.readSymbolicLink(path))));
        } else if ((metadata.getMode() & FileStatus.TYPE_MASK) == FileStatus.TYPE_REGULAR) {
            metadata.setSize(number(read, "size"));
        }
        return new Status(
                metadata.build(),
                time(read, "lastAccessTime"),
                !directory && number(read, "nlink") > 1 ? read.get("fileKey") : null);
    }

    private static long number(Map<String, Object> attributes, String name) {
        return attributes.get(name) instanceof Number number ? number.longValue() : 0;
    }

    private static Instant time(Map<String, Object> attributes, String name) {
        return attributes.get(name) instanceof FileTime time ? time.toInstant() : Instant.EPOCH;
    }

    /** Reads {@code size} bytes of a file in blocks. A shorter file is padded with zeros. */
    void readBlocks(Path file, long size, BlockVisitor visitor) throws IOException {
        try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
            for (long index = 0; index * BLOCK_BYTES < size; index++) {
                int length = (int) Math.min(BLOCK_BYTES, size - index * BLOCK_BYTES);
                Arrays.fill(block, in.readNBytes(block, 0, length), length, (byte) 0);
                if (!Arrays.equals(block, 0, length, ZEROS, 0, length)) {
                    blockDigest.update(block, 0, length);
                    ByteString hash = ByteString.copyFrom(blockDigest.digest());
                    visitor.visit(
                            TreeBlock.newBuilder()
                                    .setIndex(index)
                                    .setContent(hash)
                                    .build(),
                            block,
                            length);
                }
            }
        }
    }

    /** Returns an entry's path and metadata, the fields that the tree digest covers. */
    static TreeRecord record(TreeEntry entry) {
        return TreeRecord.newBuilder()
                .setEntry(TreeEntry.newBuilder().setPath(entry.getPath()).setMetadata(entry.getMetadata()))
                .build();
    }

    static TreeRecord record(TreeBlock hash) {
        return TreeRecord.newBuilder().setBlock(hash).build();
    }
}
