package io.skep.api;

import io.netty.channel.Channel;
import io.skep.wire.Registry;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Where programs of this machine find the cluster's registry: {@code localhost:5000}, which every client of registries
 * trusts. It listens as long as there is a registry. Safe for use by several threads.
 */
final class RegistryPort {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryPort.class);

    private final Opener opener;
    private volatile int wanted;
    private int open;
    private Runnable closer = () -> {};

    /** Begins to listen at a port of this machine. */
    @FunctionalInterface
    interface Opener {
        Channel listen(int port) throws IOException;
    }

    RegistryPort(Opener opener) {
        this.opener = opener;
    }

    /** Takes over what the cluster wants now; returns at once, as it is asked often. */
    void follow(Registry registry) {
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
            LOG.info("the cluster's registry is at localhost:{}", port);
        } catch (IOException e) {
            LOG.error(
                    "the cluster's registry cannot be at localhost:{} on this machine: {}; end what listens there, or"
                            + " say \"skep registry up --port PORT\"",
                    port,
                    e.getMessage());
            // To be tried again.
            wanted = 0;
        }
    }
}
