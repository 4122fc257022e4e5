package io.skep.common;

import org.jspecify.annotations.Nullable;

/**
 * Reports how long a component's operations take. It has a listener only once metrics are scraped, and stores nothing
 * itself. It reads the system's clock, so deterministic code must not use it. Thread-safe.
 */
public final class Timings {
    private volatile @Nullable Listener listener;

    /** The timed operations. The comments name the detail of those that have one. */
    public enum Operation {
        /** The route, such as {@code GET /services/{id}}. */
        API_REQUEST,
        /** {@code create}, {@code start} or {@code delete}. */
        CONTAINER_ACTION,
        /** {@code pull} or {@code delete}. */
        IMAGE_ACTION,
        /** {@code allocate}, {@code connect} or {@code release}. */
        NETWORK_ACTION,
        PASSED_HEALTH_CHECK,
        FAILED_HEALTH_CHECK,
        RAFT_COMMIT,
        RAFT_SNAPSHOT,
        STORE_READ,
        STORE_WRITE
    }

    /** Called on the thread of the operation. Must not block. */
    @FunctionalInterface
    public interface Listener {
        void finished(Operation operation, String detail, long nanos);
    }

    /** Replaces the listener. */
    public void listen(Listener next) {
        listener = next;
    }

    public boolean hasListener() {
        return listener != null;
    }

    /** Reports an operation that began at the given {@link System#nanoTime()}. */
    public void finished(Operation operation, String detail, long startNanos) {
        Listener current = listener;
        if (current != null) {
            current.finished(operation, detail, System.nanoTime() - startNanos);
        }
    }
}
