package io.skep.network;

import io.skep.common.network.NetworkSettings.Forwarding;
import io.skep.common.network.Subnet;
import io.skep.linux.SearchPath;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.Firewall;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.Sysctl;
import io.skep.network.service.KernelServiceNetwork;
import io.skep.network.service.UdpFlows;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the host's bridges, VLAN interfaces, sysctls and firewall rules in line with the stored networks and the
 * published ports. {@link HostReconciler} decides when they are compared.
 *
 * <p>Thread-safe.
 */
final class HostNetworkReconciler {
    private static final Logger LOG = LoggerFactory.getLogger(HostNetworkReconciler.class);

    private final NetworkNamespace host;
    private final NetworkStore store;
    private final Bridges bridges;
    private final Firewall firewall;
    private final Path rulesMarker;
    private final Forwarding forwarding;
    private final ReentrantLock lock;
    private final Map<String, List<Firewall.PortMapping>> published = new ConcurrentHashMap<>();

    /** Networks whose bridge could not be created at startup. Guarded by {@link #lock}. */
    private final Set<LocalNetwork> unrecovered = new HashSet<>();

    /**
     * @param table name of the engine's nftables table
     * @param rulesMarker a file that exists while the host may have bridges or rules of this engine
     * @param lock held by whoever creates or removes a network, so that a repair cannot restore its bridge
     */
    HostNetworkReconciler(
            NetworkNamespace host,
            NetworkStore store,
            Bridges bridges,
            String table,
            Path rulesMarker,
            Forwarding forwarding,
            ReentrantLock lock) {
        this.host = host;
        this.store = store;
        this.bridges = bridges;
        this.firewall = new Firewall(host, table, this::rules);
        this.rulesMarker = rulesMarker;
        this.forwarding = forwarding;
        this.lock = lock;
    }

    /** Creates a network's bridge or VLAN parent interface, unless it exists. */
    void provision(LocalNetwork network) throws IOException {
        lock.lock();
        try {
            if (network.usesSubInterfaces()) {
                bridges.ensureVlan(network.parent());
                return;
            }
            if (network.provisioned()) {
                return;
            }
            Files.createDirectories(rulesMarker.toAbsolutePath().getParent());
            if (!Files.exists(rulesMarker)) {
                Files.createFile(rulesMarker);
            }
            bridges.ensure(
                    network.link(),
                    network.bridgeAddresses(),
                    network.mtu(),
                    !network.record().getLinkOfOthers());
            if (forwarding != Forwarding.UNCHANGED) {
                enableForwarding(network.subnets().stream().anyMatch(each -> !each.isIpv4()));
            }
            network.provisioned(true);
            if (network.isDefault()) {
                applyRules();
            }
        } finally {
            lock.unlock();
        }
    }

    /** A host that did not forward before must not become a router between its other interfaces. */
    private void enableForwarding(boolean ipv6) throws IOException {
        for (Sysctl sysctl : Bridges.forwarding(ipv6)) {
            if (!host.run(sysctl::isSet)) {
                if (forwarding == Forwarding.CONTAINERS) {
                    firewall.dropForwarded(sysctl.name().startsWith("ipv6/"));
                }
                var _ = host.run(sysctl::set);
                LOG.info("network: enabled {}, which containers need", sysctl);
            }
        }
    }

    /** Deletes a network's bridge, or its VLAN parent interface unless another network uses it. */
    void deprovision(LocalNetwork network) throws IOException {
        network.provisioned(false);
        if (network.usesSubInterfaces()) {
            boolean shared = store.all().stream()
                    .anyMatch(each -> each != network
                            && each.usesSubInterfaces()
                            && each.parent().equals(network.parent()));
            if (!shared) {
                bridges.deleteVlan(network.parent());
            }
        } else if (!network.link().isEmpty()) {
            bridges.delete(network.link());
        }
    }

    private Firewall.Rules rules() {
        List<Firewall.Bridge> filtered = store.all().stream()
                .filter(each -> each.isBridge() && each.provisioned())
                .map(LocalNetwork::firewallBridge)
                .sorted(Comparator.comparing(Firewall.Bridge::name))
                .toList();
        // The routing mesh reaches swarm tasks through the gateway bridge.
        boolean hasMesh = store.byName(LocalNetwork.GATEWAY_BRIDGE)
                .filter(LocalNetwork::provisioned)
                .isPresent();
        return new Firewall.Rules(
                filtered,
                published.values().stream().flatMap(List::stream).toList(),
                hasMesh ? KernelServiceNetwork.LINKS : List.of());
    }

    /** Publishes a container's ports; an empty list unpublishes them. */
    void publish(String containerId, List<Firewall.PortMapping> ports) throws IOException {
        List<Firewall.PortMapping> before =
                ports.isEmpty() ? published.remove(containerId) : published.put(containerId, ports);
        if (!ports.equals(before == null ? List.of() : before)) {
            applyRules();
            UdpFlows.deleteForChangedPorts(host, before == null ? List.of() : before, ports);
        }
    }

