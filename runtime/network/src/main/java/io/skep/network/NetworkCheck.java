package io.skep.network;

import io.skep.common.Subnet;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.DnsClient;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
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
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Compares the kernel's network state with the engine's desired state. Each component supplies the state that it
 * creates and reads it back from the kernel. A concurrent change may appear as a difference, so callers check again.
 * {@link HostReconciler} runs the same comparison with repairs.
 *
 * <p>Not thread-safe.
 */
final class NetworkCheck {
    /** A container's name server is asked for no more names than these. */
    private static final int NAMES_MAX = 100;

    /** The sandbox of a running container, as the check needs it. */
    interface CheckedSandbox {
        Sandbox sandbox();

        /** Returns null for that of the host. */
        @Nullable
        NetworkNamespace namespace();

        /** Returns the resolver of its embedded DNS server, or null if it has none. */
        EmbeddedDnsServer.@Nullable Resolver resolver();

        /** Runs a step while its endpoints cannot change; returns false, without waiting, if they are changing. */
        boolean whileStable(NetworkDiff.Step step) throws IOException;

        /** Adds its default routes again, if they use this endpoint. */
        void restoreGateways(SandboxEndpoint endpoint) throws IOException;
    }

    private final Networks networks;
    private final Path directory;
    private final Collection<? extends CheckedSandbox> sandboxes;
    private final NetworkDiff differences;

    /**
     * @param folder directory of the container namespaces
     * @param places sandboxes of all running containers
     */
    NetworkCheck(Networks networks, Path folder, Collection<? extends CheckedSandbox> places, NetworkDiff differences) {
        this.networks = networks;
        this.directory = folder;
        this.sandboxes = places;
        this.differences = differences;
    }

    /** The reconciler leaves out what it never repairs: the inside of containers, and leftovers. */
    void run(List<AllocatedAddress> given) throws IOException {
        Set<String> links = new HashSet<>(networks.compareBridges(differences));
        for (CheckedSandbox checked : sandboxes) {
            if (!checked.whileStable(() -> compareVeths(checked))) {
                differences.postpone();
            }
        }
        if (!differences.isRepairing()) {
            for (CheckedSandbox checked : sandboxes) {
                compareInside(checked, links);
            }
            compareLinks(links);
            compareNamespaces();
        }
        Path drafts = directory.resolveSibling(differences.isRepairing() ? "network-repair" : "network-check");
        try (NftablesComparison comparison = new NftablesComparison(drafts, differences)) {
            networks.compare(comparison, given);
        }
    }

    private String where(CheckedSandbox checked, SandboxEndpoint endpoint) {
        return differences.container(checked.sandbox().getContainerId()) + " in network " + endpoint.getNetworkName();
    }

    private void compareVeths(CheckedSandbox checked) throws IOException {
        NetworkNamespace namespace = checked.namespace();
        for (SandboxEndpoint endpoint : checked.sandbox().getEndpointsList()) {
            LocalNetwork network = networks.byId(endpoint.getNetworkId());
            if (namespace != null && network != null && network.isBridge() && network.provisioned()) {
                Bridges.VethPair cable = BridgeDriver.vethPair(network, endpoint);
                networks.bridges().reconcile(differences, where(checked, endpoint), cable, () -> {
                    networks.bridges().addVeth(namespace, cable);
                    checked.restoreGateways(endpoint);
                });
            }
        }
    }

    /** @param links gets the names of the container's links on the host */
    private void compareInside(CheckedSandbox checked, Set<String> links) throws IOException {
        NetworkNamespace namespace = checked.namespace();
        if (namespace == null) {
            return;
        }
        String id = checked.sandbox().getContainerId();
        Path file = namespace.path();
        if (file == null || !NetworkNamespace.existsAt(file)) {
            differences.add(
                    differences.container(id),
                    "network namespace is missing (" + file + ")",
                    NetworkDiff.RESTART_CONTAINER);
            return;
        }
        NetworkInventory container = NetworkInventory.of(namespace);
        for (SandboxEndpoint endpoint : checked.sandbox().getEndpointsList()) {
            LocalNetwork network = networks.requireNetwork(endpoint.getNetworkId());
            String where = where(checked, endpoint);
            if (network.isBridge()) {
                Bridges.VethPair cable = BridgeDriver.vethPair(network, endpoint);
                links.add(cable.hostLink());
                container.compareContainerEnd(differences, where, cable);
            } else if (network.usesSubInterfaces()) {
                container.compareLink(
                        differences,
                        where,
                        endpoint.getLink(),
                        NetworkDriver.addresses(endpoint.getSettings()),
                        NetworkDiff.RESTART_CONTAINER);
            }
        }
        for (InetAddress gateway : LocalNetworking.gateways(checked.sandbox())) {
            Subnet all = Subnet.parse(gateway.getAddress().length == 4 ? "0.0.0.0/0" : "::/0");
            if (!container.routes(all, gateway)) {
                differences.add(
                        differences.container(id),
                        "default route via " + Subnet.text(gateway) + " is missing",
                        NetworkDiff.RESTART_CONTAINER);
            }
        }
        EmbeddedDnsServer.Resolver names = checked.resolver();
        if (names != null) {
            compareNames(differences.container(id), namespace, checked.sandbox(), names);
        }
    }

    // ---- names

    /** Queries the embedded DNS server from inside the container. */
    private void compareNames(String who, NetworkNamespace namespace, Sandbox sandbox, EmbeddedDnsServer.Resolver names)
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
                Set<InetAddress> answer = client.addresses(each.getKey()).orElse(each.getValue());
                if (!answer.equals(each.getValue())) {
                    differences.add(
                            who,
                            "name " + each.getKey() + " resolves to " + text(answer) + " instead of "
                                    + text(each.getValue()),
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        } catch (SocketTimeoutException e) {
            differences.add(who, "embedded DNS server 127.0.0.11 does not respond", NetworkDiff.RESTART_ENGINE);
        }
    }

    private Set<String> namesFor(Sandbox sandbox) {
        Set<String> all = new TreeSet<>();
        for (SandboxEndpoint own : sandbox.getEndpointsList()) {
            if (networks.isOverlay(own.getNetworkId())) {
                all.addAll(networks.cluster().names(own.getNetworkId()));
                continue;
            }
            for (CheckedSandbox other : sandboxes) {
                other.sandbox().getEndpointsList().stream()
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

    // ---- what nobody needs

    private void compareLinks(Set<String> wanted) throws IOException {
        for (Netlink.Link link : differences.inventory(networks.host()).links()) {
            if (networks.bridges().isOwned(link) && !wanted.contains(link.name())) {
                differences.add(
                        "this host",
                        "interface " + link.name() + " is stale: no container or network uses it",
                        "delete it: ip link delete " + link.name());
            }
        }
    }

    private void compareNamespaces() throws IOException {
        Set<Path> known = sandboxes.stream()
                .map(CheckedSandbox::namespace)
                .filter(each -> each != null && each.path() != null)
                .map(NetworkNamespace::path)
                .collect(Collectors.toSet());
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (!known.contains(each) && NetworkNamespace.existsAt(each)) {
                    differences.add(
                            "this host",
                            "stale network namespace of a stopped container (" + each + ")",
                            NetworkDiff.RESTART_ENGINE);
                }
            }
        }
    }
}
