package io.skep.gossip;

import java.util.Comparator;
import java.util.PriorityQueue;

/** A queue of scheduled tasks, driven by an external clock. */
final class Timers {
    private record Due(long atMillis, long sequence, Runnable task) {}

    private final PriorityQueue<Due> due =
            new PriorityQueue<>(Comparator.comparingLong(Due::atMillis).thenComparingLong(Due::sequence));
    private long now;
    private long sequence;

    Timers(long nowMillis) {
        this.now = nowMillis;
    }

    long now() {
        return now;
    }

    void after(long delayMillis, Runnable task) {
        due.add(new Due(now + delayMillis, sequence++, task));
    }

    /** Runs what has become due. What that adds runs in the next step at the earliest. */
    void advance(long nowMillis) {
        now = Math.max(now, nowMillis);
        long before = sequence;
        for (Due first = due.peek(); first != null && first.atMillis <= now; first = due.peek()) {
            if (first.sequence >= before) {
                break;
            }
            due.remove();
            first.task.run();
        }
    }

    /** Returns when something is due next. */
    long next() {
        Due first = due.peek();
        return first == null ? Long.MAX_VALUE : first.atMillis;
    }

    /** A task that runs on request, once for all requests made since its last run. */
    final class Pulse {
        private final Runnable task;
        private long atMillis = Long.MAX_VALUE;

        Pulse(Runnable task) {
            this.task = task;
        }

        void within(long delayMillis) {
            long wanted = now + delayMillis;
            if (wanted < atMillis) {
                atMillis = wanted;
                after(delayMillis, this::run);
            }
        }

        private void run() {
            if (atMillis <= now) {
                atMillis = Long.MAX_VALUE;
                task.run();
            }
        }
    }
}
