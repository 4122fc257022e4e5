package io.skep.proxy;

import io.skep.common.EngineException;
import io.skep.engine.log.ContainerLog;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.engine.log.TaskLogs;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies HAProxy's requests into this node's request log, in batches. It has a thread only while the log is on. */
public final class RequestLog implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RequestLog.class);
    private static final Duration BUSY_PAUSE = Duration.ofMillis(10);
    private static final Duration IDLE_PAUSE = Duration.ofMillis(100);
    private static final Duration PROCESS_CHECK = Duration.ofMillis(500);

    /** How long a process is still read after a reload has replaced it. The connection keeps it from exiting. */
    private static final Duration RELOAD_GRACE = Duration.ofSeconds(10);

    private final Path socket;
    private final HaproxyProcess process;
    private final Supplier<TaskLogs> logs;
    private final AtomicBoolean warned = new AtomicBoolean();

    // Not interrupted, because that would close the log's file in the middle of a write.
    private @Nullable AtomicBoolean running;

    /** @param directory the proxy's runtime directory */
    public RequestLog(Path directory, Supplier<TaskLogs> logs) {
        this.socket = directory.resolve(HaproxyProcess.SOCKET);
        this.process = new HaproxyProcess(directory);
        this.logs = logs;
    }

    /** Starts or stops copying, without blocking. */
    public synchronized void setEnabled(boolean enabled) {
        if (enabled && running == null) {
            AtomicBoolean started = new AtomicBoolean(true);
            running = started;
            Thread.ofVirtual().name("request-log").start(() -> supervise(started::get));
        } else if (!enabled && running != null) {
            running.set(false);
            running = null;
        }
    }

    /** Keeps one reader on the current process. */
    private void supervise(BooleanSupplier enabled) {
        Thread reader = null;
        long pid = 0;
        AtomicBoolean replaced = new AtomicBoolean();
        while (enabled.getAsBoolean()) {
            long current = process.pid().orElse(0L);
            if (current != 0 && (reader == null || current != pid || !reader.isAlive())) {
                boolean reloaded = reader != null && current != pid;
                replaced.set(true);
                AtomicBoolean next = new AtomicBoolean();
                reader = Thread.ofVirtual().name("request-log-reader").start(() -> copy(!reloaded, enabled, next::get));
                replaced = next;
                pid = current;
            }
            LockSupport.parkNanos(PROCESS_CHECK.toNanos());
        }
    }

    /** @param resumed whether the ring may hold requests that are in the log already */
    private void copy(boolean resumed, BooleanSupplier enabled, BooleanSupplier replaced) {
        try {
            ContainerLog log = logs.get().requestLog();
            try (RequestRing ring = new RequestRing(socket, resumed ? lastStored(log) : Instant.EPOCH)) {
                long currentNanos = System.nanoTime();
                int count = 0;
                while (count >= 0
                        && enabled.getAsBoolean()
                        && System.nanoTime() - currentNanos < RELOAD_GRACE.toNanos()) {
                    count = ring.copyTo(log);
                    if (count > 0) {
                        warned.set(false);
                    }
                    LockSupport.parkNanos((count > 0 ? BUSY_PAUSE : IDLE_PAUSE).toNanos());
                    currentNanos = replaced.getAsBoolean() ? currentNanos : System.nanoTime();
                }
            }
        } catch (IOException | EngineException e) {
            if (!warned.getAndSet(true)) {
                LOG.warn("proxy: failed to log requests, retrying: {}", e.getMessage());
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ignores a time in the future, because the clock has then been set back. */
    private static Instant lastStored(ContainerLog log) throws IOException, InterruptedException {
        List<LogLine> last = new ArrayList<>();
        log.read(new LogOptions(true, true, false, 1, null, Instant.now()), last::addAll);
        return last.isEmpty() ? Instant.EPOCH : last.getLast().time();
    }

    @Override
    public void close() {
        setEnabled(false);
    }
}
