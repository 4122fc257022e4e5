package io.skep.engine.copy;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Tells whether a tree has changed, without reading its files and without ordering any times. Thread-safe. */
public final class TreeFingerprint {
    /** A library is not worth a second scan in each pass: its old data becomes the base of the reverse copy. */
    private static final int ENTRIES_MAX = 50_000;

    /** Counting their entries again would slow each pass by a third. */
    private final Set<Path> tooLarge = ConcurrentHashMap.newKeySet();

    /** Returns nothing for a tree that has ever been too large, or that cannot be read. */
    public Optional<ByteString> of(Path root) {
        if (tooLarge.contains(root)) {
            return Optional.empty();
        }
        try (Stream<Path> walk = Files.walk(root)) {
            // Other file systems may let a file change without its time.
            if (!ChangeFinder.hasExactTimes(Files.getFileStore(root).type())) {
                return Optional.empty();
            }
            List<Path> paths = walk.limit(ENTRIES_MAX + 1).sorted().toList();
            if (paths.size() > ENTRIES_MAX) {
                tooLarge.add(root);
                return Optional.empty();
            }
            Hasher hash = Hashing.murmur3_128().newHasher();
            for (Path path : paths) {
                Map<String, Object> status =
                        Files.readAttributes(path, "unix:ino,size,ctime", LinkOption.NOFOLLOW_LINKS);
                hash.putUnencodedChars(root.relativize(path) + "\0" + new TreeMap<>(status));
            }
            return Optional.of(ByteString.copyFrom(hash.hash().asBytes()));
        } catch (IOException | UncheckedIOException _) {
            return Optional.empty();
        }
    }
}
