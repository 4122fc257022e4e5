package io.skep.node;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** The background threads of a {@link RunningNode}, and the signal that stops them. Thread-safe. */
final class NodeThreads {
    private final CountDownLatch stop = new CountDownLatch(1);
    private final List<Thread> threads = new ArrayList<>();

    /** The body of a background thread. */
    interface BackgroundTask {
        void run() throws InterruptedException;
    }

    void start(String name, BackgroundTask task) {
        Thread thread = Thread.ofVirtual().name(name).unstarted(() -> {
            try {
                task.run();
            } catch (InterruptedException e) {
                // The node is closed.
            }
        });
        synchronized (threads) {
            threads.removeIf(old -> !old.isAlive() && old.getState() == Thread.State.TERMINATED);
            threads.add(thread);
        }
        thread.start();
    }

    boolean isStopping() {
        return stop.getCount() == 0;
    }

    /** Waits for the stop signal; returns false on timeout. */
    boolean awaitStop(Duration timeout) throws InterruptedException {
        return stop.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    void signalStop() {
        stop.countDown();
    }

    void interruptAll() {
        synchronized (threads) {
            threads.forEach(Thread::interrupt);
        }
    }
}
