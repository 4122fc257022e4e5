package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.engine.record.SandboxPort;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes container ports on the host: it reserves the host ports, installs the DNAT rules, and relays the traffic
 * that NAT cannot forward.
 *
 * <p>Thread-safe, if the calls for one container are serialized.
 */
final class PortPublisher {
    private static final Logger LOG = LoggerFactory.getLogger(PortPublisher.class);

    /** The open sockets of one container. */
    private record Sockets(List<PortReservations.Reservation> reservations, RelayedPorts relays) {
        void close() throws IOException {
            relays.close();
            for (PortReservations.Reservation each : reservations) {
                each.close();
            }
        }
    }

    private final NetworkNamespace host;
    private final NetworkStore store;
    private final HostNetworkReconciler hostNetwork;
    private final PortReservations ports;
    private final NetworkSettings.Ipv6Relay ipv6Relay;
    private final Map<String, Sockets> byContainer = new ConcurrentHashMap<>();

    PortPublisher(
            NetworkNamespace host,
            NetworkStore store,
            HostNetworkReconciler hostNetwork,
            NetworkSettings.Ipv6Relay ipv6Relay) {
        this.ipv6Relay = ipv6Relay;
        this.host = host;
        this.store = store;
        this.hostNetwork = hostNetwork;
        this.ports = new PortReservations(host);
    }

    private Sockets sockets(LiveSandbox live) {
        return byContainer.computeIfAbsent(
                live.containerId(), _ -> new Sockets(new ArrayList<>(), new RelayedPorts(ipv6Relay)));
    }

    /** Reserves a container's host ports once it has an endpoint for them, and forwards them to its current one. */
    void sync(LiveSandbox live, ContainerRecord container) throws IOException {
        List<PortReservations.Reservation> reservations = sockets(live).reservations();
        Optional<SandboxEndpoint> target = live.publishedEndpoint();
        if (reservations.isEmpty() && target.isPresent()) {
            reserveAll(live, container, target.get());
        }
        hostNetwork.publish(live.containerId(), mappings(live));
        for (PortReservations.Reservation each : reservations) {
            each.listen();
        }
        relay(live);
    }

    /** Returns the requested bindings by container port, with those of {@code --publish-all}. */
    private static Map<String, List<PortBinding>> requestedBindings(ContainerRecord container) {
        HostConfig config = container.getHostConfig();
        Map<String, List<PortBinding>> requested = new LinkedHashMap<>();
        config.getPortBindingsMap().entrySet().stream()
                .sorted(Comparator.comparingInt(
                        each -> PortSpecification.ofContainer(each.getKey()).first()))
                .forEach(each -> requested.put(
                        each.getKey(),
                        each.getValue().getBindingsList().isEmpty()
                                ? List.of(PortBinding.getDefaultInstance())
                                : each.getValue().getBindingsList()));
        if (config.getPublishAllPorts()) {
            for (String exposed : container.getConfig().getExposedPortsList()) {
                requested.putIfAbsent(exposed, List.of(PortBinding.getDefaultInstance()));
            }
        }
        return requested;
    }

    private void reserveAll(LiveSandbox live, ContainerRecord container, SandboxEndpoint target) throws IOException {
        Sandbox.Builder sandbox = live.sandbox().toBuilder();
        LocalNetwork network = store.require(target.getNetworkId());
        for (Map.Entry<String, List<PortBinding>> each :
                requestedBindings(container).entrySet()) {
            PortSpecification exposed = PortSpecification.ofContainer(each.getKey());
            for (PortBinding binding : each.getValue()) {
                PortSpecification hostPorts = exposed.hostPorts(binding.getHostPort());
                List<InetAddress> addresses = hostAddresses(binding.getHostIp(), network, target);
                for (int port = exposed.first(); port <= exposed.last(); port++) {
                    PortSpecification candidates = hostPorts;
                    if (exposed.last() > exposed.first()) {
                        // A range of container ports maps one to one.
                        int mapped = hostPorts.first() == 0 ? 0 : hostPorts.first() + port - exposed.first();
                        candidates = new PortSpecification(exposed.protocol(), mapped, mapped);
                    }
                    for (SandboxPort reserved : reserve(live, target, port, addresses, candidates)) {
                        sandbox.addPorts(reserved.toBuilder()
                                .setIpv4Only(binding.getHostIp().equals("0.0.0.0")));
                    }
                }
            }
        }
        live.update(sandbox.build());
    }

    private static List<InetAddress> hostAddresses(String requested, LocalNetwork network, SandboxEndpoint target) {
        if (!requested.isEmpty()) {
            return List.of(Subnet.address(requested));
        }
        String networkDefault = network.record().getOptionsOrDefault(LocalNetwork.OPTION_BINDING, "");
        if (!networkDefault.isEmpty() && !networkDefault.equals("0.0.0.0")) {
            return List.of(Subnet.address(networkDefault));
        }
        List<InetAddress> all = new ArrayList<>();
        if (!target.getSettings().getIpAddress().isEmpty()) {
            all.add(Subnet.address("0.0.0.0"));
        }
        if (!target.getSettings().getGlobalIpv6Address().isEmpty()) {
            all.add(Subnet.address("::"));
        }
        return all;
    }

