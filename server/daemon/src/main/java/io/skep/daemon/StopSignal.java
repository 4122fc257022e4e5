package io.skep.daemon;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;

/** Tracks shutdown signals: the first starts a graceful shutdown, the second forces the exit. */
final class StopSignal {
    private final CountDownLatch requested = new CountDownLatch(1);
    private final AtomicReference<Thread> stopper = new AtomicReference<>();
    private volatile boolean forced;

    /** Records a shutdown signal. */
    void raise() {
        if (requested.getCount() == 0) {
            forced = true;
            Thread waiting = stopper.get();
            if (waiting != null) {
                waiting.interrupt();
            }
        }
        requested.countDown();
    }

    void await() throws InterruptedException {
        requested.await();
    }

    /** The outcome of a shutdown. */
    enum Outcome {
        CLEAN,
        TIMEOUT,
        INSISTED
    }

    /**
     * Runs the graceful shutdown, and abandons it on a timeout or a second signal.
     *
     * @param limit empty for no timeout
     */
    Outcome run(Runnable cleanEnd, Optional<Duration> limit) {
        Thread worker = Thread.ofPlatform().daemon().name("stop").unstarted(cleanEnd);
        stopper.set(Thread.currentThread());
        try {
            if (forced) {
                return Outcome.INSISTED;
            }
            worker.start();
            long millis = limit.map(Duration::toMillis).orElse(Long.MAX_VALUE);
            return worker.join(Duration.ofMillis(millis)) ? Outcome.CLEAN : Outcome.TIMEOUT;
        } catch (InterruptedException _) {
            return Outcome.INSISTED;
        } finally {
            stopper.set(null);
        }
    }
}
