package io.skep.network;

import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Differences;
import io.skep.network.kernel.FilterComparison;
import io.skep.network.kernel.Inventory;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Subnet;
import io.skep.network.names.DnsClient;
import io.skep.network.names.DnsServer;
import io.skep.network.overlay.GivenAddress;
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
 * Compares what the kernel has for containers with what the engine says of them: each part is told by the code that
 * makes it, and read back from the kernel. What changes meanwhile may be told as a difference; whoever asks looks
 * again.
 *
 * <p>Threads: one.
 */
final class NetworkCheck {
    /** A container's name server is asked for no more names than these. */
    private static final int NAMES_MAX = 100;

    /**
     * A container that has a place in networks.
     *
     * @param namespace nothing for that of the host
     * @param names what its name server knows, or nothing if it has none
     */
    record Place(Sandbox sandbox, @Nullable NetworkNamespace namespace, DnsServer.@Nullable Names names) {}

    private final Networks networks;
    private final Path folder;
    private final Collection<Place> places;
    private final Differences differences;

    /**
     * @param folder of the namespaces of containers
     * @param places those of all containers that run
     */
    NetworkCheck(Networks networks, Path folder, Collection<Place> places) {
        this.networks = networks;
        this.folder = folder;
        this.places = places;
        differences = new Differences(places.stream()
                .map(Place::sandbox)
                .collect(Collectors.toMap(Sandbox::getContainerId, Sandbox::getContainerName)));
    }

    List<Differences.Difference> run(List<GivenAddress> given) throws IOException {
        Inventory host = Inventory.of(networks.host());
        Set<String> links = new HashSet<>(networks.compareBridges(differences, host));
        for (Place place : places) {
            compare(host, place, links);
        }
        for (Netlink.Link link : host.links()) {
            if (networks.bridges().made(link) && !links.contains(link.name())) {
                differences.add(
                        "this host",
                        "the link " + link.name() + " is left over: no container and no network has it",
                        "take it away: ip link delete " + link.name());
            }
        }
        compareNamespaces();
        Path drafts = folder.resolveSibling("network-check");
        try (FilterComparison comparison = new FilterComparison(drafts, differences)) {
            networks.compare(comparison, given);
        }
        return differences.found();
    }

    /** @param links gets the names of the container's links on the host */
    private void compare(Inventory host, Place place, Set<String> links) throws IOException {
        NetworkNamespace namespace = place.namespace();
        if (namespace == null) {
            return;
        }
        String id = place.sandbox().getContainerId();
        Path file = namespace.path();
        if (file == null || !NetworkNamespace.isAt(file)) {
            differences.add(
                    differences.container(id),
                    "its network namespace is gone (" + file + ")",
                    Differences.RESTART_CONTAINER);
            return;
        }
        Inventory container = Inventory.of(namespace);
        for (SandboxEndpoint endpoint : place.sandbox().getEndpointsList()) {
            LocalNetwork network = networks.requireNetwork(endpoint.getNetworkId());
            String where = differences.container(id) + " in network " + endpoint.getNetworkName();
            if (network.isBridge()) {
                Bridges.Cable cable = BridgeDriver.cable(network, endpoint);
                links.add(cable.hostLink());
                host.comparePort(differences, where, cable.hostLink(), cable.bridge(), Differences.RESTART_CONTAINER);
                container.compareContainerEnd(differences, where, cable);
            } else if (network.isBranched()) {
                container.compareLink(
                        differences,
                        where,
                        endpoint.getLink(),
                        NetworkDriver.addresses(endpoint.getSettings()),
                        Differences.RESTART_CONTAINER);
            }
        }
        for (InetAddress gateway : LocalNetworking.gateways(place.sandbox())) {
            Subnet all = Subnet.parse(gateway.getAddress().length == 4 ? "0.0.0.0/0" : "::/0");
            if (!container.routes(all, gateway)) {
                differences.add(
                        differences.container(id),
                        "the route to everything else, by " + Subnet.text(gateway) + ", is missing",
                        Differences.RESTART_CONTAINER);
            }
        }
        if (place.names() != null) {
            compareNames(differences.container(id), namespace, place.sandbox(), place.names());
        }
    }

    // ---- names

    /** Asks the container's name server as the container would. */
    private void compareNames(String who, NetworkNamespace namespace, Sandbox sandbox, DnsServer.Names names)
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
                            "the name " + each.getKey() + " leads to " + text(answer) + " rather than to "
                                    + text(each.getValue()),
                            Differences.RESTART_ENGINE);
                }
            }
        } catch (SocketTimeoutException e) {
            differences.add(who, "its name server, 127.0.0.11, does not answer", Differences.RESTART_ENGINE);
        }
    }

    private Set<String> namesFor(Sandbox sandbox) {
        Set<String> all = new TreeSet<>();
        for (SandboxEndpoint own : sandbox.getEndpointsList()) {
            if (networks.isOverlay(own.getNetworkId())) {
                all.addAll(networks.cluster().names(own.getNetworkId()));
                continue;
            }
            for (Place other : places) {
                other.sandbox().getEndpointsList().stream()
                        .filter(each -> each.getNetworkId().equals(own.getNetworkId()))
                        .forEach(each -> all.addAll(each.getSettings().getDnsNamesList()));
            }
        }
        return all;
    }

    private static String text(Set<InetAddress> addresses) {
        return addresses.isEmpty()
                ? "nobody"
                : addresses.stream().map(Subnet::text).sorted().collect(Collectors.joining(", "));
    }

    // ---- what nobody needs

    private void compareNamespaces() throws IOException {
        Set<Path> known = places.stream()
                .map(Place::namespace)
                .filter(each -> each != null && each.path() != null)
                .map(NetworkNamespace::path)
                .collect(Collectors.toSet());
        try (DirectoryStream<Path> all = Files.newDirectoryStream(folder)) {
            for (Path each : all) {
                if (!known.contains(each) && NetworkNamespace.isAt(each)) {
                    differences.add(
                            "this host",
                            "the network namespace of a container that does not run is left over (" + each + ")",
                            Differences.RESTART_ENGINE);
                }
            }
        }
    }
}