    /** Rewrites the firewall rules for the provisioned bridges and the published ports. */
    void applyRules() throws IOException {
        if (store.all().stream().noneMatch(each -> each.isBridge() && each.provisioned())) {
            removeRules();
            return;
        }
        try {
            firewall.apply();
        } catch (IOException e) {
            throw SearchPath.find("nft").isPresent()
                    ? e
                    : new IOException("bridge networks require the nft command; install nftables", e);
        }
    }

    /**
     * Reconciles the host with the records, regardless of what a previous engine left.
     *
     * @param keptLinks host-side veth interfaces of running containers
     * @param ports published ports of those containers, by container id
     */
    void recover(Set<String> keptLinks, Map<String, List<Firewall.PortMapping>> ports, Set<String> networksInUse)
            throws IOException {
        lock.lock();
        try {
            boolean hostWasChanged = Files.exists(rulesMarker);
            Set<String> kept = new HashSet<>(keptLinks);
            for (LocalNetwork network : store.all()) {
                if (network.usesSubInterfaces()) {
                    kept.add(network.parent());
                }
                if (network.isBridge() && (!network.isDefault() || networksInUse.contains(network.id()))) {
                    try {
                        provision(network);
                        kept.add(network.link());
                    } catch (IOException e) {
                        LOG.error("network: failed to create network {}: {}", network.name(), e.getMessage());
                        unrecovered.add(network);
                    }
                }
            }
            if (hostWasChanged) {
                bridges.deleteOthers(kept);
            }
            published.putAll(ports);
            applyRules();
            firewall.start();
        } finally {
            lock.unlock();
        }
    }

    /** Compares bridges and sysctls, and returns the names of all bridges that should exist. */
    List<String> compareBridges(NetworkDiff differences) throws IOException {
        if (store.all().stream().anyMatch(LocalNetwork::provisioned)) {
            // Read before the lock is taken, which starting containers need.
            var _ = differences.inventory(host);
        }
        lock.lock();
        try {
            List<String> names = new ArrayList<>();
            boolean ipv6 = false;
            unrecovered.removeIf(each -> each.provisioned() || store.byId(each.id()) == null);
            for (LocalNetwork network : unrecovered) {
                retry(differences, network);
            }
            for (LocalNetwork network : store.all()) {
                if (network.isBridge() && network.provisioned()) {
                    names.add(network.link());
                    ipv6 |= network.subnets().stream().anyMatch(each -> !each.isIpv4());
                    compareBridge(differences, network);
                }
            }
            if (forwarding != Forwarding.UNCHANGED && !names.isEmpty()) {
                for (Sysctl sysctl : Bridges.forwarding(ipv6)) {
                    differences.reconcileSysctl(host, "this host", sysctl);
                }
            }
            return names;
        } finally {
            lock.unlock();
        }
    }

    private void retry(NetworkDiff differences, LocalNetwork network) throws IOException {
        String where = "network " + network.name();
        differences.reconcile(
                "bridge " + network.link() + " of " + where,
                () -> {
                    if (!network.provisioned()) {
                        differences.add(
                                NetworkDiff.Kind.INTERFACE,
                                where,
                                "bridge " + network.link() + " was not created",
                                "see the skepd log");
                    }
                },
                () -> {
                    provision(network);
                    applyRules();
                });
    }

    private void compareBridge(NetworkDiff differences, LocalNetwork network) throws IOException {
        String where = "network " + network.name();
        List<Subnet> addresses = List.of();
        if (network.record().getLinkOfOthers()) {
            differences
                    .inventory(host)
                    .compareLink(
                            differences,
                            where,
                            network.link(),
                            addresses,
                            "restore the bridge manually: Skep does not manage it");
        } else {
            addresses = network.bridgeAddresses();
            bridges.reconcile(differences, where, network.link(), addresses, network.mtu());
            if (differences
                    .inventory(host)
                    .link(network.link())
                    .filter(bridges::isOwned)
                    .isEmpty()) {
                return;
            }
        }
        for (Sysctl sysctl : Bridges.sysctls(network.link(), addresses)) {
            differences.reconcileSysctl(host, where, sysctl);
        }
    }

    void compareFirewall(NftablesComparison comparison) throws IOException {
        firewall.compare(comparison);
        if (!warning().isEmpty()) {
            comparison
                    .differences()
                    .add(
                            NetworkDiff.Kind.HOST_FIREWALL,
                            "host firewall",
                            warning(),
                            "change the firewall as described");
        }
    }

    /** Returns a warning with a fix if the host firewall blocks containers, or the empty string. */
    String warning() {
        return firewall.warning();
    }

    private void removeRules() throws IOException {
        if (Files.exists(rulesMarker)) {
            firewall.remove();
            Files.delete(rulesMarker);
        }
    }

    /** Removes all bridges and rules, unless a running container uses a bridge. The caller holds the lock. */
    void cleanUpIfUnused() throws IOException {
        boolean used = store.all().stream()
                .anyMatch(each -> each.isBridge() && !each.members().isEmpty());
        if (used) {
            return;
        }
        for (LocalNetwork network : store.all()) {
            if (network.provisioned()) {
                deprovision(network);
            }
        }
        removeRules();
    }
}
