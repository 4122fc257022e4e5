package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.containerd.ContainerdTasks;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.MountedRoot;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Opens a container's root file system: that of its process if it runs, and otherwise a temporary mount. */
final class ContainerRoot {
    private final ContainerContext context;
    private final LockedRecord stored;
    private final ContainerdTasks tasks;
    private final Supplier<@Nullable ContainerRun> run;

    ContainerRoot(
            ContainerContext context,
            LockedRecord stored,
            ContainerdTasks tasks,
            Supplier<@Nullable ContainerRun> run) {
        this.context = context;
        this.stored = stored;
        this.tasks = tasks;
        this.run = run;
    }

    /**
     * Runs an action on the root file system. A stopped container cannot start in the meantime.
     *
     * @param withVolumes whether to mount a stopped container's volumes too
     */
    <T> T use(boolean readOnly, boolean withVolumes, ContainerFiles.RootAction<T> action) throws IOException {
        while (true) {
            ContainerRun current;
            stored.lock().lock();
            try {
                if (!stored.isRunning()) {
                    try (MountedRoot mounted = context.mounts()
                            .open(stored.get(), context.layers().verifiedMounts(stored.id()), readOnly, withVolumes)) {
                        return action.apply(mounted.root());
                    }
                }
                current = run.get();
            } finally {
                stored.lock().unlock();
            }
            Optional<ConfinedRoot> running = runningRoot();
            if (running.isPresent()) {
                try (ConfinedRoot root = running.get()) {
                    return action.apply(root);
                }
            }
            awaitExitForFiles(current);
        }
    }

    /** Opens the init process's root directory; empty if the process has exited. */
    private Optional<ConfinedRoot> runningRoot() throws IOException {
        ConfinedRoot root;
        try {
            root = ConfinedRoot.of(
                    Path.of("/proc", Integer.toString(stored.get().getState().getPid()), "root"));
        } catch (LinuxException e) {
            if (tasks.hasExited(stored.id())) {
                return Optional.empty();
            }
            throw e;
        }
        // If it exited before the open, its pid may have been reused.
        if (tasks.hasExited(stored.id())) {
            root.close();
            return Optional.empty();
        }
        return Optional.of(root);
    }

    private void awaitExitForFiles(@Nullable ContainerRun exiting) throws IOException {
        try {
            if (exiting == null || !exiting.awaitExitRecorded(Container.KILL_TIMEOUT)) {
                throw EngineException.conflict("container " + stored.id() + " is exiting");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        }
    }
}
