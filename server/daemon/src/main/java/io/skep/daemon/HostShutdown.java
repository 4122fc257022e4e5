package io.skep.daemon;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.network.floating.ConnectionHold;
import io.skep.node.NodeRunner;
import io.skep.proxy.NodeProxy;
import io.skep.task.EngineExecutor;
import io.skep.wire.FloatingAddressReport;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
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

    /** For the TCP handshakes in progress, and for short requests to published ports. */
    private static final Duration HANDSHAKE_TIME = Duration.ofMillis(250);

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
    void stopContainersIfNeeded(@Nullable NodeRunner node, EngineExecutor executor, NodeProxy proxy) {
        var _ = stop.run(() -> run(node, executor, proxy), Optional.empty());
    }

    private void run(@Nullable NodeRunner node, EngineExecutor executor, NodeProxy proxy) {
        Thread extender = Thread.ofVirtual().name("extend-timeout").start(this::extendTimeout);
        try {
            if (requested || serviceManager.isHostShuttingDown()) {
                LOG.info("host shutdown: stopping all containers");
                try {
                    if (serviceManager.isHostRebooting()) {
                        // Without a lease, no periodic copy takes over unattended from a host that returns with all
                        // writes.
                        executor.releaseLeases();
                    }
                    executor.prepareShutdown();
                    if (node != null) {
                        handOverAddress(node, proxy);
                    }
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

    /** Releases the floating address once the requests that came through it have their responses. */
    private static void handOverAddress(NodeRunner node, NodeProxy proxy) throws InterruptedException {
        FloatingAddressReport address = node.floatingAddress();
        if (address.getHolding()) {
            try (var _ = ConnectionHold.start(Subnet.address(address.getAddress()))) {
                Thread.sleep(HANDSHAKE_TIME);
                proxy.shutDown();
                node.releaseFloatingAddress();
            } catch (IOException e) {
                LOG.warn("host shutdown: failed to hold new connections to the floating address: {}", e.getMessage());
            }
        }
        node.releaseFloatingAddress();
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
