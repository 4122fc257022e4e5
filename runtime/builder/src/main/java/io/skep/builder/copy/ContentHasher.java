package io.skep.builder.copy;

import io.skep.builder.copy.CopySources.Source;
import io.skep.builder.plan.BuildStep;
import io.skep.common.Digests;
import io.skep.engine.file.TreeArchive.Status;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import io.skep.linux.NativeSha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;

/**
 * Computes the content digest of a set of files for cache keys. It covers relative paths, permissions, owners and
 * contents, but not timestamps.
 */
public final class ContentHasher {
    private static final int EXECUTABLE = 0111;
    private static final int CHUNK_BYTES = 64 << 10;

    private static final int LARGE_BYTES = 256 << 10;

    // Separate caches, so that many small files cannot evict large ones. Together they use up to 2 MiB.
    private static final DigestCache<Version> LARGE = new DigestCache<>(5000);
    private static final DigestCache<Version> SMALL = new DigestCache<>(10_000);

    private static final DigestCache<Selection> SELECTIONS = new DigestCache<>(500);

    private record Selection(
            String version, List<String> sources, List<String> excludes, boolean parents, boolean owners) {}

    /** Identifies a version of a file by metadata that the kernel updates on every write. */
    private record Version(long fileSystem, long inode, long sizeBytes, long changedNanos) {}

    private final OrderedDigest digest;
    private final byte[] chunk = new byte[CHUNK_BYTES];
    private final boolean withOwners;

    private ContentHasher(OrderedDigest digest, boolean withOwners) {
        this.digest = digest;
        this.withOwners = withOwners;
    }

    /** Returns the digest of the sources, including file owners if {@code withOwners} is set. */
    public static byte[] digest(CopySources files, List<Source> sources, boolean withOwners) throws IOException {
        try (OrderedDigest digest = new OrderedDigest()) {
            ContentHasher all = new ContentHasher(digest, withOwners);
            for (Source source : sources) {
                String name = source.status().isDirectory() ? "/" : source.baseName();
                all.add(source.targetPath().isEmpty() ? name : source.targetPath(), source.path(), source.status());
                files.walk(source, (file, path, status) -> all.add(path, file, status));
            }
            return digest.finish();
        }
    }

    /**
     * Returns the digest of a step's sources, and reads the files only on a cache miss.
     *
     * @param version must change whenever the files do
     */
    public static byte[] cachedDigest(
            String version, BuildStep.Copy step, boolean withOwners, DigestCache.Loader reading) throws IOException {
        return SELECTIONS.get(
                new Selection(version, step.sources(), step.excludes(), step.parents(), withOwners), reading);
    }

    private void add(String name, Path file, Status status) throws IOException {
        text(name);
        text(Integer.toOctalString(status.mode()));
        if (withOwners) {
            text(status.uid() + ":" + status.gid());
        }
        if (status.isLink()) {
            text(FileNames.decode(Files.readSymbolicLink(file)));
        } else if (status.isFile()) {
            text(Long.toString(status.sizeBytes()));
            Version version =
                    new Version(status.fileSystem(), status.inode(), status.sizeBytes(), status.changedNanos());
            if (status.sizeBytes() < LARGE_BYTES) {
                digest.add(SMALL.get(version, () -> contents(file, status.mode(), chunk)));
            } else {
                digest.addInBackground(
                        () -> LARGE.get(version, () -> contents(file, status.mode(), new byte[CHUNK_BYTES])));
            }
        } else {
            text(Long.toString(status.device()));
        }
    }

    private static byte[] contents(Path file, int mode, byte[] chunk) throws IOException {
        MessageDigest own = NativeSha256.find().orElseGet(Digests::sha256);
        try (InputStream in = Files.newInputStream(file)) {
            int length;
            while ((length = in.read(chunk)) > 0) {
                own.update(chunk, 0, length);
            }
        }
        if ((mode & EXECUTABLE) != 0) {
            own.update(LinuxFiles.extendedAttribute(file, LinuxFiles.CAPABILITY));
        }
        return own.digest();
    }

    private void text(String text) throws IOException {
        byte[] bytes = FileNames.encode(text);
        digest.add(Arrays.copyOf(bytes, bytes.length + 1));
    }
}
