package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * This node's part of the ingress network: the load balancer's namespace and endpoint, and the routing mesh on top of
 * them. Guarded by its owner.
 */
final class IngressNetwork {
    /** The name of the load balancer's namespace and veth pair, and its container id. */
    static final String BALANCER = "balancer";

    private static final String LINK = "eth0";
    private static final String MESH_TABLE = "ip skep_mesh";

    private final NetworkNamespace host;
    private final Path file;
    private final NetworkNamespace balancer;
    private final ServiceNetwork services;

    /** The configuration that the routing mesh runs with; null if it is not running. */
    private ServiceNetwork.@Nullable Ingress mesh;

    private boolean meshDeferred;

    IngressNetwork(NetworkNamespace host, Path directory, ServiceNetwork services) {
        this.host = host;
        this.file = directory.resolve(BALANCER);
        this.balancer = NetworkNamespace.at(file);
        this.services = services;
    }

    Path namespaceFile() {
        return file;
    }

    /** Returns the network that this node's load balancer is attached to, or null. */
    static @Nullable JoinedNetwork find(NodeNetworkConfig config, Collection<JoinedNetwork> networks) {
        String id = endpointId(config);
        return networks.stream()
                .filter(each -> each.network.ingress() && each.endpoints.containsKey(id))
                .findFirst()
                .orElse(null);
    }

    /** Returns the load balancer's endpoint. */
    static OverlayEndpoint endpoint(NodeNetworkConfig config, Subnet address) {
        return new OverlayEndpoint(
                endpointId(config),
                BALANCER,
                BALANCER,
                LINK,
                ClusterNetworks.macAddress(address.address()),
                List.of(address));
    }

    /** The id is derived from the node's, so that it is the same after a restart. */
    private static String endpointId(NodeNetworkConfig config) {
        try {
            return HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256")
                            .digest(("balancer of " + config.nodeId()).getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns the load balancer's namespace if a previous process left it with its interface. */
    Optional<NetworkNamespace> adoptableNamespace() throws IOException {
        boolean connected = NetworkNamespace.existsAt(file)
                && balancer.run(() -> {
                    try (Netlink netlink = Netlink.open()) {
                        return netlink.link(LINK).isPresent();
                    }
                });
        return connected ? Optional.of(balancer) : Optional.empty();
    }

    /** Replaces the load balancer's namespace with an empty one. */
    NetworkNamespace createNamespace() throws IOException {
        deleteNamespace();
        return NetworkNamespace.create(file);
    }

    void deleteNamespace() throws IOException {
        NetworkNamespace.delete(file);
    }

    /** Keeps the routing mesh of a previous process until {@link #resumeMesh}; returns false if there is none. */
    boolean deferMesh() throws IOException {
        boolean running = NftablesComparison.hasTable(host, MESH_TABLE);
        meshDeferred |= running;
        return running;
    }

    void resumeMesh() {
        meshDeferred = false;
    }

    /** Starts the routing mesh, or moves it to this node's current data path address. */
    void syncMesh(NodeNetworkConfig config, Collection<JoinedNetwork> networks) throws IOException {
        JoinedNetwork joined = find(config, networks);
        OverlayEndpoint endpoint = joined == null ? null : joined.endpoints.get(endpointId(config));
        if (joined == null || endpoint == null || meshDeferred) {
            return;
        }
        ServiceNetwork.Ingress next = new ServiceNetwork.Ingress(
                endpoint.addresses().getFirst(),
                config.dataAddress(),
                config.vxlanPort(),
                config.gatewayBridge(),
                balancer,
                joined.network.encrypted(),
                joined.network.gateway());
        if (!next.equals(mesh)) {
            services.joinIngress(next);
            mesh = next;
        }
    }

    void stopMesh() throws IOException {
        services.leaveIngress();
        mesh = null;
        meshDeferred = false;
    }

    /** Replaces the routing mesh of a previous process early if it is broken. */
    void reconcileDeferredMesh(NetworkDiff differences, NetworkDiff.Step replace) throws IOException {
        if (meshDeferred) {
            differences.reconcile("routing mesh", () -> compareDeferredMesh(differences), replace);
        }
    }

    private void compareDeferredMesh(NetworkDiff differences) throws IOException {
        String where = "ingress ports";
        for (String link : KernelServiceNetwork.LINKS) {
            differences.inventory(host).compareLink(differences, where, link, List.of(), NetworkDiff.RESTART_ENGINE);
        }
        if (differences.includesRuleset() && !NftablesComparison.hasTable(host, MESH_TABLE)) {
            differences.addRulesetDifference(where, "all rules are missing (nftables, table " + MESH_TABLE + ")");
        }
    }
}
