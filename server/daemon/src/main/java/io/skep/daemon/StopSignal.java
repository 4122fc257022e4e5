package io.skep.daemon;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;

/** Tracks shutdown signals: the first starts a graceful shutdown, the second forces the exit. */
final class StopSignal {
    private final CountDownLatch asked = new CountDownLatch(1);
    private final AtomicReference<Thread> stopper = new AtomicReference<>();
    private volatile boolean insisted;

    /** Takes a signal. */
    void raise() {
        if (asked.getCount() == 0) {
            insisted = true;
            Thread waiting = stopper.get();
            if (waiting != null) {
                waiting.interrupt();
            }
        }
        asked.countDown();
    }

    void await() throws InterruptedException {
        asked.await();
    }

    /** The outcome of a shutdown. */
    enum End {
        CLEAN,
        TIMEOUT,
        INSISTED
    }

    /**
     * Runs the graceful shutdown, and abandons it on a timeout or a second signal.
     *
     * @param limit none waits for ever
     */
    End run(Runnable cleanEnd, Optional<Duration> limit) {
        Thread worker = Thread.ofPlatform().daemon().name("stop").unstarted(cleanEnd);
        stopper.set(Thread.currentThread());
        try {
            if (insisted) {
                return End.INSISTED;
            }
            worker.start();
            long millis = limit.map(Duration::toMillis).orElse(Long.MAX_VALUE);
            return worker.join(Duration.ofMillis(millis)) ? End.CLEAN : End.TIMEOUT;
        } catch (InterruptedException _) {
            return End.INSISTED;
        } finally {
            stopper.set(null);
        }
    }
}
