package io.skep.daemon;

import io.skep.common.EngineException;
import io.skep.proxy.NodeProxy;
import io.skep.task.EngineExecutor;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the containers and the proxy before the daemon exits, if the host is shutting down or the daemon was stopped by
 * SIGPWR. After any other stop they keep running, and the next daemon adopts them.
 *
 * <p>This comes before the daemon closes anything, so tasks still have their networks, DNS, logs and managers. The
 * grace periods of the containers limit it, not {@code shutdown-timeout}.
 */
final class HostShutdown {
    private static final Logger LOG = LoggerFactory.getLogger(HostShutdown.class);
    private static final Duration EXTENSION_PERIOD = Duration.ofSeconds(30);

    private final ServiceManager serviceManager;
    private final StopSignal stop;
    private volatile boolean requested;

    HostShutdown(ServiceManager serviceManager, StopSignal stop) {
        this.serviceManager = serviceManager;
        this.stop = stop;
    }

    /** Stops the daemon and its containers. */
    void request() {
        requested = true;
        stop.raise();
    }

    /** Returns when the containers have stopped or may keep running, or at a second signal. */
    void stopContainersIfNeeded(EngineExecutor executor, NodeProxy proxy) {
        var _ = stop.run(() -> run(executor, proxy), Optional.empty());
    }

    private void run(EngineExecutor executor, NodeProxy proxy) {
        Thread extender = Thread.ofVirtual().name("extend-timeout").start(this::extendTimeout);
        try {
            if (requested || serviceManager.isHostShuttingDown()) {
                LOG.info("host shutdown: stopping all containers");
                try {
                    executor.stopForShutdown();
                } finally {
                    proxy.shutDown();
                }
            }
        } catch (EngineException e) {
            LOG.warn("host shutdown: failed to stop containers: {}", e.text());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            extender.interrupt();
        }
    }

    /** A grace period may be longer than the unit's TimeoutStopSec. */
    private void extendTimeout() {
        try {
            while (true) {
                Thread.sleep(EXTENSION_PERIOD);
                serviceManager.extendTimeout(EXTENSION_PERIOD.multipliedBy(4));
            }
        } catch (InterruptedException _) {
            LOG.trace("the stop timeout needs no further extension");
        }
    }
}
