package io.skep.engine.container;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A client attached to the streams of a container's current run or, if there is none, of its next run. Thread-safe. */
public final class ContainerAttachment implements AutoCloseable {
    private final ProcessOutput.Listener listener;
    private final boolean stdinOnce;
    private final Runnable onDetachKeys;
    private final Consumer<ContainerAttachment> onClose;

    /** Completes with null if the client leaves before a run starts. */
    private final CompletableFuture<@Nullable ContainerRun> joined = new CompletableFuture<>();

    private @Nullable AutoCloseable subscription;
    private boolean closed;

    ContainerAttachment(
            ProcessOutput.Listener listener,
            boolean stdinOnce,
            Runnable onDetachKeys,
            Consumer<ContainerAttachment> onClose) {
        this.listener = listener;
        this.stdinOnce = stdinOnce;
        this.onDetachKeys = onDetachKeys;
        this.onClose = onClose;
    }

    synchronized void join(ContainerRun run) {
        if (!closed) {
            subscription = run.listen(listener);
            joined.complete(run);
        }
    }

    /** Notifies the client that no run will follow. */
    void endOutput() {
        listener.end();
    }

    /**
     * Writes to the container's stdin, after waiting for the container to start.
     *
     * @return false if the container no longer reads its stdin
     */
    public boolean writeInput(byte[] bytes, int offset, int length) throws IOException, InterruptedException {
        ContainerRun run = awaitRun();
        return run != null && run.writeInput(bytes, offset, length);
    }

    /** Signals EOF from the client. With StdinOnce, this closes the container's stdin. */
    public void closeInput() throws InterruptedException {
        ContainerRun run = stdinOnce ? awaitRun() : null;
        if (run != null) {
            run.closeInput();
        }
    }

    private @Nullable ContainerRun awaitRun() throws InterruptedException {
        try {
            return joined.get();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Reports that the client typed its detach keys. */
    public void detached() {
        onDetachKeys.run();
    }

    /** Detaches the client and unblocks a write that is waiting for the container to start. */
    @Override
    public void close() throws Exception {
        AutoCloseable active;
        synchronized (this) {
            closed = true;
            active = subscription;
        }
        onClose.accept(this);
        joined.complete(null);
        if (active != null) {
            active.close();
        }
    }
}
