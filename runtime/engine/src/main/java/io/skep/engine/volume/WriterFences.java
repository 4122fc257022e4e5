package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.runtime.CgroupParent;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Ensures that a shared volume has one writer, also when this daemon is cut off, stopped or dead. Two mechanisms do
 * that independently:
 *
 * <ul>
 *   <li>A lease, which only managers with a quorum renew. A watchdog process kills the writer when it expires.
 *   <li>A {@link VolumeLock} on the shared file system, which a holder process keeps until the writer has exited.
 * </ul>
 *
 * <p>The next writer needs the lock. If the previous one lost it without confirming its exit, the next also waits until
 * that writer's lease must have expired. Thread-safe.
 */
public final class WriterFences {
    private static final String TASK_LABEL = "com.docker.swarm.task.id";

    private final Path directory;
    private final SharedRoot root;
    private final FenceScript script;
    private final Map<String, WriterFence> byTask = new TreeMap<>();

    /**
     * Adopts the fences of an earlier daemon.
     *
     * @param directory for files that do not survive a reboot
     */
    public WriterFences(Path directory, SharedRoot root, CgroupParent cgroups) throws IOException {
        this.directory = directory.toAbsolutePath();
        this.root = root;
        this.script = new FenceScript(this.directory, cgroups);
        if (Files.isDirectory(directory)) {
            try (DirectoryStream<Path> tasks = Files.newDirectoryStream(this.directory, Files::isDirectory)) {
                for (Path task : tasks) {
                    byTask.put(task.getFileName().toString(), new WriterFence(task, root, script));
                }
            }
        }
    }

    /** Returns the leases of periodic copies, which use the same script. */
    public WriterFreezer freezer(Path execRoot) {
        return new WriterFreezer(execRoot, script);
    }

    public SharedRoot root() {
        return root;
    }

    /** Returns the fence of a task, creating it if needed. */
    public synchronized WriterFence open(String taskId) throws IOException {
        WriterFence fence = byTask.get(taskId);
        if (fence == null) {
            fence = new WriterFence(directory.resolve(taskId), root, script);
            byTask.put(taskId, fence);
        }
        return fence;
    }

    public synchronized @Nullable WriterFence find(String taskId) {
        return byTask.get(taskId);
    }

    /** Returns all fences by task ID. */
    public synchronized Map<String, WriterFence> all() {
        return new TreeMap<>(byTask);
    }

    /** Deletes the fence of a task whose container was removed. */
    public synchronized void remove(String taskId) throws IOException {
        WriterFence fence = byTask.remove(taskId);
        if (fence != null) {
            fence.release();
            AtomicFiles.deleteTree(directory.resolve(taskId));
        }
    }

    /** Returns the fence that lets a container write to these volumes, or null. */
    @Nullable
    WriterFence admitting(ContainerRecord container, Collection<String> names) {
        WriterFence fence = find(container.getConfig().getLabelsOrDefault(TASK_LABEL, ""));
        return fence != null && fence.admits(names) ? fence : null;
    }

    /** Like {@link #admitting}, but fails with CONFLICT instead of returning null. */
    WriterFence require(ContainerRecord container, Collection<String> names) {
        WriterFence fence = admitting(container, names);
        if (fence == null) {
            throw EngineException.conflict("shared volume " + String.join(", ", names)
                    + " can be written only by the one service task that holds its lease; mount it read-only, or use"
                    + " a service whose mount has the volume label io.skep.volume=shared");
        }
        return fence;
    }
}
