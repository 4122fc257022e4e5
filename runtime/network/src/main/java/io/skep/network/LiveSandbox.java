package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.ReplyRoutes;
import io.skep.network.kernel.VxlanLinks;
import java.io.IOException;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sandbox of a running container: its record, its network namespace and its embedded DNS server.
 *
 * <p>The container's lock serializes changes; any thread may read.
 */
final class LiveSandbox {
    private record Dns(EmbeddedDnsServer server, EmbeddedDnsServer.Resolver resolver) {}

    record Route(Subnet destination, InetAddress gateway, String link) {}

    private final @Nullable NetworkNamespace namespace;

    /** Held while endpoints are removed, so that the reconciler does not restore them. */
    private final ReentrantLock removal = new ReentrantLock();

    /** Whether the container has stopped. Guarded by {@link #removal}. */
    private boolean released;

    private volatile Sandbox sandbox;
    private volatile @Nullable Dns dns;

    /** The settings of the networks that a task was disconnected from, by name. Guarded by the container's lock. */
    private final Map<String, EndpointSettings> disconnected = new HashMap<>();

    // Guarded by this.
    private @Nullable SandboxObserver observer;
    private boolean closed;

    /** @param namespace null for a container on the host network */
    LiveSandbox(Sandbox sandbox, @Nullable NetworkNamespace namespace) {
        this.sandbox = sandbox;
        this.namespace = namespace;
    }

    Sandbox sandbox() {
        return sandbox;
    }

    void update(Sandbox next) {
        sandbox = next;
    }

    String containerId() {
        return sandbox.getContainerId();
    }

    String containerName() {
        return sandbox.getContainerName();
    }

    /** Returns null for a container on the host network. */
    @Nullable
    NetworkNamespace namespace() {
        return namespace;
    }

    NetworkNamespace requireNamespace() {
        if (namespace == null) {
            throw EngineException.invalid("the container uses the host network");
        }
        return namespace;
    }

    List<SandboxEndpoint> endpoints() {
        return sandbox.getEndpointsList();
    }

