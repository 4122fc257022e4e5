package io.skep.engine.gate;

import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Finds where on the host the files of a mount are, so that two spellings of one directory compare as equal.
 *
 * <p>A file server that hangs must not block the containers that do not use it. So a path that is not resolved in time
 * counts as it is spelled, and occupies one thread until its server responds. Thread-safe.
 */
final class DataLocations {
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(5);

    /**
     * A directory or file.
     *
     * @param path without symbolic links; relative for a volume that has no path on the host
     * @param inode identifies it also below another mount point; null if it was not found
     */
    record Location(Path path, @Nullable Object inode) {
        boolean exists() {
            return inode != null;
        }

        boolean isSameAs(Location other) {
            return path.equals(other.path) || (inode != null && inode.equals(other.inode));
        }

        boolean overlaps(Location other) {
            return isSameAs(other) || path.startsWith(other.path) || other.path.startsWith(path);
        }
    }

    private record Lookup(Path source, String below) {
        Location spelled() {
            return new Location(source.resolve(below).normalize(), null);
        }
    }

    private final Function<String, @Nullable Volume> volumes;
    private final Map<Lookup, CompletableFuture<Location>> pending = new ConcurrentHashMap<>();

    DataLocations(Function<String, @Nullable Volume> volumes) {
        this.volumes = volumes;
    }

    /** @param below a relative path in the mount */
    Location of(MountPoint mount, String below) {
        return locate(new Lookup(
                Writers.isVolume(mount) ? pathOfVolume(mount.getName()) : Path.of(mount.getSource()),
                Path.of(mount.getSubpath(), below).toString()));
    }

    /** @param source the name of a volume, or an absolute host path */
    Location of(String source) {
        return locate(new Lookup(source.startsWith("/") ? Path.of(source) : pathOfVolume(source), ""));
    }

    private Path pathOfVolume(String name) {
        Volume volume = volumes.apply(name);
        if (volume == null || volume.getMountpoint().isEmpty()) {
            return Path.of(name);
        }
        List<String> options = List.of(volume.getOptionsOrDefault("o", "").split(",", -1));
        String device = volume.getOptionsOrDefault("device", "");
        boolean bind = device.startsWith("/") && (options.contains("bind") || options.contains("rbind"));
        return Path.of(bind ? device : volume.getMountpoint());
    }

    private Location locate(Lookup lookup) {
        if (!lookup.source().isAbsolute()) {
            return lookup.spelled();
        }
        CompletableFuture<Location> started = new CompletableFuture<>();
        CompletableFuture<Location> earlier = pending.putIfAbsent(lookup, started);
        if (earlier != null) {
            return earlier.join();
        }
        // Not a virtual thread, which would block its carrier in the kernel.
        Thread.ofPlatform().name("data-location").daemon().start(() -> {
            Location found = resolve(lookup);
            pending.remove(lookup);
            started.complete(found);
        });
        return started.completeOnTimeout(lookup.spelled(), LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    private static Location resolve(Lookup lookup) {
        Path path = lookup.spelled().path();
        try {
            // A link inside the mount points into the container, not into the host.
            path = HostPath.resolve(lookup.source()).resolve(lookup.below()).normalize();
            return new Location(
                    path,
                    Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
                            .fileKey());
        } catch (IOException _) {
            return new Location(path, null);
        }
    }
}
