package io.skep.api.distribution;

import io.netty.channel.Channel;
import io.skep.wire.Registry;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens on the registry's loopback port while the cluster registry is enabled. The default is {@code localhost:5000},
 * which registry clients trust without TLS. Thread-safe.
 */
public final class RegistryListener {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryListener.class);

    private final Opener opener;
    private volatile int wanted;
    private int open;
    private String loggedFailure = "";
    private Runnable closer = () -> {};

    /** Opens a listener on a loopback port. */
    @FunctionalInterface
    public interface Opener {
        Channel listen(int port) throws IOException;
    }

    public RegistryListener(Opener opener) {
        this.opener = opener;
    }

    /** Applies the cluster's registry settings. Does not block, because it is called often. */
    public void reconcile(Registry registry) {
        int port = registry.getEnabled() ? registry.getPort() : 0;
        if (port != wanted) {
            wanted = port;
            Thread.ofVirtual().name("registry-port").start(this::change);
        }
    }

    private synchronized void change() {
        int port = wanted;
        if (port == open) {
            return;
        }
        closer.run();
        closer = () -> {};
        open = 0;
        if (port == 0) {
            return;
        }
        try {
            Channel channel = opener.listen(port);
            closer = () -> channel.close().awaitUninterruptibly();
            open = port;
            loggedFailure = "";
            LOG.info("registry: listening on localhost:{}", port);
        } catch (IOException e) {
            String failure = "localhost:" + port + ": " + e.getMessage();
            if (!failure.equals(loggedFailure)) {
                loggedFailure = failure;
                LOG.error(
                        "registry: failed to listen on {}; stop the process that uses the port, or"
                                + " run \"skep registry up --port PORT\"",
                        failure);
            }
            // The next reconcile retries.
            wanted = 0;
        }
    }
}
