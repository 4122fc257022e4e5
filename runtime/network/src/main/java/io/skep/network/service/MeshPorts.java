package io.skep.network.service;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import io.skep.network.service.ServiceNetwork.Port;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The host ports that the routing mesh has bound. A port that another process holds is left to it, and reported as a
 * node condition until it can be bound.
 *
 * <p>Not thread-safe.
 */
final class MeshPorts {
    private static final Logger LOG = LoggerFactory.getLogger(MeshPorts.class);
    private static final InetAddress ANY = InetAddress.ofLiteral("0.0.0.0");
    private static final InetAddress ANY_IPV6 = InetAddress.ofLiteral("::");
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private final NetworkNamespace host;
    private final PortReservations reservations;
    private final NodeConditions conditions;
    private final Map<Port, List<Closeable>> held = new HashMap<>();

    /** The names of the services whose ports could not be bound. */
    private final Map<Port, String> conflicts = new HashMap<>();

    MeshPorts(NetworkNamespace host, PortReservations reservations, NodeConditions conditions) {
        this.host = host;
        this.reservations = reservations;
        this.conditions = conditions;
    }

    /**
     * Binds these ports and releases all others.
     *
     * @param wanted the name of each port's service
     */
    void reserve(Map<Port, String> wanted) throws IOException {
        for (Port port : List.copyOf(held.keySet())) {
            if (!wanted.containsKey(port)) {
                for (Closeable each : Objects.requireNonNull(held.remove(port))) {
                    each.close();
                }
            }
        }
        for (Port port : List.copyOf(conflicts.keySet())) {
            if (!Objects.equals(conflicts.get(port), wanted.get(port)) || isFree(port)) {
                conflicts.remove(port);
                conditions.clear(NodeCondition.Type.PORT_CONFLICT, subject(port));
            }
        }
        wanted.forEach((port, service) -> {
            if (!held.containsKey(port) && !conflicts.containsKey(port)) {
                try {
                    held.put(port, bind(port));
                } catch (IOException e) {
                    conflicts.put(port, service);
                    conditions.raise(new NodeCondition(
                            NodeCondition.Type.PORT_CONFLICT,
                            subject(port),
                            "port " + subject(port) + " of service " + service + " is not published on this node: "
                                    + e.getMessage(),
                            "stop the process that uses the port or move it to another port, and the service gets the port"
                                    + " automatically; or publish the service on another port"));
                }
            }
        });
    }

    boolean holds(Port port) {
        return held.containsKey(port);
    }

    boolean hasConflicts() {
        return !conflicts.isEmpty();
    }

    /** Whether a port that could not be bound is free by now. */
    boolean isConflictResolved() {
        return conflicts.keySet().stream().anyMatch(this::isFree);
    }

    /** Lets tools such as ss show the ports as served. */
    void listen() throws IOException {
        for (List<Closeable> port : held.values()) {
            for (Closeable each : port) {
                if (each instanceof PortReservations.Reservation reserved) {
                    reserved.listen();
                }
            }
        }
    }

    private boolean isFree(Port port) {
        return reservations.isFree(port.protocol(), new InetSocketAddress(ANY, port.published()));
    }

    private static String subject(Port port) {
        return port.published() + "/" + port.protocol();
    }

    private List<Closeable> bind(Port port) throws IOException {
        int number = port.published();
        List<Closeable> reserved = new ArrayList<>(reservations.reserve(port.protocol(), List.of(ANY), number, number));
        try {
            for (PortReservations.Reservation six :
                    reservations.reserve(port.protocol(), List.of(ANY_IPV6), number, number)) {
                reserved.add(six);
                if (!port.protocol().equals("sctp")) {
                    // By the host's own rules, it gets from there to a task.
                    reserved.add(new PortRelay(host, six, new InetSocketAddress(LOOPBACK, number)));
                }
            }
        } catch (IOException e) {
            LOG.debug("routing mesh: failed to publish port {} on IPv6: {}", subject(port), e.getMessage());
        }
        return reserved;
    }
}
