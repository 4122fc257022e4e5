package io.skep.containerd;

import io.grpc.StatusRuntimeException;
import io.skep.containerd.types.Descriptor;
import io.skep.containerd.types.Mount;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A layer that was extracted before the layers below it, so that the layers of an image can use several cores.
 *
 * <p>With overlayfs, extraction reads the lower layers for one purpose: a directory that the archive uses without
 * listing it gets its owner and mode from them. Where that would make a difference, the staged files are not used.
 */
public final class StagedLayer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(StagedLayer.class);

    /** File times come from a coarser clock, and some file systems round them to seconds. */
    private static final Duration TIME_TOLERANCE = Duration.ofSeconds(2);

    private static final Map<String, Object> DEFAULT_DIRECTORY = Map.of("mode", 040755, "uid", 0, "gid", 0);

    private final LayerStore layers;
    private final String key;
    private final Path directory;
    private final String diffId;

    /** Relative paths of the directories without an archive entry. May include false positives. */
    private final List<Path> unlistedDirectories;

    private StagedLayer(LayerStore layers, String key, Path directory, String diffId, List<Path> unlistedDirectories) {
        this.layers = layers;
        this.key = key;
        this.directory = directory;
        this.diffId = diffId;
        this.unlistedDirectories = unlistedDirectories;
    }

    /** Extracts a layer. Returns empty on failure, leaving the sequential extraction to report the error. */
    public static Optional<StagedLayer> extract(LayerStore layers, Descriptor layer, Lease lease) {
        if (!layers.snapshotter().equals("overlayfs")) {
            return Optional.empty();
        }
        String key = "stage-" + UUID.randomUUID();
        try {
            Path directory = LayerStore.upperDirectory(
                    layers.prepare(key, "", lease.interceptor()).getFirst());
            // containerd writes into an overlay's upper directory directly, and keeps the whiteouts. In a user
            // namespace it would mount the overlay and lose them, but this one cannot be mounted.
            Mount upperOnly = Mount.newBuilder()
                    .setType("overlay")
                    .setSource("overlay")
                    .addOptions("upperdir=" + directory)
                    .build();
            Instant start = Instant.now().minus(TIME_TOLERANCE);
            String diffId = layers.apply(layer, List.of(upperOnly), lease);
            return Optional.of(new StagedLayer(layers, key, directory, diffId, modifiedSince(directory, start)));
        } catch (IOException | UncheckedIOException | StatusRuntimeException e) {
            LOG.debug("failed to extract layer {} ahead of its parent: {}", layer.getDigest(), e.getMessage());
            discard(layers, key);
            return Optional.empty();
        }
    }

    /** A directory with an archive entry has that entry's mtime; any other has the time of extraction. */
    private static List<Path> modifiedSince(Path root, Instant start) throws IOException {
        try (Stream<Path> found = Files.find(
                root,
                Integer.MAX_VALUE,
                (path, file) -> file.isDirectory()
                        && !path.equals(root)
                        && file.lastModifiedTime().toInstant().isAfter(start))) {
            return found.map(root::relativize).toList();
        }
    }

    /**
     * Moves the files into an empty snapshot and returns their diff ID, or nothing if they do not fit on its parent.
     */
    Optional<String> moveInto(Mount snapshot) throws IOException {
        for (Path lower : LayerStore.lowerDirectories(snapshot)) {
            for (Path unlisted : unlistedDirectories) {
                if (hasOwnAttributes(lower.resolve(unlisted))) {
                    return Optional.empty();
                }
            }
        }
        Path upper = LayerStore.upperDirectory(snapshot);
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            for (Path entry : entries) {
                Files.move(entry, upper.resolve(entry.getFileName()), StandardCopyOption.ATOMIC_MOVE);
            }
        }
        return Optional.of(diffId);
    }

    private static boolean hasOwnAttributes(Path path) throws IOException {
        return Files.exists(path, LinkOption.NOFOLLOW_LINKS)
                && (!Files.readAttributes(path, "unix:mode,uid,gid", LinkOption.NOFOLLOW_LINKS)
                                .equals(DEFAULT_DIRECTORY)
                        || LinuxFiles.hasExtendedAttributes(path));
    }

    private static void discard(LayerStore layers, String key) {
        try {
            layers.discard(key);
        } catch (StatusRuntimeException e) {
            LOG.debug("snapshot {} stays until its lease ends: {}", key, e.getMessage());
        }
    }

    @Override
    public void close() {
        discard(layers, key);
    }
}
