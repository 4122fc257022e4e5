package io.skep.task;

import io.skep.agent.exec.TaskFailure;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** The cancellation flag of an operation, and the semaphore that wakes it. */
final class Cancellation {
    /** The body of one operation. */
    interface Work {
        void run(Cancellation cancellation) throws TaskFailure, IOException, InterruptedException;
    }

    private final Semaphore wake = new Semaphore(0);
    private volatile boolean requested;
    private @Nullable Thread interruptible;

    void cancel() {
        requested = true;
        wake.release();
        synchronized (this) {
            if (interruptible != null) {
                interruptible.interrupt();
            }
        }
    }

    /** Runs something that may be interrupted at any point. */
    void interruptibly(Work work) throws TaskFailure, IOException, InterruptedException {
        synchronized (this) {
            check();
            interruptible = Thread.currentThread();
        }
        try {
            work.run(this);
        } finally {
            synchronized (this) {
                interruptible = null;
                var _ = Thread.interrupted();
            }
        }
    }

    void check() throws TaskFailure {
        if (requested) {
            throw TaskFailure.temporary("cancelled");
        }
    }

    boolean isRequested() {
        return requested;
    }

    /** Returns the semaphore that the operation waits on, which a cancellation releases too. */
    Semaphore wake() {
        return wake;
    }
}
