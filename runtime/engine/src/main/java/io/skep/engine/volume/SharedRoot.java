package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.engine.file.HostMounts;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The directory {@code shared-volume-root}, and whether a cluster file system is mounted there.
 *
 * <p>An unmounted mount point is an ordinary directory, so the root must be a mount point itself or lie in a network or
 * FUSE mount. The first node stores a random ID in it, by which managers tell file systems apart. That is a symbolic
 * link, because it is created and read atomically and leaves no file descriptor that could block a process spawn.
 *
 * <p>Thread-safe. At most one probe runs, on a platform thread, because it may block in the kernel indefinitely.
 */
public final class SharedRoot {
    public static final Duration CHECK_PERIOD = Duration.ofSeconds(3);

    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
    private static final String ID_LINK = ".skep-id";
    private static final Pattern ID = Pattern.compile("[0-9a-f-]{36}");

    private final @Nullable Path path;
    private final NodeConditions conditions;
    private @Nullable FutureTask<String> probe;
    private volatile String id = "";

    /**
     * Creates a root that is unavailable until it is checked.
     *
     * @param path null if the node has none
     */
    public SharedRoot(@Nullable Path path, NodeConditions conditions) {
        this.path = path;
        this.conditions = conditions;
    }

    /** Returns the file system's ID as of the last check, or the empty string if it is not available. */
    public String id() {
        return id;
    }

    /** Updates {@link #id} and the node condition. Blocks for a few seconds at most. */
    public void check() {
        try {
            var _ = require();
        } catch (EngineException _) {
            // Reported as a condition.
        }
    }

    /**
     * Checks the file system now, and returns the root.
     *
     * @throws EngineException UNAVAILABLE if it is not configured, not mounted or not responding
     */
    Path require() {
        if (path == null) {
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    "this node has no file system for shared volumes; set shared-volume-root in daemon.json");
        }
        String problem;
        try {
            update(path, probe(path).get(PROBE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS), "");
            return path;
        } catch (ExecutionException e) {
            problem = e.getCause() instanceof IOException failure ? failure.getMessage() : e.toString();
        } catch (TimeoutException e) {
            problem = "its file system is not responding";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "interrupted while checking " + path, e);
        }
        String message = "shared-volume-root " + path + " is not available: " + problem;
        update(path, "", message);
        throw new EngineException(EngineException.Kind.UNAVAILABLE, message);
    }

    private synchronized void update(Path root, String found, String problem) {
        boolean replaced = !id.isEmpty() && !id.equals(found);
        id = found;
        // A change of the conditions also sends the ID to the managers.
        if (!problem.isEmpty() || replaced) {
            conditions.raise(new NodeCondition(
                    NodeCondition.Type.SHARED_VOLUME_ROOT,
                    root.toString(),
                    problem.isEmpty() ? "another file system was mounted at " + root : problem,
                    "mount the cluster file system on this node, or check its servers"));
        }
        if (problem.isEmpty()) {
            conditions.clear(NodeCondition.Type.SHARED_VOLUME_ROOT, root.toString());
        }
    }

    private synchronized FutureTask<String> probe(Path root) {
        if (probe == null || probe.isDone()) {
            probe = new FutureTask<>(() -> readId(root));
            Thread.ofPlatform().name("shared-root-probe").daemon().start(probe);
        }
        return probe;
    }

    private static String readId(Path root) throws IOException {
        Path real;
        try {
            // Looking inside triggers an automount.
            real = root.resolve(".").toRealPath();
        } catch (NoSuchFileException e) {
            throw new IOException("the directory does not exist", e);
        }
        HostMounts.MountInfo mount = HostMounts.containing(real);
        if (!DeclaredMount.isSharedType(mount.type()) && (!mount.target().equals(real) || real.getParent() == null)) {
            throw new IOException("no cluster file system is mounted there");
        }
        // Unlike a lookup, statfs is not answered from a cache.
        var _ = Files.getFileStore(real).getTotalSpace();
        Path link = real.resolve(ID_LINK);
        if (!Files.isSymbolicLink(link)) {
            try {
                Files.createSymbolicLink(link, Path.of(UUID.randomUUID().toString()));
            } catch (FileAlreadyExistsException _) {
                // Another node was first.
            }
        }
        String found = Files.isSymbolicLink(link) ? Files.readSymbolicLink(link).toString() : "";
        if (!ID.matcher(found).matches()) {
            throw new IOException(link + " is not the symbolic link that Skep created; restore or delete it");
        }
        return found;
    }
}
