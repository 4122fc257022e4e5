package io.skep.network.service;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import java.io.Closeable;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The host ports that the routing mesh has bound. A port that another process holds is left to it, and reported as a
 * node condition until it can be bound. A port on an address that this host lacks is left alone: it is another node's.
 *
 * <p>Not thread-safe.
 */
final class MeshPorts {
    private static final Logger LOG = LoggerFactory.getLogger(MeshPorts.class);
    private static final InetAddress ANY = InetAddress.ofLiteral("0.0.0.0");
    private static final InetAddress ANY_IPV6 = InetAddress.ofLiteral("::");
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    /** The mesh carries only IPv4, so a port on an IPv6 address is relayed to a substitute address from this range. */
    private static final Subnet RELAY_TARGETS = Subnet.parse("127.250.0.0/16");

    /** @param translated the IPv4 address at which the kernel has to translate the port; 0.0.0.0 for all */
    private record Binding(InetAddress translated, List<Closeable> sockets) {}

    private final NetworkNamespace host;
    private final PortReservations reservations;
    private final NodeConditions conditions;
    private final Map<HostPort, Binding> held = new HashMap<>();

    /** The names of the services whose ports could not be bound. */
    private final Map<HostPort, String> conflicts = new HashMap<>();

    /** For each bind address that can be added or removed, whether this host had it at the last update. */
    private final Map<InetAddress, Boolean> addresses = new HashMap<>();

    MeshPorts(NetworkNamespace host, PortReservations reservations, NodeConditions conditions) {
        this.host = host;
        this.reservations = reservations;
        this.conditions = conditions;
    }

    /**
     * Binds these ports and releases all others.
     *
     * @param all the name of each port's service
     */
    void reserve(Map<HostPort, String> all) throws IOException {
        addresses.clear();
        Map<HostPort, String> wanted = new HashMap<>(all);
        wanted.keySet().removeIf(port -> !isOnThisHost(port));
        for (HostPort port : List.copyOf(held.keySet())) {
            if (!wanted.containsKey(port)) {
                for (Closeable each : Objects.requireNonNull(held.remove(port)).sockets()) {
                    each.close();
                }
            }
        }
        for (HostPort port : List.copyOf(conflicts.keySet())) {
            if (!Objects.equals(conflicts.get(port), wanted.get(port)) || isFree(port)) {
                conflicts.remove(port);
                conditions.clear(NodeCondition.Type.PORT_CONFLICT, port.toString());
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
                            port.toString(),
                            "port " + port + " of service " + service + " is not published on this node: "
                                    + e.getMessage(),
                            "stop the process that uses the port or move it to another port, and the service gets the port"
                                    + " automatically; or publish the service on another port"));
                }
            }
        });
    }

    private boolean isOnThisHost(HostPort port) {
        InetAddress address = port.address();
        return address == null
                || address.isLoopbackAddress()
                || address.isAnyLocalAddress()
                || addresses.computeIfAbsent(address, this::hasAddress);
    }

    /**
     * Tests an address by binding an ephemeral port, which is cheaper than listing the interfaces of all containers.
     */
    private boolean hasAddress(InetAddress address) {
        return reservations.isFree("udp", new InetSocketAddress(address, 0));
    }

    /** Returns the IPv4 address at which the kernel has to translate a port; empty if the port is not bound here. */
    Optional<InetAddress> translatedAddress(HostPort port) {
        return Optional.ofNullable(held.get(port)).map(Binding::translated);
    }

    /** Whether this host serves a port to the IPv6 clients of other hosts. */
    boolean hasIpv6(HostPort port) {
        Binding binding = held.get(port);
        return binding != null
                && binding.sockets().stream()
                        .anyMatch(each -> each instanceof PortReservations.Reservation reserved
                                && reserved.address().getAddress() instanceof Inet6Address address
                                && !address.isLoopbackAddress());
    }

    /** Whether {@link #isOutdated} may become true. */
    boolean needsPolling() {
        return !conflicts.isEmpty() || !addresses.isEmpty();
    }

    /** Whether a port that could not be bound is free by now, or the host has gained or lost a port's address. */
    boolean isOutdated() {
        return conflicts.keySet().stream().anyMatch(this::isFree)
                || addresses.entrySet().stream().anyMatch(each -> hasAddress(each.getKey()) != each.getValue());
    }

    /** Listens on the reserved sockets, so that tools such as ss show the ports. */
    void listen() throws IOException {
        for (Binding binding : held.values()) {
            for (Closeable each : binding.sockets()) {
                if (each instanceof PortReservations.Reservation reserved) {
                    reserved.listen();
                }
            }
        }
    }

    private boolean isFree(HostPort port) {
        return reservations.isFree(
                port.protocol(), new InetSocketAddress(Objects.requireNonNullElse(port.address(), ANY), port.number()));
    }

    private Binding bind(HostPort port) throws IOException {
        InetAddress address = Objects.requireNonNullElse(port.address(), ANY);
        if (address instanceof Inet6Address) {
            InetAddress target = freeRelayTarget(port);
            return new Binding(target, relay(port, address, target));
        }
        List<Closeable> sockets = new ArrayList<>(List.of(reserve(port, address)));
        if (port.address() == null) {
            try {
                sockets.addAll(
                        port.protocol().equals("sctp")
                                ? List.of(reserve(port, ANY_IPV6))
                                : relay(port, ANY_IPV6, LOOPBACK));
            } catch (IOException e) {
                LOG.debug("routing mesh: failed to publish port {} on IPv6: {}", port, e.getMessage());
            }
        }
        return new Binding(address, sockets);
    }

    private PortReservations.Reservation reserve(HostPort port, InetAddress address) throws IOException {
        return reservations
                .reserve(port.protocol(), List.of(address), port.number(), port.number())
                .getFirst();
    }

    /** Relays an IPv6 port to an IPv4 address, from where the host's own rules lead to a task. */
    private List<Closeable> relay(HostPort port, InetAddress address, InetAddress target) throws IOException {
        PortReservations.Reservation reserved = reserve(port, address);
        try {
            return List.of(
                    reserved,
                    new PortRelay(
                            host, reserved, new InetSocketAddress(target, port.number()), MeshRules.OUTSIDE_RELAY));
        } catch (IOException e) {
            reserved.close();
            throw e;
        }
    }

    private InetAddress freeRelayTarget(HostPort port) {
        Set<InetAddress> used = new HashSet<>();
        held.forEach((other, binding) -> {
            if (other.number() == port.number()) {
                used.add(binding.translated());
            }
        });
        int offset = 1;
        while (used.contains(RELAY_TARGETS.at(offset))) {
            offset++;
        }
        return RELAY_TARGETS.at(offset);
    }
}
