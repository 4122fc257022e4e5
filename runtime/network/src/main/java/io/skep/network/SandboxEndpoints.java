package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.NetworkMember;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.EndpointAnnouncement;
import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Creates and removes the endpoints of sandboxes: it allocates their addresses and names, and has the network's driver
 * create their interfaces.
 *
 * <p>Thread-safe, if the calls for one container are serialized.
 */
final class SandboxEndpoints {
    private static final int HOST_LINK_BYTES = 4;
    private static final int ENDPOINT_ID_BYTES = 32;

    private final Networks networks;
    private final NetworkStore store;
    private final EndpointValidator validator;
    private final NetworkFiles files;
    private final NetworkDriver bridge;
    private final NetworkDriver subInterface;
    private final NetworkDriver overlay;
    private final SecureRandom random = new SecureRandom();

    SandboxEndpoints(Networks networks, EndpointValidator validator, NetworkFiles files) {
        this.networks = networks;
        this.store = networks.store();
        this.validator = validator;
        this.files = files;
        bridge = new BridgeDriver(networks.hostNetwork(), networks.bridges());
        subInterface = new SubInterfaceDriver(networks);
        overlay = new OverlayDriver(networks);
    }

    /**
     * Attaches a container to a named network. Tasks already have their addresses on swarm networks; for other
     * containers they are requested from the managers now.
     */
    SandboxEndpoint join(LiveSandbox live, ContainerRecord container, String name, EndpointSettings requested)
            throws IOException {
        Optional<LocalNetwork> existing = validator.find(container, name, requested);
        if (existing.isPresent() && (!existing.get().isOverlay() || EndpointValidator.isTask(container))) {
            EndpointValidator.checkEndpoint(existing.get(), requested);
            return create(live, container, existing.get(), requested, requested.getIpamConfig());
        }
        SwarmNetworkAttacher.SwarmAttachment attachment =
                networks.attacher().attach(name, container.getId(), requested);
        CreateNetwork nodeLocal = attachment.nodeLocal();
        if (nodeLocal != null) {
            // The managers allocate no address in it, and its instance stays as long as a container refers to it.
            String id = attachment.network().getId();
            var _ = networks.attacher().detach(container.getId(), id);
            networks.ensure(id, nodeLocal);
            return create(live, container, store.require(id), requested, requested.getIpamConfig());
        }
        boolean done = false;
        try {
            networks.ensure(attachment.network());
            LocalNetwork network = store.require(attachment.network().getId());
            SandboxEndpoint endpoint = create(
                    live, container, network, requested, attachment.settings().getIpamConfig());
            announce(container.getName(), endpoint);
            done = true;
            return endpoint;
        } finally {
            if (!done) {
                var _ = networks.attacher()
                        .detach(container.getId(), attachment.network().getId());
            }
        }
    }

    /** Gossips the names of a standalone container. Tasks are announced with their service. */
    private void announce(String name, SandboxEndpoint endpoint) throws IOException {
        Set<String> names = new LinkedHashSet<>(endpoint.getSettings().getDnsNamesList());
        names.remove(name);
        networks.cluster()
                .announce(
                        endpoint.getNetworkId(),
                        endpoint.getSettings().getEndpointId(),
                        EndpointAnnouncement.ofContainer(name, names));
    }

    /**
     * Creates an endpoint. After a failure its addresses are released.
     *
     * @param ipam the requested addresses
     */
    private SandboxEndpoint create(
            LiveSandbox live,
            ContainerRecord container,
            LocalNetwork network,
            EndpointSettings requested,
            EndpointIpamConfig ipam)
            throws IOException {
        EndpointSettings.Builder settings =
                requested.toBuilder().setNetworkId(network.id()).setEndpointId(randomId());
        SandboxEndpoint.Builder endpoint =
                SandboxEndpoint.newBuilder().setNetworkId(network.id()).setNetworkName(network.name());
        network.join(container.getId(), member(container.getName(), settings.build()));
        if (!network.hasAddresses()) {
            endpoint.setSettings(settings);
            live.addEndpoint(endpoint.build());
            return endpoint.build();
        }
        List<Subnet> addresses = new ArrayList<>();
        boolean done = false;
        try {
            network.allocate(false, ipam.getIpv4Address()).ifPresent(addresses::add);
            network.allocate(true, ipam.getIpv6Address()).ifPresent(addresses::add);
            addresses.forEach(each -> setAddress(settings, network, each));
            String requestedMac = requested.getMacAddress().isEmpty()
                    ? container.getConfig().getMacAddress()
                    : requested.getMacAddress();
            settings.setMacAddress(
                    requestedMac.isEmpty() ? generateMac(addresses) : EndpointValidator.normalizeMac(requestedMac));
            settings.clearDnsNames();
            if (network.hasDns()) {
                settings.addAllDnsNames(dnsNames(container, requested));
            }
            endpoint.setLink(interfaceName(live.sandbox(), container, requested));
            if (network.usesSubInterfaces()) {
                settings.setMacAddress(network.subInterface(endpoint.getLink(), settings.getMacAddress(), addresses)
                        .macAddress());
            } else {
                byte[] name = new byte[HOST_LINK_BYTES];
                random.nextBytes(name);
                endpoint.setHostLink("veth" + HexFormat.of().formatHex(name).substring(1));
            }
            endpoint.setSettings(settings);
            if (addresses.isEmpty() && network.isOverlay()) {
                throw EngineException.invalid(
                        "the swarm managers allocated no address for the container on network " + network.name());
            }
            driver(network).join(network, endpoint.build(), container.getId(), live.requireNamespace());
            live.addEndpoint(endpoint.build());
            network.join(container.getId(), member(container.getName(), settings.build()));
            networks.emitEvent(network, "connect", Map.of("container", container.getId()));
            done = true;
            return endpoint.build();
        } finally {
            if (!done) {
                addresses.forEach(each -> network.release(Subnet.text(each.address())));
                network.leave(container.getId());
            }
        }
    }

