package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class OperationLimitTest {
    private static final Duration NEVER = Duration.ofHours(1);

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private final List<Integer> begun = new CopyOnWriteArrayList<>();

    @AfterEach
    void close() {
        timer.shutdownNow();
    }

    @Test
    void operationsBeyondTheLimitWaitInOrder() throws InterruptedException {
        OperationLimit limit = new OperationLimit(2, NEVER, timer);
        var _ = limit.acquire();
        OperationLimit.Permit second = limit.acquire();
        List<Thread> waiting = new ArrayList<>();
        for (int number = 0; number < 3; number++) {
            waiting.add(begin(limit, number));
        }
        assertThat(begun).isEmpty();
        second.close();
        for (Thread thread : waiting) {
            thread.join();
        }
        assertThat(begun).containsExactly(0, 1, 2);
    }

    @Test
    void aHungOperationStopsCounting() throws InterruptedException {
        OperationLimit limit = new OperationLimit(1, Duration.ofMillis(1), timer);
        var _ = limit.acquire();
        begin(limit, 0).join();
        assertThat(begun).containsExactly(0);
    }

    @Test
    void aPermitIsReturnedOnce() throws InterruptedException {
        OperationLimit limit = new OperationLimit(1, NEVER, timer);
        OperationLimit.Permit first = limit.acquire();
        first.close();
        first.close();
        try (var _ = limit.acquire()) {
            begin(limit, 0);
            assertThat(begun).isEmpty();
        }
    }

    /** Starts an operation, and returns when it waits or has ended. */
    private Thread begin(OperationLimit limit, int number) {
        Thread thread = Thread.ofPlatform().start(() -> {
            try (var _ = limit.acquire()) {
                begun.add(number);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        while (thread.isAlive() && thread.getState() != Thread.State.WAITING) {
            Thread.onSpinWait();
        }
        return thread;
    }
}
