package io.skep.network;

import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.engine.record.SandboxPort;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import io.skep.network.service.PortRelay;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The userland proxies for one container's published ports. They serve clients that kernel NAT cannot: IPv6 clients of
 * an IPv4-only container, and the host's own connections to {@code [::1]}.
 *
 * <p>Guarded by the container's lock.
 */
final class RelayedPorts implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(RelayedPorts.class);
    private static final InetAddress ANY = Subnet.address("0.0.0.0");
    private static final InetAddress ANY_IPV6 = Subnet.address("::");

    private final Map<String, PortRelay> relays = new HashMap<>();
    private final List<PortReservations.Reservation> own = new ArrayList<>();
    private final NetworkSettings.Ipv6Relay clients;

    RelayedPorts(NetworkSettings.Ipv6Relay clients) {
        this.clients = clients;
    }

    /**
     * Points all relays at the container's current address.
     *
     * @param held the container's port reservations; the relays take ownership of the IPv6 sockets
     * @param through the container's gateway endpoint
     */
    void update(
            NetworkNamespace host,
            PortReservations ports,
            Sandbox sandbox,
            List<PortReservations.Reservation> held,
            SandboxEndpoint through) {
        String four = through.getSettings().getIpAddress();
        String target = four.isEmpty() ? through.getSettings().getGlobalIpv6Address() : four;
        for (SandboxPort port : sandbox.getPortsList()) {
            InetAddress address = Subnet.address(port.getHostIp());
            boolean six = address.getAddress().length == 16;
            boolean bothFamilies = address.equals(ANY) && !port.getIpv4Only();
            if (target.isEmpty()
                    || port.getProtocol().equals("sctp")
                    || !(six || bothFamilies)
                    || !(clients == NetworkSettings.Ipv6Relay.ALL_CLIENTS || address.isLoopbackAddress())) {
                continue;
            }
            InetSocketAddress to = new InetSocketAddress(Subnet.address(target), port.getContainerPort());
            InetSocketAddress from = new InetSocketAddress(six ? address : ANY_IPV6, port.getHostPort());
            String key = port.getProtocol() + from;
            PortRelay there = relays.get(key);
            if (there != null) {
                there.setTarget(to);
                continue;
            }
            try {
                relays.put(key, new PortRelay(host, socket(ports, port.getProtocol(), from, held), to));
            } catch (IOException e) {
                LOG.debug("network: failed to publish port {} on IPv6: {}", port.getHostPort(), e.getMessage());
            }
        }
    }

    private PortReservations.Reservation socket(
            PortReservations ports, String protocol, InetSocketAddress address, List<PortReservations.Reservation> held)
            throws IOException {
        for (PortReservations.Reservation each : held) {
            if (each.protocol().equals(protocol) && each.address().equals(address)) {
                return each;
            }
        }
        PortReservations.Reservation made = ports.reserve(
                        protocol, List.of(address.getAddress()), address.getPort(), address.getPort())
                .getFirst();
        own.add(made);
        return made;
    }

    @Override
    public void close() throws IOException {
        for (PortRelay relay : relays.values()) {
            relay.close();
        }
        relays.clear();
        for (PortReservations.Reservation each : own) {
            each.close();
        }
        own.clear();
    }
}
