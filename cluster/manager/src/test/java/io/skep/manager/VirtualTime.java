package io.skep.manager;

import io.grpc.Deadline;
import io.skep.control.model.IdSource;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.PeerProbe;
import io.skep.store.Consensus;
import io.skep.store.Store;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Delayed;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * A clock and executor that advance only when the test says so. Due tasks run on the test thread, ordered by time and
 * then by submission.
 */
public final class VirtualTime extends AbstractExecutorService implements ScheduledExecutorService, InstantSource {
    /** The offset of the wall clock. */
    Duration skew = Duration.ZERO;

    private final PriorityQueue<ScheduledTask> queue =
            new PriorityQueue<>(Comparator.comparingLong(ScheduledTask::at).thenComparingLong(ScheduledTask::number));
    private final Deadline.Ticker ticker = new Deadline.Ticker() {
        @Override
        public long nanoTime() {
            return nanos;
        }
    };
    private long nanos;
    private long number;

    public Deadline.Ticker ticker() {
        return ticker;
    }

    @Override
    public Instant instant() {
        return Instant.ofEpochSecond(1_000_000_000).plusNanos(nanos).plus(skew);
    }

    /** Returns a manager environment that uses this virtual time and has no peer connections. */
    public ManagerEnvironment environment(Consensus log, Store store, IdSource ids, PeerProbe probe) {
        return new ManagerEnvironment(
                log,
                store,
                ids,
                this,
                ticker,
                this,
                this,
                (nodeId, address) -> {
                    throw new IllegalStateException(nodeId + " cannot be reached");
                },
                probe);
    }

    /** Advances the clock and runs the tasks that become due. */
    public void advance(Duration duration) {
        long end = nanos + duration.toNanos();
        while (!queue.isEmpty() && queue.peek().at() <= end) {
            ScheduledTask due = queue.remove();
            nanos = Math.max(nanos, due.at());
            due.run();
        }
        nanos = end;
    }

    /** Runs the tasks that are due now, including those that they submit. */
    public void settle() {
        advance(Duration.ZERO);
    }

    /** Returns the number of queued tasks, due or delayed. */
    public int tasks() {
        return queue.size();
    }

    private ScheduledTask add(Runnable task, long at) {
        ScheduledTask due = new ScheduledTask(task, at, number++);
        queue.add(due);
        return due;
    }

    @Override
    public void execute(Runnable task) {
        var _ = add(task, nanos);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        return add(task, nanos + Math.max(0, unit.toNanos(delay)));
    }

    @Override
    public <V> ScheduledFuture<V> schedule(Callable<V> callable, long delay, TimeUnit unit) {
        throw new UnsupportedOperationException();
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(Runnable command, long initialDelay, long period, TimeUnit unit) {
        throw new UnsupportedOperationException();
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(Runnable command, long initialDelay, long delay, TimeUnit unit) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void shutdown() {
        queue.clear();
    }

    @Override
    public List<Runnable> shutdownNow() {
        queue.clear();
        return List.of();
    }

    @Override
    public boolean isShutdown() {
        return false;
    }

    @Override
    public boolean isTerminated() {
        return false;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        return true;
    }

    private final class ScheduledTask implements ScheduledFuture<Object> {
        private final Runnable task;
        private final long at;
        private final long number;
        private boolean done;

        ScheduledTask(Runnable task, long at, long number) {
            this.task = task;
            this.at = at;
            this.number = number;
        }

        long at() {
            return at;
        }

        long number() {
            return number;
        }

        void run() {
            done = true;
            task.run();
        }

        @Override
        public long getDelay(TimeUnit unit) {
            return unit.convert(at - nanos, TimeUnit.NANOSECONDS);
        }

        @Override
        public int compareTo(Delayed other) {
            return Long.compare(getDelay(TimeUnit.NANOSECONDS), other.getDelay(TimeUnit.NANOSECONDS));
        }

        @Override
        public boolean cancel(boolean mayInterrupt) {
            return queue.remove(this);
        }

        @Override
        public boolean isCancelled() {
            return !done && !queue.contains(this);
        }

        @Override
        public boolean isDone() {
            return done || !queue.contains(this);
        }

        @Override
        public Object get() {
            throw new CancellationException("delayed tasks have no result");
        }

        @Override
        public Object get(long timeout, TimeUnit unit) {
            return get();
        }
    }
}
