package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.engine.record.StoredManifest;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The manifests of one tree that outlive the daemon. They are a cache: one that is damaged counts as missing, and the
 * tree is then read again.
 */
final class TreeManifestStore {
    private static final String SUMMARY = ".summary";

    private final Path directory;

    TreeManifestStore(Path directory) {
        this.directory = directory;
    }

    TreeManifest create() throws IOException {
        CopyDirectories.create(directory);
        long number = 1
                + CopyDirectories.list(directory).stream()
                        .mapToLong(TreeManifestStore::number)
                        .max()
                        .orElse(0);
        return new TreeManifest(
                storage(number, "rw"),
                StoredManifest.newBuilder().setNumber(number).build());
    }

    /** Makes a finished manifest available to {@link #latest}. */
    void save(TreeManifest manifest) throws IOException {
        manifest.sync();
        AtomicFiles.write(
                directory.resolve(manifest.stored().getNumber() + SUMMARY),
                manifest.stored().toByteArray());
    }

    /** Returns the newest saved manifest with a matching digest. */
    Optional<StoredManifest> latest(Predicate<ByteString> digest) throws IOException {
        return saved().filter(stored -> digest.test(stored.getDigest()))
                .max(Comparator.comparingLong(StoredManifest::getNumber));
    }

    Optional<StoredManifest> oldest() throws IOException {
        return saved().min(Comparator.comparingLong(StoredManifest::getNumber));
    }

    private Stream<StoredManifest> saved() throws IOException {
        List<StoredManifest> saved = new ArrayList<>();
        for (String name : CopyDirectories.list(directory)) {
            try {
                if (name.endsWith(SUMMARY)) {
                    saved.add(StoredManifest.parseFrom(Files.readAllBytes(directory.resolve(name))));
                }
            } catch (InvalidProtocolBufferException e) {
                // It counts as missing.
            }
        }
        return saved.stream().filter(StoredManifest::hasStamps);
    }

    /** Opens a manifest, or a synced part of one; returns null if it is missing. */
    @Nullable
    TreeManifest open(StoredManifest stored) throws IOException {
        long number = stored.getNumber();
        return isIntact(number + TreeManifest.ENTRIES, stored.getBytes(), stored.getChecksum())
                        && isIntact(
                                number + TreeManifest.STAMPS,
                                stored.getStamps().getBytes(),
                                stored.getStamps().getChecksum())
                ? new TreeManifest(storage(number, "r"), stored)
                : null;
    }

    private boolean isIntact(String name, long bytes, long expected) throws IOException {
        CRC32C checksum = new CRC32C();
        byte[] buffer = new byte[RecordOutput.BUFFER_BYTES];
        try (InputStream in = Files.newInputStream(directory.resolve(name))) {
            long left = bytes;
            while (left > 0) {
                int read = in.read(buffer, 0, (int) Math.min(left, buffer.length));
                if (read < 0) {
                    return false;
                }
                checksum.update(buffer, 0, read);
                left -= read;
            }
        } catch (NoSuchFileException e) {
            return false;
        }
        return checksum.getValue() == expected;
    }

    /** Deletes all other manifests. */
    void retain(Collection<StoredManifest> kept) throws IOException {
        CopyDirectories.retain(directory, name -> kept.stream().anyMatch(stored -> stored.getNumber() == number(name)));
    }

    private TreeManifest.Storage storage(long number, String mode) {
        return extension ->
                new RandomAccessFile(directory.resolve(number + extension).toFile(), mode);
    }

    private static long number(String name) {
        return name.matches("[0-9]{1,18}[.].*") ? Long.parseLong(name.substring(0, name.indexOf('.'))) : 0;
    }
}
