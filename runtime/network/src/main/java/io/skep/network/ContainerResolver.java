package io.skep.network;

import io.skep.common.Subnet;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.overlay.ClusterNetworks;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Supplier;

/** Resolves DNS names for one container, within the networks that it is attached to. Thread-safe. */
final class ContainerResolver implements EmbeddedDnsServer.Resolver {
    private final LiveSandbox client;
    private final SandboxStore sandboxes;
    private final NetworkStore store;
    private final Supplier<ClusterNetworks> cluster;

    /** @param cluster called for swarm networks only */
    ContainerResolver(
            LiveSandbox client, SandboxStore sandboxes, NetworkStore store, Supplier<ClusterNetworks> cluster) {
        this.client = client;
        this.sandboxes = sandboxes;
        this.store = store;
        this.cluster = cluster;
    }

    @Override
    public Optional<List<InetAddress>> addresses(String name) {
        for (SandboxEndpoint own : client.endpoints()) {
            Optional<List<InetAddress>> linked = linked(own, name);
            List<InetAddress> found = linked.orElseGet(() -> inNetwork(own, name));
            String suffix = "." + own.getNetworkName().toLowerCase(Locale.ROOT);
            if (found.isEmpty() && name.endsWith(suffix)) {
                found = inNetwork(own, name.substring(0, name.length() - suffix.length()));
            }
            if (!found.isEmpty()) {
                return Optional.of(found);
            }
        }
        return Optional.empty();
    }

    /** Resolves an alias that this container gave to another with {@code --link}. */
    private Optional<List<InetAddress>> linked(SandboxEndpoint own, String name) {
        for (String link : own.getSettings().getLinksList()) {
            int colon = link.indexOf(':');
            if (colon > 0 && link.substring(colon + 1).equalsIgnoreCase(name)) {
                return Optional.of(inNetwork(own, link.substring(0, colon).toLowerCase(Locale.ROOT)));
            }
        }
        return Optional.empty();
    }

    private List<InetAddress> inNetwork(SandboxEndpoint own, String name) {
        if (!hasDns(own)) {
            return List.of();
        }
        List<InetAddress> found = new ArrayList<>();
        if (store.hasSwarmDns(own.getNetworkId())) {
            found.addAll(cluster.get().addresses(own.getNetworkId(), name));
            if (!found.isEmpty() || store.isOverlay(own.getNetworkId())) {
                return found;
            }
        }
        for (LiveSandbox live : sandboxes.all()) {
            for (SandboxEndpoint endpoint : live.endpoints()) {
                if (endpoint.getNetworkId().equals(own.getNetworkId())
                        && endpoint.getSettings().getDnsNamesList().stream()
                                .anyMatch(each -> each.equalsIgnoreCase(name))) {
                    for (String address : SandboxEndpoints.addresses(endpoint)) {
                        found.add(Subnet.address(address));
                    }
                }
            }
        }
        return found;
    }

    @Override
    public Optional<String> name(InetAddress address) {
        String text = Subnet.text(address);
        for (SandboxEndpoint own : client.endpoints()) {
            if (store.isIngress(own.getNetworkId())) {
                // Tasks of all stacks share it, and must not learn each other's names.
                continue;
            }
            Optional<String> name = store.hasSwarmDns(own.getNetworkId())
                    ? cluster.get().name(own.getNetworkId(), address)
                    : Optional.empty();
            if (name.isPresent()) {
                return Optional.of(name.get() + "." + own.getNetworkName());
            }
            for (LiveSandbox live : sandboxes.all()) {
                for (SandboxEndpoint endpoint : live.endpoints()) {
                    if (endpoint.getNetworkId().equals(own.getNetworkId())
                            && SandboxEndpoints.addresses(endpoint).contains(text)
                            && hasDns(own)) {
                        return Optional.of(live.containerName() + "." + own.getNetworkName());
                    }
                }
            }
        }
        return Optional.empty();
    }

    private static boolean hasDns(SandboxEndpoint endpoint) {
        return !endpoint.getNetworkName().equals(LocalNetwork.BRIDGE)
                && !endpoint.getNetworkName().equals(LocalNetwork.GATEWAY_BRIDGE);
    }
}
