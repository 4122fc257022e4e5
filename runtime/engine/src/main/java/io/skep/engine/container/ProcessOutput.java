package io.skep.engine.container;

import io.skep.common.OutputStreamKind;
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
import java.util.concurrent.atomic.AtomicInteger;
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

    /** Receives output as it arrives. */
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

    /** Completes when all streams have reached EOF and their output is delivered. */
    CompletableFuture<Void> drained() {
        return drained;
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
                    try {
                        listener.bytes(stream, bytes, length);
                    } catch (IOException e) {
                        LOG.debug("container {}: attached client disconnected: {}", name, e.getMessage());
                        listeners.remove(listener);
                    }
                }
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
