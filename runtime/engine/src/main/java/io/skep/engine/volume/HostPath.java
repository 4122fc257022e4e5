package io.skep.engine.volume;

import io.skep.common.EngineException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The state of a path that a bind mount may use as its source.
 *
 * @param shared whether it lies in a network or cluster file system, mounted or only declared
 */
public record HostPath(boolean exists, boolean shared) {
    /** Inspects a path. Blocks while its file server does not respond. */
    public static HostPath of(String path) throws IOException {
        try {
            SharedMountGuard.OF_HOST.requireMounted(path);
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.UNAVAILABLE) {
                throw e;
            }
            return new HostPath(false, true);
        }
        AtomicBoolean exists = new AtomicBoolean();
        AtomicBoolean shared = new AtomicBoolean();
        NetworkShares.runOnPlatformThread(() -> {
            exists.set(Files.exists(Path.of(path)));
            shared.set(SharedMountGuard.OF_HOST.isShared(Path.of(path)));
        });
        return new HostPath(exists.get(), shared.get());
    }

    /** Resolves the symbolic links in a path, including dangling ones. */
    public static Path resolve(Path path) throws IOException {
        return SharedMountGuard.resolve(path, List.of());
    }

    /** Returns whether a file system type is a network, cluster or FUSE one. */
    public static boolean isSharedType(String type) {
        return DeclaredMount.isSharedType(type);
    }

    /** Returns the mount points in the host's fstab and mount units. */
    public static List<Path> declaredMountPoints() throws IOException {
        return DeclaredMount.all(Path.of("/etc")).stream()
                .map(DeclaredMount::target)
                .toList();
    }
}
