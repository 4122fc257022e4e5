package io.skep.gossip;

import java.util.Comparator;
import java.util.PriorityQueue;

/** A queue of scheduled tasks, driven by an external clock. */
final class TimerQueue {
    private record ScheduledTask(long atMillis, long sequence, Runnable task) {}

    private final PriorityQueue<ScheduledTask> due = new PriorityQueue<>(
            Comparator.comparingLong(ScheduledTask::atMillis).thenComparingLong(ScheduledTask::sequence));
    private long now;
    private long sequence;

    TimerQueue(long nowMillis) {
        this.now = nowMillis;
    }

    long now() {
        return now;
    }

    void schedule(long delayMillis, Runnable task) {
        due.add(new ScheduledTask(now + delayMillis, sequence++, task));
    }

    /** Runs the due tasks. Tasks that they schedule run in a later call. */
    void advance(long nowMillis) {
        now = Math.max(now, nowMillis);
        long before = sequence;
        for (ScheduledTask first = due.peek(); first != null && first.atMillis <= now; first = due.peek()) {
            if (first.sequence >= before) {
                break;
            }
            due.remove();
            first.task.run();
        }
    }

    long nextDeadline() {
        ScheduledTask first = due.peek();
        return first == null ? Long.MAX_VALUE : first.atMillis;
    }

    /** A task that runs on request, once for all requests made since its last run. */
    final class CoalescingTimer {
        private final Runnable task;
        private long atMillis = Long.MAX_VALUE;

        CoalescingTimer(Runnable task) {
            this.task = task;
        }

        void scheduleWithin(long delayMillis) {
            long wanted = now + delayMillis;
            if (wanted < atMillis) {
                atMillis = wanted;
                schedule(delayMillis, this::run);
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