    /** Returns the endpoints except the one on the gateway bridge, which users do not see. */
    List<SandboxEndpoint> userEndpoints() {
        return endpoints().stream()
                .filter(each -> !each.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE))
                .toList();
    }

    void addEndpoint(SandboxEndpoint endpoint) {
        sandbox = sandbox.toBuilder().addEndpoints(endpoint).build();
    }

    /** Runs the teardown of an endpoint, and drops the endpoint if that succeeds. */
    void removeEndpoint(SandboxEndpoint endpoint, NetworkDiff.Step teardown) throws IOException {
        removal.lock();
        try {
            teardown.run();
            sandbox = sandbox.toBuilder()
                    .clearEndpoints()
                    .addAllEndpoints(endpoints().stream()
                            .filter(each -> !each.equals(endpoint))
                            .toList())
                    .build();
        } finally {
            removal.unlock();
        }
    }

    /** Waits for a running repair, and prevents further ones. */
    void markReleased() {
        removal.lock();
        try {
            released = true;
        } finally {
            removal.unlock();
        }
    }

    /** Runs a step while no endpoint can be removed; returns false, without waiting, if one is being removed. */
    boolean whileStable(NetworkDiff.Step step) throws IOException {
        if (!removal.tryLock()) {
            return false;
        }
        try {
            if (!released) {
                step.run();
            }
            return true;
        } finally {
            removal.unlock();
        }
    }

    static boolean hasGateway(SandboxEndpoint endpoint) {
        return !endpoint.getSettings().getGateway().isEmpty()
                || !endpoint.getSettings().getIpv6Gateway().isEmpty();
    }

    /** Returns the endpoint that has the container's default routes. */
    Optional<SandboxEndpoint> gatewayEndpoint() {
        boolean onlyServesProxy = sandbox.getConfined()
                && endpoints().stream().anyMatch(each -> each.getSettings().getProxyOnly());
        return onlyServesProxy ? Optional.empty() : preferredGateway(endpoints().stream());
    }

    Optional<SandboxEndpoint> gatewayBridgeEndpoint() {
        return endpoints().stream()
                .filter(each -> each.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE))
                .findFirst();
    }

    /** Returns the endpoint that published ports are forwarded to. On macvlan and ipvlan networks there is no NAT. */
    Optional<SandboxEndpoint> publishedEndpoint() {
        return preferredGateway(
                endpoints().stream().filter(each -> !each.getHostLink().isEmpty()));
    }

    private static Optional<SandboxEndpoint> preferredGateway(Stream<SandboxEndpoint> endpoints) {
        return endpoints
                .filter(LiveSandbox::hasGateway)
                .min(Comparator.comparing(
                                (SandboxEndpoint each) -> each.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE))
                        .thenComparingInt(each -> -each.getSettings().getGwPriority())
                        .thenComparing(SandboxEndpoint::getNetworkName));
    }

    /** Returns the default gateways: at most one for each family, IPv4 first. */
    List<InetAddress> gateways() {
        return gatewayEndpoint().map(SandboxEndpoint::getSettings).stream()
                .flatMap(each -> Stream.of(each.getGateway(), each.getIpv6Gateway()))
                .filter(each -> !each.isEmpty())
                .map(Subnet::address)
                .toList();
    }

    /** Returns the address that {@code host-gateway} stands for, or the empty string. */
    String hostGateway() {
        return gateways().stream().findFirst().map(Subnet::text).orElse("");
    }

    /** Points the container's default routes, and its route to the proxy, at its current gateways. */
    void setDefaultRoutes() throws IOException {
        if (namespace == null) {
            return;
        }
        // A repair would take the moment without routes for damage.
        removal.lock();
        try {
            Bridges.setGateways(
                    namespace,
                    gateways(),
                    gatewayEndpoint().map(SandboxEndpoint::getLink).orElse(""));
        } finally {
            removal.unlock();
        }
        setProxyRoute();
    }

    /** The proxy's address belongs to the ingress network, but its connections arrive on the gateway bridge. */
    Optional<Route> proxyRoute() {
        return gatewayBridgeEndpoint()
                .filter(bridge -> !sandbox.getProxyAddress().isEmpty()
                        && !bridge.getSettings().getGateway().isEmpty())
                .map(bridge -> new Route(
                        new Subnet(Subnet.address(sandbox.getProxyAddress()), Integer.SIZE),
                        Subnet.address(bridge.getSettings().getGateway()),
                        bridge.getLink()));
    }

    /** Returns the gateway bridge's endpoint if the default route leads elsewhere, as on a macvlan network. */
    Optional<SandboxEndpoint> replyEndpoint() {
        return gatewayBridgeEndpoint()
                .filter(bridge -> !bridge.getSettings().getGateway().isEmpty()
                        && !gatewayEndpoint().orElse(bridge).equals(bridge));
    }

    /** Sets the routes for replies to the proxy and to the routing mesh. */
    void setProxyRoute() throws IOException {
        SandboxEndpoint bridge = replyEndpoint().orElse(null);
        if (bridge != null) {
            ReplyRoutes.set(
                    requireNamespace(),
                    bridge.getLink(),
                    Subnet.address(bridge.getSettings().getIpAddress()),
                    Subnet.address(bridge.getSettings().getGateway()));
        }
        Route route = proxyRoute().orElse(null);
        if (route != null) {
            requireNamespace().run(() -> {
                try (Netlink netlink = Netlink.open()) {
                    VxlanLinks.addRoute(
                            netlink,
                            route.destination(),
                            route.gateway(),
                            netlink.require(route.link()).index());
                }
                return true;
            });
        }
    }

    void setDnsServer(EmbeddedDnsServer server, EmbeddedDnsServer.Resolver resolver) {
        dns = new Dns(server, resolver);
    }

    boolean hasDnsServer() {
        return dns != null;
    }

    /** Returns the resolver of its embedded DNS server, or null if it has none. */
    EmbeddedDnsServer.@Nullable Resolver resolver() {
        Dns current = dns;
        return current == null ? null : current.resolver();
    }

    @Nullable
    EmbeddedDnsServer dnsServer() {
        Dns current = dns;
        return current == null ? null : current.server();
    }

    Map<String, EndpointSettings> disconnected() {
        return disconnected;
    }

    /** Returns its observer, which the first call opens; null on the host network and after {@link #closeSockets}. */
    synchronized @Nullable SandboxObserver observer(Networks networks) throws IOException {
        if (closed || namespace == null) {
            return null;
        }
        if (observer == null) {
            observer = new SandboxObserver(networks, this);
        }
        return observer;
    }

    /** Closes the sockets that this process has in the namespace. */
    synchronized void closeSockets() throws IOException {
        closed = true;
        if (observer != null) {
            observer.close();
        }
        EmbeddedDnsServer server = dnsServer();
        if (server != null) {
            server.close();
        }
    }
}
