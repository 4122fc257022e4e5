package io.skep.engine.log;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A container log that is forwarded to a log server, with a local copy for readers.
 *
 * <p>Each run has a {@link Sender}: a virtual thread that drains a queue bounded in bytes. A slow server slows the
 * container down, unless {@code mode=non-blocking} is set. A server that is unreachable, or has accepted nothing for
 * {@link #STALL_TIMEOUT_SECONDS}, never does: the queue is kept until the server is back, lines that do not fit are
 * dropped, and their number is logged. When a run ends, the remaining lines get one more attempt.
 *
 * <p>Thread-safe.
 */
final class ForwardedLog implements ContainerLog {
    private static final Logger LOG = LoggerFactory.getLogger(ForwardedLog.class);
    private static final long STALL_TIMEOUT_SECONDS = 10;
    private static final long BACKOFF_SECONDS_MAX = 30;

    /**
     * The server, encoding and buffering of a forwarded log.
     *
     * @param encoderFactory creates the encoder for each run, because a container may be renamed between runs
     * @param bufferBytes capacity of the queue
     * @param blocking whether a slow server blocks the container
     */
    record Destination(
            Function<ContainerRecord, LogEncoder> encoderFactory,
            LogServer server,
            long bufferBytes,
            boolean blocking) {}

    private final ContainerLog copy;
    private final Destination destination;
    private final Function<LogServer, LogConnection> connections;
    private final ExecutorService executor;
    private volatile @Nullable Sender sender;

    /** @param copy the local copy that serves readers */
    ForwardedLog(
            ContainerLog copy,
            Destination way,
            Function<LogServer, LogConnection> connections,
            ExecutorService executor) {
        this.copy = copy;
        this.destination = way;
        this.connections = connections;
        this.executor = executor;
    }

    @Override
    public void containerStarted(ContainerRecord container) {
        Sender made =
                new Sender(container.getName(), destination.encoderFactory().apply(container));
        copy.containerStarted(container);
        sender = made;
        executor.execute(made);
    }

    @Override
    public void write(List<LogLine> lines) throws IOException {
        try {
            copy.write(lines);
        } finally {
            Sender current = sender;
            if (current != null) {
                current.add(lines);
            }
        }
    }

    @Override
    public void containerStopped() {
        Sender current = sender;
        if (current != null) {
            current.end();
            sender = null;
        }
        copy.containerStopped();
    }

    ContainerLog localCopy() {
        return copy;
    }

    @Override
    public boolean isReadable() {
        return copy.isReadable();
    }

    @Override
    public void read(LogOptions options, Reader reader) throws IOException, InterruptedException {
        copy.read(options, reader);
    }

    @Override
    public void close() throws IOException {
        containerStopped();
        copy.close();
    }

    /** Sends the lines of one run. */
    private final class Sender implements Runnable {
        private final String container;
        private final LogEncoder messages;
        private final ReentrantLock lock = new ReentrantLock();
        private final Condition changed = lock.newCondition();
        private final Deque<byte[]> queue = new ArrayDeque<>();
        private long queuedBytes;
        /** Whether the server was last known to accept lines. */
        private boolean healthy = true;

        private boolean over;
        private long lost;

        Sender(String container, LogEncoder messages) {
            this.container = container;
            this.messages = messages;
        }

        void add(List<LogLine> lines) {
            lock.lock();
            try {
                for (LogLine line : lines) {
                    byte[] message = messages.encode(line);
                    if (message == null) {
                        continue;
                    }
                    if (over || !awaitCapacity(message.length)) {
                        lost++;
                        continue;
                    }
                    queue.add(message);
                    queuedBytes += message.length;
                }
                changed.signalAll();
            } catch (InterruptedException e) {
                // The engine is stopping; the remaining lines are in the local copy.
                Thread.currentThread().interrupt();
            } finally {
                lock.unlock();
            }
        }

        /** Waits for queue capacity, in blocking mode and only while the server is healthy. */
        private boolean awaitCapacity(int bytes) throws InterruptedException {
            long left = TimeUnit.SECONDS.toNanos(STALL_TIMEOUT_SECONDS);
            while (!queue.isEmpty() && queuedBytes + bytes > destination.bufferBytes()) {
                if (!destination.blocking() || !healthy || over) {
                    return false;
                }
                changed.signalAll();
                left = changed.awaitNanos(left);
                if (left <= 0) {
                    healthy = false;
                }
            }
            return true;
        }

        void end() {
            lock.lock();
            try {
                over = true;
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }

        @Override
        public void run() {
            try (LogConnection connection = connections.apply(destination.server())) {
                for (List<byte[]> next = take(); !next.isEmpty(); next = take()) {
                    deliver(next, connection);
                }
            } catch (InterruptedException e) {
                LOG.debug("log driver: engine stopped before all lines of {} were sent", container);
            }
            logDropped();
        }

        /** Waits for messages and drains the queue; returns an empty list once the run has ended. */
        private List<byte[]> take() throws InterruptedException {
            lock.lock();
            try {
                while (queue.isEmpty() && !over) {
                    changed.await();
                }
                List<byte[]> all = new ArrayList<>(queue);
                queue.clear();
                return all;
            } finally {
                lock.unlock();
            }
        }

        /** Sends lines, retrying while the server is unreachable. Lines in flight count towards the buffer limit. */
        private void deliver(List<byte[]> lines, LogConnection connection) throws InterruptedException {
            long pauseSeconds = 1;
            boolean refused = false;
            while (true) {
                try {
                    connection.send(lines);
                    sent(lines);
                    logDropped();
                    return;
                } catch (IOException e) {
                    boolean again =
                            e instanceof LogConnection.UnreachableException ? backOff(pauseSeconds, e) : !refused;
                    if (!again) {
                        LOG.warn(
                                "log driver: failed to send {} lines of {}: {}",
                                lines.size(),
                                container,
                                e.getMessage());
                        sent(lines);
                        return;
                    }
                    refused = !(e instanceof LogConnection.UnreachableException);
                    pauseSeconds = Math.min(BACKOFF_SECONDS_MAX, 2 * pauseSeconds);
                }
            }
        }

        private void sent(List<byte[]> lines) {
            lock.lock();
            try {
                healthy = true;
                for (byte[] line : lines) {
                    queuedBytes -= line.length;
                }
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }

        /** Backs off from an unreachable server, at most until the container exits; false if it had already exited. */
        private boolean backOff(long seconds, IOException why) throws InterruptedException {
            lock.lock();
            try {
                if (healthy) {
                    LOG.warn(
                            "log driver: server unreachable, buffering lines of {} up to {} bytes: {}",
                            container,
                            destination.bufferBytes(),
                            why.getMessage());
                }
                healthy = false;
                changed.signalAll();
                boolean ended = over;
                long left = TimeUnit.SECONDS.toNanos(seconds);
                while (!over && left > 0) {
                    left = changed.awaitNanos(left);
                }
                return !ended;
            } finally {
                lock.unlock();
            }
        }

        private void logDropped() {
            long count;
            lock.lock();
            try {
                count = lost;
                lost = 0;
            } finally {
                lock.unlock();
            }
            if (count > 0) {
                LOG.warn("log driver: dropped {} lines of {}: the log server was too slow", count, container);
            }
        }
    }
}
