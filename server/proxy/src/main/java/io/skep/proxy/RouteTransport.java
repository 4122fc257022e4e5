package io.skep.proxy;

import io.skep.network.service.BackendProbe;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries the probes of one route. Requests go through a proxy. HAProxy cannot connect without a request, so this node
 * connects to the backend itself.
 *
 * <p>Thread-safe. Only one thread at a time may call {@link #update}.
 */
final class RouteTransport {
    /**
     * Where a route leads at one time.
     *
     * @param backend null if it is not in the routing mesh
     * @param tasks null if the mesh does not have that backend
     * @param httpsPort of the proxy, which the backends in the mesh have too
     */
    record Destination(
            ProxyRoute route,
            @Nullable ProxyBackend backend,
            @Nullable ProxyTargets tasks,
            int httpsPort) {}

    private static final Logger LOG = LoggerFactory.getLogger(RouteTransport.class);

    /** While responses are invalid, one in this many probes tries the other protocol too. */
    private static final int OTHER_PROTOCOL_PERIOD = 6;

    private final Function<String, Optional<String>> devices;
    private final AtomicInteger misunderstood = new AtomicInteger();
    private volatile Destination destination = new Destination(ProxyRoute.getDefaultInstance(), null, null, 0);
    private volatile boolean grpc;

    /** @param devices returns the address for the name in a device's URL */
    RouteTransport(Function<String, Optional<String>> devices) {
        this.devices = devices;
    }

    /** Returns whether the route now leads elsewhere. */
    boolean update(Destination next) {
        Destination former = destination;
        destination = next;
        return !Objects.equals(next.tasks(), former.tasks())
                || !(next.route().equals(former.route())
                        || next.route().toBuilder()
                                .setMaintenance(former.route().getMaintenance())
                                .build()
                                .equals(former.route()));
    }

    /** @param served whether this node's clients have just got good responses */
    ProbeTransport through(ProbeClient client, boolean served) {
        Destination current = destination;
        return (method, onlyIfIdle) -> switch (method) {
            case GET, OPTIONS -> request(client, current, method, onlyIfIdle);
            case HALF_CLOSE, CONNECT -> onlyIfIdle && served ? ProbeResult.PASSED : connect(current, method);
        };
    }

    private @Nullable ProbeResult request(ProbeClient client, Destination to, ProbeMethod method, boolean onlyIfIdle) {
        boolean triedGrpc = grpc;
        ProbeResult result = client.probe(to.route(), method, onlyIfIdle, triedGrpc);
        if (result != null && result.failure() == Kind.NO_CONNECTION) {
            result = cause(to.route(), connect(to, ProbeMethod.CONNECT));
        }
        // A gRPC server may speak only HTTP/2.
        if (result == null || !(result.failure() == Kind.INVALID_RESPONSE || (triedGrpc && result.isUnconnected()))) {
            misunderstood.set(0);
        } else if (misunderstood.getAndIncrement() % OTHER_PROTOCOL_PERIOD == 0) {
            ProbeResult other = client.probe(to.route(), method, false, !triedGrpc);
            if (other != null && other.failure() == null) {
                grpc = !triedGrpc;
                result = other;
            }
        }
        return result;
    }

    /**
     * HAProxy 2.4 does not say why it has failed to connect. If the port is open, TLS has failed, or that node's path.
     */
    private static ProbeResult cause(ProxyRoute route, @Nullable ProbeResult knocked) {
        if (knocked != null && knocked.failure() != null) {
            return knocked;
        }
        return ProbeResult.failed(
                knocked != null && route.getOptions().hasTls() ? Kind.INVALID_RESPONSE : Kind.NO_CONNECTION);
    }

    private @Nullable ProbeResult connect(Destination to, ProbeMethod method) {
        ProxyBackend backend = to.backend();
        ProxyTargets tasks = to.tasks();
        if (backend == null || tasks == null) {
            return connectDirectly(to.route(), method);
        }
        if (tasks.addresses().isEmpty()) {
            return ProbeResult.failed(Kind.NO_TASK);
        }
        if (method == ProbeMethod.HALF_CLOSE) {
            return ProbeConnection.send(method, backend.address().getHostAddress(), to.httpsPort(), "");
        }
        try {
            return switch (BackendProbe.probe(backend, to.httpsPort())) {
                case OPEN -> ProbeResult.PASSED;
                case REFUSED -> ProbeResult.failed(Kind.REFUSED);
                case SILENT -> ProbeResult.failed(Kind.NO_CONNECTION);
            };
        } catch (IOException e) {
            LOG.debug("proxy: failed to probe a backend: {}", e.getMessage());
            return null;
        }
    }

    private @Nullable ProbeResult connectDirectly(ProxyRoute route, ProbeMethod method) {
        if (route.getAddressesCount() == 0) {
            return ProbeResult.failed(Kind.NO_TASK);
        }
        String first = route.getAddresses(0);
        return (route.getUrl().isEmpty() ? Optional.of(first) : devices.apply(first))
                .map(address -> ProbeConnection.send(method, address, route.getPort(), ""))
                .orElse(null);
    }
}
