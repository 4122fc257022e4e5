package io.skep.engine.container;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The clients that attached to a container while it was not running, and wait for its next run. Thread-safe. */
final class AttachedClients {
    private final Queue<ContainerAttachment> waiting = new ConcurrentLinkedQueue<>();
    private final boolean stdinOnce;
    private final Runnable onDetachKeys;

    /** @param stdinOnce whether the EOF of one client closes the container's stdin */
    AttachedClients(boolean stdinOnce, Runnable onDetachKeys) {
        this.stdinOnce = stdinOnce;
        this.onDetachKeys = onDetachKeys;
    }

    /** Attaches a client to the current run, or queues it for the next one if there is none. */
    ContainerAttachment attach(ProcessOutput.Listener listener, @Nullable ContainerRun current) {
        ContainerAttachment attachment = new ContainerAttachment(listener, stdinOnce, onDetachKeys, waiting::remove);
        if (current == null) {
            waiting.add(attachment);
        } else {
            attachment.join(current);
        }
        return attachment;
    }

    /** Connects the waiting clients to a run before it starts, so that they miss no output. */
    void joinAll(ContainerRun run) {
        drain(attachment -> attachment.join(run));
    }

    /** Ends the output of the waiting clients, because the container was removed. */
    void endAll() {
        drain(ContainerAttachment::endOutput);
    }

    private void drain(Consumer<ContainerAttachment> action) {
        for (ContainerAttachment next = waiting.poll(); next != null; next = waiting.poll()) {
            action.accept(next);
        }
    }
}
