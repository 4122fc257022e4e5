package io.skep.build;

import io.skep.build.Sources.Source;
import io.skep.common.Digests;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.NativeSha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;

/** Says by one digest what files are: names below what was asked for, permissions, owners, contents, but no times. */
final class TreeDigest {
    private static final int CHUNK_BYTES = 64 << 10;

    private static final int LARGE_BYTES = 256 << 10;

    // Apart, so that many small files drive no large one out; together they take up to 2 MiB.
    private static final KnownDigests<Version> LARGE = new KnownDigests<>(5000);
    private static final KnownDigests<Version> SMALL = new KnownDigests<>(10_000);

    /** A file, by what the kernel changes with each write. */
    private record Version(long fileSystem, long inode, long sizeBytes, long changedNanos) {}

    private final MessageDigest digest = Digests.sha256();
    private final byte[] chunk = new byte[CHUNK_BYTES];
    private final boolean withOwners;

    private TreeDigest(boolean withOwners) {
        this.withOwners = withOwners;
    }

    /** @param withOwners whether it matters whom the files belong to */
    static byte[] of(Sources files, List<Source> sources, boolean withOwners) throws IOException {
        TreeDigest all = new TreeDigest(withOwners);
        for (Source source : sources) {
            String name = source.status().isFolder() ? "/" : source.lastName();
            all.add(source.place().isEmpty() ? name : source.place(), source.path(), source.status());
            files.walk(source, (file, path, status) -> all.add(path, file, status));
        }
        return all.digest.digest();
    }

    private void add(String name, Path file, Status status) throws IOException {
        text(name);
        text(Integer.toOctalString(status.mode()));
        if (withOwners) {
            text(status.uid() + ":" + status.gid());
        }
        if (status.isLink()) {
            text(Files.readSymbolicLink(file).toString());
        } else if (status.isFile()) {
            text(Long.toString(status.sizeBytes()));
            Version version =
                    new Version(status.fileSystem(), status.inode(), status.sizeBytes(), status.changedNanos());
            digest.update((status.sizeBytes() < LARGE_BYTES ? SMALL : LARGE).of(version, () -> contents(file)));
        } else {
            text(Long.toString(status.device()));
        }
    }

    private byte[] contents(Path file) throws IOException {
        MessageDigest own = NativeSha256.find().orElseGet(Digests::sha256);
        try (InputStream in = Files.newInputStream(file)) {
            int length;
            while ((length = in.read(chunk)) > 0) {
                own.update(chunk, 0, length);
            }
        }
        return own.digest();
    }

    private void text(String text) {
        digest.update(text.getBytes(StandardCharsets.UTF_8));
        digest.update((byte) 0);
    }
}