    /** Reserves one of the candidate host ports on all addresses. */
    private List<SandboxPort> reserve(
            LiveSandbox live,
            SandboxEndpoint target,
            int port,
            List<InetAddress> addresses,
            PortSpecification candidates)
            throws IOException {
        String protocol = candidates.protocol();
        for (InetAddress address : addresses) {
            if (addressOfSameFamily(target, address).isEmpty()) {
                throw EngineException.invalid("failed to publish port " + port + "/" + protocol + " on "
                        + Subnet.text(address) + ": the container has no IPv"
                        + (address instanceof Inet4Address ? 4 : 6) + " address on network "
                        + target.getNetworkName());
            }
        }
        List<SandboxPort> reserved = new ArrayList<>();
        try {
            for (PortReservations.Reservation each :
                    ports.reserve(protocol, addresses, candidates.first(), candidates.last())) {
                sockets(live).reservations().add(each);
                reserved.add(SandboxPort.newBuilder()
                        .setProtocol(protocol)
                        .setContainerPort(port)
                        .setHostIp(Subnet.text(each.address().getAddress()))
                        .setHostPort(each.address().getPort())
                        .build());
            }
        } catch (PortReservations.PortInUseException e) {
            throw EngineException.internal(
                    "driver failed programming external connectivity on endpoint " + live.containerName() + " ("
                            + target.getSettings().getEndpointId() + "): " + e.getMessage(),
                    e);
        }
        return reserved;
    }

    private static String addressOfSameFamily(SandboxEndpoint endpoint, InetAddress address) {
        EndpointSettings settings = endpoint.getSettings();
        return address instanceof Inet4Address ? settings.getIpAddress() : settings.getGlobalIpv6Address();
    }

    /** Returns the DNAT rules for a sandbox's reserved ports. */
    static List<Firewall.PortMapping> mappings(LiveSandbox live) {
        Optional<SandboxEndpoint> endpoint = live.publishedEndpoint();
        List<Firewall.PortMapping> mappings = new ArrayList<>();
        for (SandboxPort port : live.sandbox().getPortsList()) {
            InetAddress address = Subnet.address(port.getHostIp());
            String target =
                    endpoint.map(each -> addressOfSameFamily(each, address)).orElse("");
            if (!target.isEmpty()) {
                mappings.add(new Firewall.PortMapping(
                        port.getProtocol(),
                        address,
                        port.getHostPort(),
                        Subnet.address(target),
                        port.getContainerPort()));
            }
        }
        return mappings;
    }

    /** Returns a sandbox's reserved ports by container port, as the API shows them. */
    static Map<String, PortBindings> bindings(Sandbox sandbox) {
        Map<String, PortBindings.Builder> builders = new LinkedHashMap<>();
        for (SandboxPort port : sandbox.getPortsList()) {
            builders.computeIfAbsent(port.getContainerPort() + "/" + port.getProtocol(), _ -> PortBindings.newBuilder())
                    .addBindings(PortBinding.newBuilder()
                            .setHostIp(port.getHostIp())
                            .setHostPort(Integer.toString(port.getHostPort())));
        }
        Map<String, PortBindings> built = new HashMap<>();
        builders.forEach((port, bindings) -> built.put(port, bindings.build()));
        return built;
    }

    private void relay(LiveSandbox live) {
        Sockets sockets = sockets(live);
        live.gatewayEndpoint()
                .ifPresent(
                        target -> sockets.relays().update(host, ports, live.sandbox(), sockets.reservations(), target));
    }

    /** Reopens the sockets of a saved sandbox. Its DNAT rules are still in the kernel, so they can listen at once. */
    void restore(LiveSandbox live) {
        for (SandboxPort port : live.sandbox().getPortsList()) {
            try {
                for (PortReservations.Reservation each : ports.reserve(
                        port.getProtocol(),
                        List.of(Subnet.address(port.getHostIp())),
                        port.getHostPort(),
                        port.getHostPort())) {
                    sockets(live).reservations().add(each);
                    each.listen();
                }
            } catch (IOException e) {
                LOG.warn(
                        "network: failed to reserve published port {} of container {}: {}",
                        port.getHostPort(),
                        live.containerName(),
                        e.getMessage());
            }
        }
        relay(live);
    }

    /** Removes a container's rules and frees its host ports. Can be retried after a failure. */
    void release(String containerId) throws IOException {
        hostNetwork.publish(containerId, List.of());
        Sockets sockets = byContainer.get(containerId);
        if (sockets != null) {
            sockets.close();
            byContainer.remove(containerId);
        }
    }

    /** Closes all sockets, and leaves the rules in place. */
    void closeSockets() throws IOException {
        for (Sockets sockets : byContainer.values()) {
            sockets.close();
        }
    }
}
