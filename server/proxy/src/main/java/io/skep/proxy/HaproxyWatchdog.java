package io.skep.proxy;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Kills an HAProxy that no longer responds on its runtime API, so that its supervisor starts a new one. It counts
 * attempts instead of time, because a host that was suspended has not kept anyone waiting.
 *
 * <p>Not thread-safe.
 */
final class HaproxyWatchdog {
    private static final Logger LOG = LoggerFactory.getLogger(HaproxyWatchdog.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final int ATTEMPTS = 3;
    private static final int ATTEMPT_SECONDS = 4;

    private final HaproxyProcess process;
    private final HaproxyApi api;
    private long checkedNanos = System.nanoTime();

    HaproxyWatchdog(Path directory, HaproxyProcess process) {
        this.process = process;
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
    }

    /** Returns whether a periodic check was due, and has failed. */
    boolean suspectsFreeze() {
        if (System.nanoTime() - checkedNanos < PERIOD.toNanos()) {
            return false;
        }
        checkedNanos = System.nanoTime();
        return !api.responds(ATTEMPT_SECONDS);
    }

    /** Returns the pid of a frozen process that has survived SIGKILL. */
    Optional<Long> killIfFrozen() throws InterruptedException {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            long start = System.nanoTime();
            if (process.pid().isEmpty() || api.responds(ATTEMPT_SECONDS)) {
                return Optional.empty();
            }
            // An attempt fails at once if the socket is gone, or its queue is full.
            Thread.sleep(Math.max(
                    1,
                    Duration.ofSeconds(ATTEMPT_SECONDS)
                            .minusNanos(System.nanoTime() - start)
                            .toMillis()));
        }
        LOG.warn("proxy: HAProxy has not responded for {} s, restarting it", ATTEMPTS * ATTEMPT_SECONDS);
        process.stop();
        return process.pid();
    }
}