    private static void setAddress(EndpointSettings.Builder settings, LocalNetwork network, Subnet address) {
        String text = Subnet.text(address.address());
        List<InetAddress> gateways = network.gateways(!address.isIpv4());
        String gateway = gateways.isEmpty() || network.record().getInternal() ? "" : Subnet.text(gateways.getFirst());
        if (address.isIpv4()) {
            settings.setIpAddress(text).setIpPrefixLen(address.length()).setGateway(gateway);
        } else {
            settings.setGlobalIpv6Address(text)
                    .setGlobalIpv6PrefixLen(address.length())
                    .setIpv6Gateway(gateway);
        }
    }

    private NetworkDriver driver(LocalNetwork network) {
        return network.isOverlay() ? overlay : network.usesSubInterfaces() ? subInterface : bridge;
    }

    /**
     * Attaches a container to the gateway bridge if it needs external connectivity that its networks lack, and detaches
     * it otherwise.
     */
    void syncGatewayBridge(LiveSandbox live, ContainerRecord container) throws IOException {
        boolean onIngress = false;
        boolean wantsGateway = false;
        for (SandboxEndpoint endpoint : live.userEndpoints()) {
            LocalNetwork network = store.require(endpoint.getNetworkId());
            boolean open = network.isOverlay() && !network.record().getInternal();
            wantsGateway |= open;
            onIngress |= open && network.record().getIngress();
        }
        boolean hasGateway = live.userEndpoints().stream()
                .anyMatch(endpoint -> !store.isOverlay(endpoint.getNetworkId()) && LiveSandbox.hasGateway(endpoint));
        // The routing mesh reaches a task only through this bridge.
        boolean needed = onIngress || (wantsGateway && !hasGateway);
        SandboxEndpoint existing = live.gatewayBridgeEndpoint().orElse(null);
        if (needed && existing == null) {
            create(
                    live,
                    container,
                    networks.gatewayBridge(),
                    EndpointSettings.getDefaultInstance(),
                    EndpointIpamConfig.getDefaultInstance());
        } else if (!needed && existing != null) {
            remove(live, existing);
        }
    }

    /** Detaches a container from one network. Can be retried after a failure. */
    void remove(LiveSandbox live, SandboxEndpoint endpoint) throws IOException {
        live.removeEndpoint(endpoint, () -> leave(live.containerId(), endpoint));
    }

    private void leave(String containerId, SandboxEndpoint endpoint) throws IOException {
        LocalNetwork network;
        try {
            network = store.require(endpoint.getNetworkId());
        } catch (EngineException e) {
            bridge.leave(endpoint);
            overlay.leave(endpoint);
            return;
        }
        driver(network).leave(endpoint);
        network.release(endpoint.getSettings().getIpAddress());
        network.release(endpoint.getSettings().getGlobalIpv6Address());
        network.leave(containerId);
        if (network.hasAddresses()) {
            networks.emitEvent(network, "disconnect", Map.of("container", containerId));
        }
        if (network.isOverlay() && networks.attacher().detach(containerId, network.id())) {
            networks.removeIfUnused(network);
        }
    }

    /** Returns a sandbox whose only endpoint is on the host network. */
    LiveSandbox joinHost(Sandbox sandbox) {
        LocalNetwork network = store.require(LocalNetwork.HOST);
        EndpointSettings settings = EndpointSettings.newBuilder()
                .setNetworkId(network.id())
                .setEndpointId(randomId())
                .build();
        network.join(sandbox.getContainerId(), member(sandbox.getContainerName(), settings));
        LiveSandbox live = new LiveSandbox(sandbox, null);
        live.addEndpoint(SandboxEndpoint.newBuilder()
                .setNetworkId(network.id())
                .setNetworkName(network.name())
                .setSettings(settings)
                .build());
        return live;
    }

    /** Claims the addresses of a saved endpoint again, and hands it to its driver. */
    void restore(LiveSandbox live, SandboxEndpoint endpoint) throws IOException {
        String id = live.containerId();
        LocalNetwork network = store.require(endpoint.getNetworkId());
        for (Subnet address : NetworkDriver.addresses(endpoint.getSettings())) {
            network.allocate(!address.isIpv4(), Subnet.text(address.address()));
        }
        network.join(id, member(live.containerName(), endpoint.getSettings()));
        NetworkNamespace namespace = live.namespace();
        if (namespace != null && !endpoint.getLink().isEmpty()) {
            driver(network).recover(network, endpoint, id, namespace);
            if (network.isOverlay() && !EndpointValidator.isTask(files.record(id))) {
                announce(live.containerName(), endpoint);
            }
        }
    }

