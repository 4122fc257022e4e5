package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.containerd.ContainerdTasks;
import io.skep.engine.record.ContainerStatus;
import io.skep.image.CommitSource;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Pauses and resumes a container, and keeps that apart from the start of its exec processes. Thread-safe. */
final class ContainerFreezer {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerFreezer.class);

    private final LockedRecord stored;
    private final ContainerdTasks tasks;

    /**
     * Shared by starting exec processes, and exclusive for a pause; taken before the record's lock. A runtime that is
     * frozen in the middle of an exec blocks the shim, which then cannot unpause the container either.
     */
    private final ReentrantReadWriteLock freezeLock = new ReentrantReadWriteLock();

    private volatile CountDownLatch briefPause = new CountDownLatch(0);

    ContainerFreezer(LockedRecord stored, ContainerdTasks tasks) {
        this.stored = stored;
        this.tasks = tasks;
    }

    /** Lets the waiting exec processes go on once the container is no longer paused, whatever has ended the pause. */
    void onRecordSaved() {
        if (stored.status() != ContainerStatus.PAUSED) {
            briefPause.countDown();
        }
    }

    boolean isPausedBriefly() {
        return briefPause.getCount() > 0;
    }

    /** @param brief whether commands wait for the end of the pause, instead of failing or ending it */
    void pause(boolean brief) {
        freezeLock.writeLock().lock();
        stored.lock().lock();
        try {
            stored.requireRunning();
            if (stored.status() == ContainerStatus.PAUSED) {
                throw EngineException.conflict("Container " + stored.id() + " is already paused");
            }
            try {
                tasks.pause(stored.id());
            } catch (EngineException e) {
                throw tasks.hasExited(stored.id()) ? stored.notRunningFailure() : e;
            }
            briefPause = new CountDownLatch(brief ? 1 : 0);
            stored.updateState(state -> state.setStatus(ContainerStatus.PAUSED));
        } finally {
            stored.lock().unlock();
            freezeLock.writeLock().unlock();
        }
        stored.emitEvent("pause", Map.of());
    }

    void unpause() {
        stored.lock().lock();
        try {
            if (stored.status() != ContainerStatus.PAUSED) {
                // Docker responds with 500 rather than 409, and its clients rely on that.
                throw new EngineException(EngineException.Kind.INTERNAL, "Container " + stored.id() + " is not paused");
            }
            tasks.resume(stored.id());
            stored.updateState(state -> state.setStatus(ContainerStatus.RUNNING));
        } finally {
            stored.lock().unlock();
        }
        stored.emitEvent("unpause", Map.of());
    }

    CommitSource.PauseHandle pauseForCommit(boolean requested) {
        if (!requested || stored.status() != ContainerStatus.RUNNING) {
            return () -> {};
        }
        try {
            pause(false);
        } catch (EngineException e) {
            if (tasks.hasExited(stored.id())) {
                return () -> {};
            }
            throw e;
        }
        return () -> {
            try {
                unpause();
            } catch (EngineException e) {
                LOG.debug("container {}: failed to unpause: {}", stored.get().getName(), e.text());
            }
        };
    }

    /** Resumes a paused container so that it receives its signal. The runtime may already have done so. */
    void resumeIfPaused() {
        if (stored.status() != ContainerStatus.PAUSED) {
            return;
        }
        try {
            tasks.resume(stored.id());
        } catch (EngineException e) {
            if (!e.text().contains("not paused") && !e.text().contains("stopped container")) {
                throw e;
            }
        }
    }

    /** Throws if the container's state does not allow an exec process, once a brief pause has ended. */
    void awaitExecAllowed() {
        startExec(() -> {});
    }

    /** Runs the start of an exec process if the container's state allows it. A pause waits for it. */
    void startExec(Runnable start) {
        freezeLock.readLock().lock();
        try {
            awaitBriefPause();
            requireExecAllowed();
            start.run();
        } catch (EngineException e) {
            // containerd's task is deleted before the exit is recorded.
            throw e.kind() == EngineException.Kind.NOT_FOUND && tasks.hasExited(stored.id())
                    ? stored.notRunningFailure()
                    : e;
        } finally {
            freezeLock.readLock().unlock();
        }
    }

    void awaitBriefPause() {
        try {
            if (!briefPause.await(1, TimeUnit.MINUTES)) {
                throw EngineException.conflict("Container " + stored.id()
                        + " is paused for a backup or copy of its data; retry when that has ended");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void requireExecAllowed() {
        switch (stored.status()) {
            case RUNNING -> {}
            case PAUSED ->
                throw EngineException.conflict(
                        "Container " + stored.id() + " is paused, unpause the container before exec");
            case RESTARTING ->
                throw EngineException.conflict(
                        "Container " + stored.id() + " is restarting, wait until the container is running");
            default -> throw stored.notRunningFailure();
        }
    }
}
