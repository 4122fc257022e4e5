package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.dns.EmbeddedDnsServer;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Resolves DNS names for one container, within the networks that it is attached to. Thread-safe.
 *
 * <p>Other containers find a task only while it is healthy, but its health check may call its own service. So until a
 * task is announced, and after it is withdrawn, its service's names resolve to the task itself. For the only replica of
 * a {@link TaskDnsNames#bindable} service they always do.
 */
final class ContainerResolver implements EmbeddedDnsServer.Resolver {
    private static final String TASKS = "tasks.";

    private final LiveSandbox client;
    private final SandboxStore sandboxes;
    private final Networks networks;
    private final NetworkStore store;

    ContainerResolver(LiveSandbox client, SandboxStore sandboxes, Networks networks) {
        this.client = client;
        this.sandboxes = sandboxes;
        this.networks = networks;
        this.store = networks.store();
    }

    @Override
    public boolean isCatchingUp() {
        return networks.cluster().isCatchingUp(client.containerId());
    }

    @Override
    public boolean isPreferred(InetAddress address) {
        String text = Subnet.text(address);
        return networks.taskNames(client.containerName()).isPresent()
                && client.endpoints().stream()
                        .anyMatch(own -> SandboxEndpoints.addresses(own).contains(text) && !isServing(own));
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

    /** The kernel keeps a macvlan or ipvlan interface from reaching its own host. */
    @Override
    public Optional<InetAddress> proxyAddress(String name) {
        return networks.proxyAddress(name)
                .filter(_ -> client.endpoints().stream()
                        .flatMap(own -> store.byName(own.getNetworkName()).stream())
                        .noneMatch(LocalNetwork::usesSubInterfaces));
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
        TaskDnsNames task = networks.taskNames(client.containerName()).orElse(null);
        if (task == null) {
            return lookUp(own, name);
        }
        boolean service = task.isServiceName(own.getNetworkId(), name);
        boolean tasks =
                name.startsWith(TASKS) && task.isServiceName(own.getNetworkId(), name.substring(TASKS.length()));
        boolean bindable = service && task.bindable() && isOnlyReplica(own, name);
        if (!bindable && (!(service || tasks) || isServing(own))) {
            List<InetAddress> announced = lookUp(own, name);
            return announced.isEmpty() && task.isComposeName(own.getNetworkId(), client.containerName(), name)
                    ? SandboxEndpoints.addresses(own).stream()
                            .map(Subnet::address)
                            .toList()
                    : announced;
        }
        Set<InetAddress> found = new LinkedHashSet<>();
        SandboxEndpoints.addresses(own).forEach(address -> found.add(Subnet.address(address)));
        // The virtual IP would let another task answer the health check. A list of tasks also serves to find peers.
        if (!bindable && !(service && task.virtualIp() && store.isOverlay(own.getNetworkId()))) {
            found.addAll(lookUp(own, name));
        }
        return List.copyOf(found);
    }

    /** A task is named SERVICE.SLOT.ID, and a start-first update runs two tasks of one slot. */
    private boolean isOnlyReplica(SandboxEndpoint own, String serviceName) {
        String slot = client.containerName().substring(0, client.containerName().lastIndexOf('.') + 1);
        return store.isOverlay(own.getNetworkId())
                && networks.cluster().addresses(own.getNetworkId(), TASKS + serviceName).stream()
                        .flatMap(address -> networks.cluster().name(own.getNetworkId(), address).stream())
                        .allMatch(other -> other.startsWith(slot));
    }

    private boolean isServing(SandboxEndpoint own) {
        return store.hasSwarmDns(own.getNetworkId())
                && networks.cluster()
                        .isServing(own.getNetworkId(), own.getSettings().getEndpointId());
    }

    /** Resolves a name as all containers on a network do. */
    private List<InetAddress> lookUp(SandboxEndpoint own, String name) {
        List<InetAddress> found = new ArrayList<>();
        if (store.hasSwarmDns(own.getNetworkId())) {
            found.addAll(networks.cluster().addresses(own.getNetworkId(), name));
            if (!found.isEmpty() || store.isOverlay(own.getNetworkId())) {
                return found;
            }
        }
        for (LiveSandbox live : sandboxes.all()) {
            for (SandboxEndpoint endpoint : live.endpoints()) {
                if (endpoint.getNetworkId().equals(own.getNetworkId()) && hasName(live, endpoint, name)) {
                    for (String address : SandboxEndpoints.addresses(endpoint)) {
                        found.add(Subnet.address(address));
                    }
                }
            }
        }
        return found;
    }

    /** A task has its service's current aliases instead of those that its container was created with. */
    private boolean hasName(LiveSandbox live, SandboxEndpoint endpoint, String name) {
        EndpointSettings settings = endpoint.getSettings();
        Stream<String> names = settings.getDnsNamesList().stream();
        return networks.taskNames(live.containerName())
                .map(task -> task.isAlias(endpoint.getNetworkId(), name)
                        || task.isComposeName(endpoint.getNetworkId(), live.containerName(), name)
                        || names.filter(each -> !settings.getAliasesList().contains(each))
                                .anyMatch(name::equalsIgnoreCase))
                .orElseGet(() -> names.anyMatch(name::equalsIgnoreCase));
    }

    @Override
    public Optional<String> name(InetAddress address) {
        String text = Subnet.text(address);
        for (SandboxEndpoint own : client.endpoints()) {
            if (store.isIngress(own.getNetworkId())) {
                // Tasks of all stacks share the ingress network, and must not learn each other's names.
                continue;
            }
            Optional<String> name = store.hasSwarmDns(own.getNetworkId())
                    ? networks.cluster().name(own.getNetworkId(), address)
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

    @Override
    public void forwardingFailed() {
        if (client.sandbox().getDnsCount() == 0) {
            networks.hostDns().recordFailure();
        }
    }
}