    /** Applies a container's new name to its networks and DNS names. */
    void rename(LiveSandbox live, ContainerRecord container) throws IOException {
        Sandbox.Builder sandbox = live.sandbox().toBuilder();
        String before = sandbox.getContainerName();
        sandbox.setContainerName(container.getName());
        for (SandboxEndpoint.Builder endpoint : sandbox.getEndpointsBuilderList()) {
            List<String> names = endpoint.getSettings().getDnsNamesList().stream()
                    .map(each -> each.equals(before) ? container.getName() : each)
                    .toList();
            endpoint.getSettingsBuilder().clearDnsNames().addAllDnsNames(names);
            store.require(endpoint.getNetworkId())
                    .join(container.getId(), member(container.getName(), endpoint.getSettings()));
        }
        live.update(sandbox.build());
        for (SandboxEndpoint endpoint : live.endpoints()) {
            if (store.isOverlay(endpoint.getNetworkId()) && !EndpointValidator.isTask(container)) {
                announce(container.getName(), endpoint);
            }
        }
    }

    /** Returns an endpoint's settings without the values that were assigned to it. */
    static EndpointSettings requestedSettings(EndpointSettings assigned) {
        EndpointSettings.Builder requested = assigned.toBuilder()
                .clearEndpointId()
                .clearGateway()
                .clearIpAddress()
                .clearIpPrefixLen()
                .clearIpv6Gateway()
                .clearGlobalIpv6Address()
                .clearGlobalIpv6PrefixLen()
                .clearDnsNames();
        if (!assigned.getIpAddress().isEmpty()
                && assigned.getMacAddress()
                        .equals(generateMac(
                                Subnet.address(assigned.getIpAddress()).getAddress()))) {
            requested.clearMacAddress();
        }
        return requested.build();
    }

    /** Returns an endpoint's IP addresses, IPv4 first. */
    static List<String> addresses(SandboxEndpoint endpoint) {
        EndpointSettings settings = endpoint.getSettings();
        return Stream.of(settings.getIpAddress(), settings.getGlobalIpv6Address())
                .filter(each -> !each.isEmpty())
                .toList();
    }

    private String randomId() {
        byte[] bytes = new byte[ENDPOINT_ID_BYTES];
        random.nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    private static String interfaceName(Sandbox sandbox, ContainerRecord container, EndpointSettings requested) {
        Set<String> used = new HashSet<>(Set.of("lo"));
        sandbox.getEndpointsList().forEach(each -> used.add(each.getLink()));
        String name = EndpointValidator.interfaceName(requested);
        if (used.contains(name) && !name.isEmpty()) {
            throw EngineException.conflict("container " + container.getName() + " already has an interface " + name
                    + "; choose another interface name for this network");
        } else if (!name.isEmpty()) {
            return name;
        }
        // A network that is joined later may ask for a name such as eth0.
        container.getEndpointsMap().values().forEach(each -> used.add(EndpointValidator.interfaceName(each)));
        int number = 0;
        while (used.contains("eth" + number)) {
            number++;
        }
        return "eth" + number;
    }

    /** Returns a MAC address derived from the container's IPv4 address, so that it is stable across restarts. */
    private String generateMac(List<Subnet> addresses) {
        byte[] bytes = new byte[4];
        Optional<Subnet> ipv4 = addresses.stream().filter(Subnet::isIpv4).findFirst();
        if (ipv4.isPresent()) {
            bytes = ipv4.get().address().getAddress();
        } else {
            random.nextBytes(bytes);
        }
        return generateMac(bytes);
    }

    private static String generateMac(byte[] bytes) {
        return "02:42:" + HexFormat.ofDelimiter(":").formatHex(bytes);
    }

    private static Set<String> dnsNames(ContainerRecord container, EndpointSettings requested) {
        Set<String> names = new LinkedHashSet<>();
        names.add(container.getName());
        names.addAll(requested.getAliasesList());
        names.add(Networks.shortId(container.getId()));
        if (!container.getConfig().getHostname().isEmpty()) {
            names.add(container.getConfig().getHostname());
        }
        return names;
    }

    private static NetworkMember member(String name, EndpointSettings settings) {
        return NetworkMember.newBuilder()
                .setName(name)
                .setEndpointId(settings.getEndpointId())
                .setMacAddress(settings.getMacAddress())
                .setIpv4Address(
                        settings.getIpAddress().isEmpty()
                                ? ""
                                : settings.getIpAddress() + "/" + settings.getIpPrefixLen())
                .setIpv6Address(
                        settings.getGlobalIpv6Address().isEmpty()
                                ? ""
                                : settings.getGlobalIpv6Address() + "/" + settings.getGlobalIpv6PrefixLen())
                .build();
    }
}
