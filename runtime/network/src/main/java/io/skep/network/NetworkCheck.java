package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.DnsClient;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.overlay.AllocatedAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.SocketTimeoutException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Compares the kernel's network state with the engine's desired state. Each component supplies the state that it
 * creates and reads it back from the kernel. A concurrent change may appear as a difference, so callers check again.
 * {@link HostReconciler} runs the same comparison with repairs.
 *
 * <p>Not thread-safe.
 */
final class NetworkCheck {
    /** The most names that are queried from one container's DNS server. */
    private static final int NAMES_MAX = 100;

    private final Networks networks;
    private final Path directory;
    private final Collection<LiveSandbox> sandboxes;
    private final NetworkDiff differences;

    /**
     * @param directory directory of the container namespaces
     * @param sandboxes sandboxes of all running containers
     */
    NetworkCheck(Networks networks, Path directory, Collection<LiveSandbox> sandboxes, NetworkDiff differences) {
        this.networks = networks;
        this.directory = directory;
        this.sandboxes = sandboxes;
        this.differences = differences;
    }

    /**
     * Runs the comparison. A repair pass skips stale resources, which it never removes, and container namespaces, which
     * {@link SandboxObserver} repairs for tasks.
     */
    void run(List<AllocatedAddress> allocated) throws IOException {
        Set<String> links = new HashSet<>(networks.hostNetwork().compareBridges(differences));
        for (LiveSandbox live : sandboxes) {
            if (!live.whileStable(() -> compareVeths(live))) {
                differences.postpone();
            }
        }
        if (!differences.isRepairing()) {
            for (LiveSandbox live : sandboxes) {
                compareInside(live, links);
            }
            compareLinks(links);
            compareNamespaces();
        }
        Path scratch = directory.resolveSibling(differences.isRepairing() ? "network-repair" : "network-check");
        try (NftablesComparison comparison = new NftablesComparison(scratch, differences)) {
            networks.compare(comparison, allocated);
        }
    }

    private String where(LiveSandbox live, SandboxEndpoint endpoint) {
        return differences.container(live.containerId()) + " in network " + endpoint.getNetworkName();
    }

    private void compareVeths(LiveSandbox live) throws IOException {
        NetworkNamespace namespace = live.namespace();
        for (SandboxEndpoint endpoint : live.endpoints()) {
            LocalNetwork network = networks.store().byId(endpoint.getNetworkId());
            if (namespace != null && network != null && network.isBridge() && network.provisioned()) {
                Bridges.VethPair veth = BridgeDriver.vethPair(network, endpoint);
                networks.bridges().reconcile(differences, where(live, endpoint), veth, () -> {
                    networks.bridges().addVeth(namespace, veth);
                    if (live.gatewayEndpoint().equals(Optional.of(endpoint))) {
                        live.setDefaultRoutes();
                    } else if (network.isGatewayBridge()) {
                        live.setProxyRoute();
                    }
                });
            }
        }
    }

    /** @param links collects the names of the container's host-side interfaces */
    private void compareInside(LiveSandbox live, Set<String> links) throws IOException {
        NetworkNamespace namespace = live.namespace();
        if (namespace == null) {
            return;
        }
        String id = live.containerId();
        Path file = namespace.path();
        if (file == null || !NetworkNamespace.existsAt(file)) {
            differences.add(
                    NetworkDiff.Kind.NAMESPACE,
                    differences.container(id),
                    "network namespace is missing (" + file + ")",
                    NetworkDiff.RESTART_CONTAINER);
            return;
        }
        for (SandboxEndpoint endpoint : live.endpoints()) {
            if (networks.store().require(endpoint.getNetworkId()).isBridge()) {
                links.add(endpoint.getHostLink());
            }
        }
        new SandboxCheck(networks, live, differences).compareLinks();
        EmbeddedDnsServer.Resolver names = live.resolver();
        if (names != null) {
            compareNames(differences.container(id), namespace, live.sandbox(), names);
        }
    }

    // ---- names

    /** Queries the embedded DNS server from inside the container. */
    private void compareNames(
            String where, NetworkNamespace namespace, Sandbox sandbox, EmbeddedDnsServer.Resolver names)
            throws IOException {
        Map<String, Set<InetAddress>> wanted = new HashMap<>();
        for (String name : namesFor(sandbox)) {
            if (wanted.size() < NAMES_MAX) {
                names.addresses(name)
                        .ifPresent(all -> wanted.put(
                                name,
                                all.stream()
                                        .filter(each -> each.getAddress().length == 4)
                                        .collect(Collectors.toSet())));
            }
        }
        try (DnsClient client = new DnsClient(namespace)) {
            for (Map.Entry<String, Set<InetAddress>> each : wanted.entrySet()) {
                Set<InetAddress> resolved = client.addresses(each.getKey()).orElse(each.getValue());
                if (!resolved.equals(each.getValue())) {
                    differences.add(
                            NetworkDiff.Kind.DNS,
                            where,
                            "name " + each.getKey() + " resolves to " + text(resolved) + " instead of "
                                    + text(each.getValue()),
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        } catch (SocketTimeoutException e) {
            differences.add(
                    NetworkDiff.Kind.DNS,
                    where,
                    "embedded DNS server 127.0.0.11 does not respond",
                    NetworkDiff.RESTART_ENGINE);
        }
    }

    private Set<String> namesFor(Sandbox sandbox) {
        Set<String> all = new TreeSet<>();
        for (SandboxEndpoint own : sandbox.getEndpointsList()) {
            if (networks.store().isOverlay(own.getNetworkId())) {
                all.addAll(networks.cluster().names(own.getNetworkId()));
                continue;
            }
            for (LiveSandbox other : sandboxes) {
                other.endpoints().stream()
                        .filter(each -> each.getNetworkId().equals(own.getNetworkId()))
                        .forEach(each -> all.addAll(each.getSettings().getDnsNamesList()));
            }
        }
        return all;
    }

    private static String text(Set<InetAddress> addresses) {
        return addresses.isEmpty()
                ? "no address"
                : addresses.stream().map(Subnet::text).sorted().collect(Collectors.joining(", "));
    }

    // ---- stale resources

    private void compareLinks(Set<String> wanted) throws IOException {
        for (Netlink.Link link : differences.inventory(networks.host()).links()) {
            if (networks.bridges().isOwned(link) && !wanted.contains(link.name())) {
                differences.add(
                        NetworkDiff.Kind.INTERFACE,
                        "this host",
                        "interface " + link.name() + " is stale: no container or network uses it",
                        "delete it: ip link delete " + link.name());
            }
        }
    }

    private void compareNamespaces() throws IOException {
        Set<Path> known = sandboxes.stream()
                .map(LiveSandbox::namespace)
                .filter(each -> each != null && each.path() != null)
                .map(NetworkNamespace::path)
                .collect(Collectors.toSet());
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (!known.contains(each) && NetworkNamespace.existsAt(each)) {
                    differences.add(
                            NetworkDiff.Kind.NAMESPACE,
                            "this host",
                            "stale network namespace of a stopped container (" + each + ")",
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        }
    }
}
