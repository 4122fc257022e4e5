package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.file.HostMounts;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Prevents containers from using the mount point of a cluster or network file system while it is not mounted.
 *
 * <p>Until it is mounted, the mount point is an ordinary directory. A container would find its data missing and write
 * new data to the local disk, where the mount later hides it. Mount points are read from the host's configuration on
 * each check ({@link DeclaredMount}).
 */
final class SharedMountGuard {
    static final SharedMountGuard OF_HOST = new SharedMountGuard(Path.of("/etc"));

    /** The kernel's symlink limit. */
    private static final int LINKS_MAX = 40;

    private final Path settings;

    /** @param settings the host's {@code /etc} */
    SharedMountGuard(Path settings) {
        this.settings = settings;
    }

    /**
     * Checks that the shared file systems containing a path are mounted. The path need not exist.
     *
     * @throws EngineException UNAVAILABLE if one is not
     */
    void requireMounted(String source) {
        try {
            List<DeclaredMount> shared = DeclaredMount.all(settings).stream()
                    .filter(DeclaredMount::isAwaited)
                    .toList();
            if (shared.isEmpty() || !source.startsWith("/")) {
                return;
            }
            NetworkShares.runOnPlatformThread(() -> {
                List<Path> points = shared.stream().map(DeclaredMount::target).toList();
                Path real = resolve(Path.of(source), points);
                for (DeclaredMount mount : shared) {
                    Path target = resolve(mount.target(), points);
                    if (real.startsWith(target)) {
                        require(mount, target);
                    }
                }
            });
        } catch (IOException e) {
            throw EngineException.internal("failed to check whether " + source + " is mounted: " + e.getMessage(), e);
        }
    }

    /** Returns whether a path, which need not exist, lies in a shared file system. May block on its server. */
    boolean isShared(Path path) throws IOException {
        Path real = resolve(path, List.of());

        return MergedDisks.isShared(HostMounts.containing(real))
                || DeclaredMount.all(settings).stream()
                        .anyMatch(mount -> mount.isShared() && real.startsWith(mount.target()));
    }

    /** Like {@link #isShared}, for a path whose file system is not mounted or does not respond. */
    boolean isDeclaredShared(Path path) throws IOException {
        List<DeclaredMount> awaited = DeclaredMount.all(settings).stream()
                .filter(DeclaredMount::isAwaited)
                .toList();
        List<Path> points = awaited.stream().map(DeclaredMount::target).toList();
        for (DeclaredMount mount : awaited) {
            if (mount.isShared() && resolve(path, points).startsWith(resolve(mount.target(), points))) {
                return true;
            }
        }
        return false;
    }

    private static void require(DeclaredMount mount, Path target) throws IOException {
        String declared = " (" + (mount.type().isEmpty() ? "" : mount.type() + " ") + "in " + mount.sourceFile() + ")";
        if (!HostMounts.isMounted(target)) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    target + " is not mounted" + declared + ": mount it on this node, or remove the entry");
        }
        try {
            // Triggers an automount, and detects a FUSE mount whose process has died.
            LinuxFiles.close(LinuxFiles.open(target, LinuxFiles.O_RDONLY | LinuxFiles.O_NONBLOCK));
        } catch (LinuxException e) {
            // A server that denies access to root is still responding.
            if (e.errno() != LinuxException.EACCES && e.errno() != LinuxException.EPERM) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        target + " is not responding" + declared + ": " + e.getMessage()
                                + "; check its servers, or remount it on this node",
                        e);
            }
        }
    }

    /**
     * Resolves symlinks, including dangling ones.
     *
     * @param points mount points that are not accessed while mounted, so that a hung server blocks only its own users
     */
    static Path resolve(Path path, List<Path> points) throws IOException {
        Path rest = path;
        Path real = Path.of("/");
        int links = 0;
        int next = 0;
        while (next < rest.getNameCount()) {
            Path step = real.resolve(rest.getName(next++)).normalize();
            boolean mounted = points.contains(step) && HostMounts.isMounted(step);
            if (!mounted && Files.isSymbolicLink(step) && links++ < LINKS_MAX) {
                Path end = real.resolve(Files.readSymbolicLink(step));
                rest = next < rest.getNameCount() ? end.resolve(rest.subpath(next, rest.getNameCount())) : end;
                real = Path.of("/");
                next = 0;
            } else {
                real = step;
            }
        }
        return real;
    }
}
