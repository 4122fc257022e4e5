package io.skep.api.distribution;

import io.netty.channel.Channel;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.network.kernel.PortUserLookup;
import io.skep.wire.Registry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens on the registry's loopback port while the cluster registry is enabled. The default is {@code localhost:5000},
 * which registry clients trust without TLS. Thread-safe.
 */
public final class RegistryListener {
    private static final Logger LOG = LoggerFactory.getLogger(RegistryListener.class);
    private static final String SUBJECT = "registry";

    private final Supplier<Registry> settings;
    private final Opener opener;
    private final NodeConditions conditions;
    private volatile int open;
    private volatile @Nullable NodeCondition failure;
    private String attempted = "";
    private Runnable closer = () -> {};

    /** Opens a listener on a loopback port. */
    @FunctionalInterface
    public interface Opener {
        Channel listen(int port) throws IOException;
    }

    public RegistryListener(Supplier<Registry> settings, Opener opener, NodeConditions conditions) {
        this.conditions = conditions;
        this.settings = settings;
        this.opener = opener;
    }

    /** Starts an {@link #update} if one is due, also after a failed one. Does not block, because it is called often. */
    public void reconcile() {
        if (wantedPort() != open || failure != null) {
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
        if (port == open && failure == null) {
            return "";
        }
        closer.run();
        closer = () -> {};
        open = 0;
        if (port == 0) {
            clearFailure();
            return "";
        }
        try {
            Channel channel = opener.listen(port);
            closer = () -> channel.close().awaitUninterruptibly();
            open = port;
            clearFailure();
            LOG.info("registry: listening on localhost:{}", port);
            return "";
        } catch (IOException e) {
            return raise(port, e).text();
        }
    }

    /** Looks up the port's user only once for repeated failures, because that reads all processes. */
    private NodeCondition raise(int port, IOException cause) {
        NodeCondition known = failure;
        String attempt = port + " " + cause.getMessage();
        if (known == null || !attempt.equals(attempted)) {
            known = new NodeCondition(
                    NodeCondition.Type.PORT_CONFLICT,
                    SUBJECT,
                    "failed to listen on localhost:" + port + " for the registry: "
                            + userOf(port)
                                    .map(user -> "the port is in use by " + user)
                                    .orElse(cause.getMessage()),
                    "stop the process that uses the port, or choose another\nskep registry up --port PORT");
            failure = known;
            attempted = attempt;
            conditions.raise(known);
        }
        return known;
    }

    private static Optional<String> userOf(int port) {
        try {
            return PortUserLookup.find("tcp", new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private void clearFailure() {
        failure = null;
        conditions.clear(NodeCondition.Type.PORT_CONFLICT, SUBJECT);
    }
}
