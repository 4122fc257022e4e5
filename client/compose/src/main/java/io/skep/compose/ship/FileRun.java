package io.skep.compose.ship;

import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Part;
import io.skep.compose.ship.TreeListing.Listed;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.linux.NativeSha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Consecutive entries of a tree that share their parts with no others, and so are hashed and cached together.
 *
 * <p>A large file is a run by itself. A run of small files ends depending on the hash of their paths, so that changing
 * one file does not affect the other runs.
 */
record FileRun(Path base, List<Listed> files, long bytes) {
    static final int PART_BYTES = 4 << 20;

    private static final int LARGE_FILE_BYTES = 1 << 20;
    private static final int BYTES_MIN = 256 << 10;
    private static final int END_MASK = 63;
    private static final int BUFFER_BYTES = 128 << 10;
    private static final int DIGEST_BYTES = 32;
    private static final byte PLAIN = 0;
    private static final byte LFS_POINTER = 1;
    private static final byte ENCRYPTED = 2;

    /** The entries with their digests, their parts, and the paths of the {@link StandInFiles} among them. */
    record Hashed(List<Entry> entries, List<Part> parts, List<String> lfsPointers, List<String> encrypted) {}

    static List<FileRun> split(Path base, List<Listed> files) {
        List<FileRun> runs = new ArrayList<>();
        int first = 0;
        long bytes = 0;
        for (int next = 1; next <= files.size(); next++) {
            Entry entry = files.get(next - 1).entry();
            bytes += entry.size();
            if (next == files.size()
                    || entry.size() >= LARGE_FILE_BYTES
                    || files.get(next).entry().size() >= LARGE_FILE_BYTES
                    || (entry.kind() == FileTree.Kind.FILE
                            && bytes % PART_BYTES >= BYTES_MIN
                            && (entry.path().hashCode() & END_MASK) == 0)) {
                runs.add(new FileRun(base, files.subList(first, next), bytes));
                first = next;
                bytes = 0;
            }
        }
        return runs;
    }

    /** Reads the files, unless the cache has their digests. */
    Hashed hash(ProjectDigestCache cache, LongConsumer progress) throws IOException {
        List<Listed> nonEmpty =
                files.stream().filter(file -> file.entry().size() > 0).toList();
        if (nonEmpty.isEmpty()) {
            return decode(ByteBuffer.allocate(0));
        }
        ByteBuffer key = key(nonEmpty);
        ByteBuffer digests = cache.find(key);
        if (digests == null) {
            boolean tracked = nonEmpty.stream()
                    .allMatch(file -> cache.track(base.resolve(file.entry().path()), file.stamp()));
            digests = read(nonEmpty, progress);
            if (tracked) {
                cache.put(key, digests);
            }
        }
        return decode(digests);
    }

    private static ByteBuffer key(List<Listed> nonEmpty) {
        byte[] stamps = new byte[nonEmpty.size() * 6 * Long.BYTES];
        ByteBuffer out = ByteBuffer.wrap(stamps);
        for (Listed file : nonEmpty) {
            out.putLong(file.entry().path().hashCode()).putLong(file.entry().size());
            FileStamp stamp = file.stamp();
            if (stamp != null) {
                out.putLong(stamp.device()).putLong(stamp.inode());
                out.putLong(stamp.modifiedNanos()).putLong(stamp.changedNanos());
            }
        }
        return ByteBuffer.wrap(Digests.sha256().digest(stamps));
    }

    /** Returns the digest of each part, followed by the digest and the kind of content of each file. */
    private ByteBuffer read(List<Listed> nonEmpty, LongConsumer progress) throws IOException {
        int filesStart = Math.toIntExact(Math.ceilDiv(bytes, PART_BYTES) * DIGEST_BYTES);
        ByteBuffer digests = ByteBuffer.allocate(filesStart + nonEmpty.size() * (DIGEST_BYTES + 1));
        ByteBuffer ofFiles = digests.duplicate().position(filesStart);
        MessageDigest partHash = sha256();
        MessageDigest fileHash = sha256();
        byte[] buffer = new byte[BUFFER_BYTES];
        long done = 0;
        for (Listed file : nonEmpty) {
            Entry entry = file.entry();
            byte[] head = new byte[StandInFiles.headBytes(entry.size())];
            try (InputStream in = Files.newInputStream(base.resolve(entry.path()))) {
                for (long offset = 0; offset < entry.size(); ) {
                    int count = (int)
                            Math.min(Math.min(BUFFER_BYTES, PART_BYTES - done % PART_BYTES), entry.size() - offset);
                    if (in.readNBytes(buffer, 0, count) < count) {
                        throw changed(base, entry);
                    }
                    if (offset < head.length) {
                        System.arraycopy(buffer, 0, head, (int) offset, Math.min(count, head.length - (int) offset));
                    }
                    fileHash.update(buffer, 0, count);
                    partHash.update(buffer, 0, count);
                    offset += count;
                    done += count;
                    if (done % PART_BYTES == 0 || done == bytes) {
                        digests.put(partHash.digest());
                    }
                    progress.accept(count);
                }
            }
            ofFiles.put(fileHash.digest());
            ofFiles.put(
                    StandInFiles.isLfsPointer(head)
                            ? LFS_POINTER
                            : SopsDecryptor.isEncrypted(head) ? ENCRYPTED : PLAIN);
        }
        return digests.rewind();
    }

    private Hashed decode(ByteBuffer digests) {
        Hashed hashed =
                new Hashed(new ArrayList<>(files.size()), new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (long left = bytes; left > 0; left -= PART_BYTES) {
            hashed.parts().add(new Part(digest(digests), (int) Math.min(left, PART_BYTES)));
        }
        for (Listed file : files) {
            Entry entry = file.entry();
            if (entry.size() > 0) {
                entry = Entry.file(entry.path(), entry.mode(), entry.size(), digest(digests));
                switch (digests.get()) {
                    case LFS_POINTER -> hashed.lfsPointers().add(entry.path());
                    case ENCRYPTED -> hashed.encrypted().add(entry.path());
                    default -> {}
                }
            } else if (entry.kind() == FileTree.Kind.FILE) {
                entry = Entry.file(entry.path(), entry.mode(), 0, Digests.of(new byte[0]));
            }
            hashed.entries().add(entry);
        }
        return hashed;
    }

    private static String digest(ByteBuffer digests) {
        byte[] binary = new byte[DIGEST_BYTES];
        digests.get(binary);
        return Digests.format(binary);
    }

    static IOException changed(Path base, Entry entry) {
        return new IOException(base.resolve(entry.path()).normalize() + " changed during the deployment; deploy again");
    }

    static MessageDigest sha256() {
        return NativeSha256.find().orElseGet(Digests::sha256);
    }
}
