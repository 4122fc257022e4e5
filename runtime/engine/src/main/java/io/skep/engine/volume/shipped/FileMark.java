package io.skep.engine.volume.shipped;

import io.skep.common.Digests;
import io.skep.common.files.FileTree.Entry;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.NativeSha256;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * The content and mode with which a file was shipped, stored on the file itself. A rename installs both at once, so the
 * mark is right after any crash, and whatever versions were applied in between.
 *
 * @param digest of a file's content or a symlink's target
 * @param mode with the file type
 */
record FileMark(String digest, int mode) {
    /** Short enough to fit into an ext4 inode with its value. */
    private static final String ATTRIBUTE = "trusted.skep.file";

    private static final int DIGEST_BYTES = 32;
    private static final int BUFFER_BYTES = 256 << 10;
    private static final String NO_CONTENT = Digests.of(new byte[0]);

    static FileMark of(Entry entry) {
        return switch (entry.kind()) {
            case DIRECTORY -> new FileMark(NO_CONTENT, FileStatus.TYPE_DIRECTORY | entry.mode());
            case FILE -> new FileMark(entry.digest(), FileStatus.TYPE_REGULAR | entry.mode());
            case SYMLINK ->
                new FileMark(Digests.of(FileNames.encode(entry.target())), FileStatus.TYPE_SYMLINK | entry.mode());
        };
    }

    static @Nullable FileMark read(OpenDirectory directory, String name) throws IOException {
        byte[] value = directory.attribute(name, ATTRIBUTE);
        if (value == null || value.length != DIGEST_BYTES + Character.BYTES) {
            return null;
        }
        return new FileMark(
                "sha256:" + HexFormat.of().formatHex(value, 0, DIGEST_BYTES),
                ByteBuffer.wrap(value).getChar(DIGEST_BYTES));
    }

    void write(OpenDirectory directory, String name) throws IOException {
        directory.setAttribute(
                name,
                ATTRIBUTE,
                ByteBuffer.allocate(DIGEST_BYTES + Character.BYTES)
                        .put(HexFormat.of().parseHex(digest.substring("sha256:".length())))
                        .putChar((char) mode)
                        .array());
    }

    /** Returns whether two marks have the same type and content. */
    boolean hasContentOf(@Nullable FileMark other) {
        return other != null && digest.equals(other.digest) && ((mode ^ other.mode) & FileStatus.TYPE_MASK) == 0;
    }

    /** Returns whether a file was shipped and still has that content. */
    static boolean isPristine(OpenDirectory directory, String name, FileStatus status) throws IOException {
        FileMark mark = read(directory, name);
        return mark != null && mark.hasContentOf(measure(directory, name, status));
    }

    /** Returns the mark that describes a file as it is now. */
    static FileMark measure(OpenDirectory directory, String name, FileStatus status) throws IOException {
        if (status.isSymlink()) {
            return new FileMark(Digests.of(directory.readSymlink(name)), status.mode());
        }
        try (OpenFile file = directory.openFile(name, false)) {
            return new FileMark(file == null ? NO_CONTENT : digest(file), status.mode());
        }
    }

    private static String digest(OpenFile file) throws IOException {
        MessageDigest sha256 = sha256();
        byte[] bytes = new byte[Math.clamp(file.status().sizeBytes(), 1, BUFFER_BYTES)];
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(bytes.length);
            long offset = 0;
            for (int count = file.read(0, buffer); count > 0; count = file.read(offset, buffer)) {
                checkInterrupted();
                MemorySegment.copy(buffer, ValueLayout.JAVA_BYTE, 0, bytes, 0, count);
                sha256.update(bytes, 0, count);
                offset += count;
            }
        }
        return Digests.format(sha256.digest());
    }

    static MessageDigest sha256() {
        return NativeSha256.find().orElseGet(Digests::sha256);
    }

    static void checkInterrupted() throws InterruptedIOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("cancelled");
        }
    }
}
