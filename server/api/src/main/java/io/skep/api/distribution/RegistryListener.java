package io.skep.api.distribution;

import io.netty.channel.Channel;
import io.skep.wire.Registry;
import java.io.IOException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens on the registry's loopback port while the cluster registry is enabled. The default is {@code localhost:5000},
 * which registry clients trust without TLS. Thread-safe.
 */
public final class RegistryListener {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryListener.class);

    private final Supplier<Registry> settings;
    private final Opener opener;
    private volatile int open;
    private String loggedFailure = "";
    private Runnable closer = () -> {};

    /** Opens a listener on a loopback port. */
    @FunctionalInterface
    public interface Opener {
        Channel listen(int port) throws IOException;
    }

    public RegistryListener(Supplier<Registry> settings, Opener opener) {
        this.settings = settings;
        this.opener = opener;
    }

    /** Starts an {@link #update} if one is due, also after a failed one. Does not block, because it is called often. */
    public void reconcile() {
        if (wantedPort() != open) {
            Thread.ofVirtual().name("registry-port").start(this::update);
        }
    }

    private int wantedPort() {
        Registry registry = settings.get();
        return registry.getEnabled() ? registry.getPort() : 0;
    }

    /**
     * Opens, moves or closes the listener to match the current settings, and waits for that.
     *
     * @return why that failed; empty on success
     */
    public synchronized String update() {
        int port = wantedPort();
        if (port == open) {
            return "";
        }
        closer.run();
        closer = () -> {};
        open = 0;
        if (port == 0) {
            return "";
        }
        try {
            Channel channel = opener.listen(port);
            closer = () -> channel.close().awaitUninterruptibly();
            open = port;
            loggedFailure = "";
            LOG.info("registry: listening on localhost:{}", port);
            return "";
        } catch (IOException e) {
            String failure = "failed to listen on localhost:" + port + ": " + e.getMessage()
                    + "; stop the process that uses the port, or run \"skep registry up --port PORT\"";
            if (!failure.equals(loggedFailure)) {
                loggedFailure = failure;
                LOG.error("registry: {}", failure);
            }
            return failure;
        }
    }
}
