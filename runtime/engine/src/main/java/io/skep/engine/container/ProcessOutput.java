package io.skep.engine.container;

import io.skep.common.container.OutputStreamKind;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.log.LineSplitter;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.NoLog;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Distributes the output of one container run or exec process to the log and to attached clients.
 *
 * <p>A slow client slows the container down, as with Docker; a failing one is detached. If the log cannot be written,
 * for example on a full disk, one warning is logged and the container continues without its log until writes succeed
 * again.
 */
public final class ProcessOutput {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessOutput.class);
    private static final Duration FAILURE_PAUSE = Duration.ofMinutes(1);
    private static final long DRAIN_STEP_MILLIS = 100;

    /** More than the pipes and the shim hold between a process and the engine. */
    private static final long BUFFERED_BYTES_MAX = 4 << 20;

    /** Receives output as it arrives. Calls for stdout and stderr may be concurrent. */
    public interface Listener {
        /** Receives bytes that are valid only during the call. An exception detaches the listener. */
        void bytes(OutputStreamKind stream, byte[] bytes, int length) throws IOException, InterruptedException;

        /** Called at the end of the output. */
        void end();
    }

    private final String name;
    private final @Nullable ContainerLog log;
    private final InstantSource clock;
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private final AtomicInteger open;
    private final AtomicInteger deliveries = new AtomicInteger();
    private final AtomicLong deliveredBytes = new AtomicLong();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();
    private volatile Instant lastFailure = Instant.EPOCH;

    /**
     * Creates the output of one run.
     *
     * @param name the container name, for the engine's log messages
     * @param log null to log nothing
     * @param streams number of streams; the output is drained when all have reached EOF
     */
    ProcessOutput(String name, @Nullable ContainerLog log, int streams, InstantSource clock) {
        this.name = name;
        // Skip line splitting for a log that discards everything.
        this.log = log instanceof NoLog ? null : log;
        this.clock = clock;
        this.open = new AtomicInteger(streams);
    }

    /**
     * Waits after the exit until all streams have reached EOF and their output is delivered.
     *
     * @param timeout for other processes that hold the pipes open. It stands still while a slow client receives what
     *     the exited process may have left in them.
     */
    void awaitDrained(Duration timeout) throws InterruptedException, ExecutionException, TimeoutException {
        long ownBytesMax = deliveredBytes.get() + BUFFERED_BYTES_MAX;
        for (long leftMillis = timeout.toMillis(); leftMillis > 0; ) {
            try {
                drained.get(DRAIN_STEP_MILLIS, TimeUnit.MILLISECONDS);
                return;
            } catch (TimeoutException _) {
                if (deliveries.get() == 0 || deliveredBytes.get() > ownBytesMax) {
                    leftMillis -= DRAIN_STEP_MILLIS;
                }
            }
        }
        throw new TimeoutException();
    }

    /** Forwards new output to a listener until the returned handle is closed or the output ends. */
    AutoCloseable listen(Listener listener) {
        listeners.add(listener);
        if (drained.isDone() && listeners.remove(listener)) {
            listener.end();
        }
        return () -> listeners.remove(listener);
    }

    Pipes.Sink sink(OutputStreamKind stream) {
        LineSplitter splitter = new LineSplitter(stream, clock);
        return new Pipes.Sink() {
            @Override
            public void accept(byte[] bytes, int length) throws InterruptedException {
                if (log != null) {
                    store(log, splitter.split(bytes, length));
                }
                for (Listener listener : List.copyOf(listeners)) {
                    deliveries.incrementAndGet();
                    try {
                        listener.bytes(stream, bytes, length);
                    } catch (IOException e) {
                        LOG.debug("container {}: attached client disconnected: {}", name, e.getMessage());
                        listeners.remove(listener);
                    } finally {
                        deliveries.decrementAndGet();
                    }
                }
                deliveredBytes.addAndGet(length);
            }

            @Override
            public void end() {
                if (log != null) {
                    store(log, splitter.end());
                }
                if (open.decrementAndGet() == 0) {
                    drained.complete(null);
                    for (Listener listener : List.copyOf(listeners)) {
                        if (listeners.remove(listener)) {
                            listener.end();
                        }
                    }
                }
            }
        };
    }

    private void store(ContainerLog log, List<LogLine> lines) {
        if (lines.isEmpty()) {
            return;
        }
        try {
            log.write(lines);
        } catch (IOException e) {
            Instant now = clock.instant();
            // Throttled by time, because writes to a nearly full disk succeed intermittently.
            if (now.isAfter(lastFailure.plus(FAILURE_PAUSE))) {
                LOG.warn("container {}: failed to write log, output is dropped: {}", name, e.getMessage());
            }
            lastFailure = now;
        }
    }
}
