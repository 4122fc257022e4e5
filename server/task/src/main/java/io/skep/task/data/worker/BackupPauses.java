package io.skep.task.data.worker;

import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerStatus;
import io.skep.task.data.lease.LeasedWriters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the containers that backups and copies have paused. A marker file exists throughout each pause, so that a
 * daemon that was killed unpauses the container at its next start. Backups of several volumes may share a pause.
 * Thread-safe.
 */
public final class BackupPauses {
    private static final Logger LOG = LoggerFactory.getLogger(BackupPauses.class);

    private final Supplier<Containers> containers;
    private final Path directory;
    private final Predicate<String> lacksLease;
    private final Map<String, Integer> users = new ConcurrentHashMap<>();
    private final Map<String, Long> sinceNanos = new ConcurrentHashMap<>();

    /** A handle that releases the pause when closed. */
    public interface Pause extends AutoCloseable {
        @Override
        public void close();
    }

    /**
     * Creates the tracker.
     *
     * @param directory for the marker files; it must survive a daemon restart, but not a reboot
     * @param lacksLease whether a container must stay paused until a later {@link #recover}; see {@link LeasedWriters}
     */
    public BackupPauses(Supplier<Containers> containers, Path directory, Predicate<String> lacksLease) {
        this.lacksLease = lacksLease;
        this.containers = containers;
        this.directory = directory;
    }

    /** Unpauses the containers that an earlier daemon left paused. Waits for the engine to start if there are any. */
    public synchronized void recover() throws IOException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                String id = String.valueOf(file.getFileName());
                if (!users.containsKey(id) && !lacksLease.test(id)) {
                    LOG.info(
                            "unpausing a container after an interrupted backup or copy, or a lapsed lease: container.id={}",
                            id);
                    unpause(id);
                }
            }
        }
    }

    /** Returns for how long backups have held a container, or null if none does. Does not block. */
    @Nullable
    public Duration heldFor(Container container) {
        Long since = sinceNanos.get(container.id());
        return since == null ? null : Duration.ofNanos(System.nanoTime() - since);
    }

    /** Pauses containers. A container that the user has already paused is not unpaused afterwards. */
    public synchronized Pause pause(List<Container> wanted) throws IOException {
        List<String> held = new ArrayList<>();
        boolean done = false;
        try {
            Files.createDirectories(directory);
            for (Container container : wanted) {
                boolean running = container.record().getState().getStatus() == ContainerStatus.RUNNING;
                if (running || users.containsKey(container.id()) || Files.exists(directory.resolve(container.id()))) {
                    held.add(container.id());
                    users.merge(container.id(), 1, Integer::sum);
                    sinceNanos.putIfAbsent(container.id(), System.nanoTime());
                }
                if (running) {
                    Files.write(directory.resolve(container.id()), new byte[0]);
                    uninterruptibly(lacksLease.test(container.id()) ? container::pause : container::pauseBriefly);
                }
            }
            done = true;
            return () -> release(held);
        } finally {
            if (!done) {
                release(held);
            }
        }
    }

    private synchronized void release(List<String> ids) {
        for (String id : ids) {
            if (users.computeIfPresent(id, (_, count) -> count == 1 ? null : count - 1) == null) {
                sinceNanos.remove(id);
                if (!lacksLease.test(id)) {
                    uninterruptibly(() -> unpause(id));
                }
            }
        }
    }

    /** A backup is cancelled by an interrupt, which would abandon a call to containerd with an unknown outcome. */
    private static void uninterruptibly(Runnable action) {
        try {
            CompletableFuture.runAsync(action, Thread.ofVirtual()::start).join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    private void unpause(String id) {
        try {
            for (Container container : containers.get().all()) {
                if (container.id().equals(id) && container.record().getState().getStatus() == ContainerStatus.PAUSED) {
                    container.unpause();
                }
            }
            Files.deleteIfExists(directory.resolve(id));
        } catch (EngineException | IOException e) {
            LOG.error("backup: failed to unpause a container; run \"docker unpause {}\": {}", id, e.getMessage());
        }
    }
}
