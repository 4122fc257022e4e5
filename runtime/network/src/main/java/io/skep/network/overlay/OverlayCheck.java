package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * One comparison of the overlay networks with the kernel and with the managers' allocations. The caller holds the lock
 * of {@link ClusterNetworks}.
 */
final class OverlayCheck {
    private final NetworkDiff differences;
    private final Map<String, OverlayContainer> containers;
    private final RemoteEndpoints remote;

    /** @param containers this node's containers, by id */
    OverlayCheck(NetworkDiff differences, Map<String, OverlayContainer> containers, RemoteEndpoints remote) {
        this.differences = differences;
        this.containers = containers;
        this.remote = remote;
    }

    /** Reports the namespaces in a directory that are not expected there. */
    void compareNamespaces(Path directory, Set<Path> expected) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (NetworkNamespace.existsAt(each) && !expected.contains(each)) {
                    differences.add(
                            NetworkDiff.Kind.NAMESPACE,
                            "swarm networks",
                            "stale namespace of a network without local containers (" + each + ")",
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        }
    }

    /** Compares a network's interfaces and peers with the kernel. */
    void compareKernel(JoinedNetwork joined) throws IOException {
        OverlayLinks links = joined.links;
        if (links == null) {
            differences.add(
                    NetworkDiff.Kind.CONFIGURATION,
                    "network " + joined.network.name(),
                    "this node has not received its network configuration from a manager yet",
                    "check with skep status that the node has joined and can reach a manager");
            return;
        }
        Map<OverlayEndpoint, NetworkNamespace> namespaces = new HashMap<>();
        for (OverlayEndpoint endpoint : joined.endpoints.values()) {
            OverlayContainer container = containers.get(endpoint.container());
            // Until the container lists the network, its veth pair is still being created.
            if (container != null
                    && (joined.network.ingress()
                            ? container.ingress != null
                            : container.networks.contains(joined.network.id()))) {
                namespaces.put(endpoint, container.namespace);
            }
        }
        links.compare(differences, namespaces);
        String where = "network " + joined.network.name();
        differences.reconcile(
                "peers of " + where,
                () -> remote.unprogrammed(joined)
                        .forEach(each -> differences.add(
                                NetworkDiff.Kind.NEIGHBOR,
                                where,
                                Subnet.text(RemoteEndpoints.addresses(each).getFirst()) + " on node "
                                        + each.getTunnelEndpointIp()
                                        + " is unreachable: the kernel rejected its neighbor or FDB entry",
                                NetworkDiff.RESTART_ENGINE)),
                () -> remote.programMissing(joined));
    }

    /** Compares a network's gossiped endpoints with the managers' allocations. */
    void compareAllocations(JoinedNetwork joined, List<AllocatedAddress> allocated) {
        String where = "network " + joined.network.name();
        Map<InetAddress, EndpointRecord> announced = new HashMap<>();
        for (EndpointRecord record : joined.allRecords()) {
            OverlayDnsRecords.address(record.getEndpointIp()).ifPresent(address -> announced.put(address, record));
        }
        // A task that has ended still lists its address, which another task may have by now.
        List<AllocatedAddress> inNetwork = allocated.stream()
                .filter(each -> each.networkId().equals(joined.network.id()))
                .toList();
        for (AllocatedAddress each : inNetwork) {
            EndpointRecord record = announced.get(each.address());
            if (each.running() && (record == null || record.getServiceDisabled())) {
                differences.add(
                        NetworkDiff.Kind.ANNOUNCEMENT,
                        where,
                        each.owner() + " (" + Subnet.text(each.address())
                                + ") is running, but its node has not announced it: it is missing from DNS and load balancing",
                        "allow port 7946, TCP and UDP, between the nodes");
            }
        }
        inNetwork.forEach(each -> announced.remove(each.address()));
        joined.orphanedRecords()
                .forEach(each -> OverlayDnsRecords.address(each.getEndpointIp()).ifPresent(announced::remove));
        announced.forEach((address, record) -> differences.add(
                NetworkDiff.Kind.ANNOUNCEMENT,
                where,
                "DNS resolves " + record.getName() + " (" + Subnet.text(address)
                        + "), which is unknown to the managers",
                NetworkDiff.RESTART_ENGINE));
    }
}
