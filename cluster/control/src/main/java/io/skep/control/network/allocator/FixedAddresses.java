package io.skep.control.network.allocator;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.Lookups;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Endpoint;
import io.skep.wire.HostOptions;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.net.InetAddress;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads and validates the fixed addresses of services, and the addresses that networks reserve for them. */
public final class FixedAddresses {

    private FixedAddresses() {}

    /** Returns the addresses that a spec fixes in a network. */
    static List<InetAddress> in(TaskSpec spec, Network network) {
        return of(spec).stream()
                .filter(fixed -> fixed.getNetwork().equalsIgnoreCase(name(network)))
                .map(fixed -> Subnet.parseHost(fixed.getAddress()))
                .toList();
    }

    static List<HostOptions.FixedAddress> of(TaskSpec spec) {
        return spec.getContainer().getHostOptions().getFixedAddressesList();
    }

    /** Returns the addresses that a network reserves. An invalid label, which an earlier release stored, has none. */
    static List<InetAddress> reserved(NetworkSpec spec) {
        try {
            return parseReserved(spec);
        } catch (IllegalArgumentException e) {
            return List.of();
        }
    }

    private static List<InetAddress> parseReserved(NetworkSpec spec) {
        String value = spec.getAnnotations().getLabelsOrDefault(SkepLabel.RESERVED.key(), "");
        return value.isBlank()
                ? List.of()
                : Stream.of(value.split(",", -1))
                        .map(text -> Subnet.parseHost(text.strip()))
                        .toList();
    }

    /** Rejects a new network whose label is not a list of addresses. */
    public static void check(NetworkSpec spec) {
        try {
            var _ = parseReserved(spec);
        } catch (IllegalArgumentException e) {
            throw InvalidLabel.of(
                    SkepLabel.RESERVED.key(),
                    spec.getAnnotations().getLabelsOrDefault(SkepLabel.RESERVED.key(), ""),
                    e.getMessage() + "; expected IP addresses, separated by commas");
        }
    }

    /**
     * Rejects fixed addresses that a service cannot get. Only an address that is new to the service is compared with
     * those in use, which reads all services, nodes and tasks.
     *
     * @param spec with its host options resolved
     */
    public static void check(ClusterState state, ServiceSpec spec) {
        List<HostOptions.FixedAddress> wanted = of(spec.getTask());
        if (wanted.isEmpty()) {
            return;
        }
        if (spec.hasGlobal()
                || spec.hasGlobalJob()
                || spec.getReplicated().getReplicas() > 1
                || spec.getReplicatedJob().getMaxConcurrent() > 1) {
            throw invalid(spec, "only one task can have an address; run a single replica, or remove the label");
        }
        Service current = state.services().byName(spec.getAnnotations().getName());
        for (HostOptions.FixedAddress fixed : wanted) {
            Network network = state.networks().byName(fixed.getNetwork());
            InetAddress address = Subnet.parseHost(fixed.getAddress());
            String problem = network == null || !isAttached(state, spec, network)
                    ? "the service is not attached to a network named " + fixed.getNetwork()
                            + "; attach it, or correct the name"
                    : problem(spec, network, address);
            boolean kept = current != null && of(current.getSpec().getTask()).contains(fixed);
            if (problem == null && network != null && !kept) {
                String user = user(state, network, address, current == null ? "" : current.getId());
                problem = user == null
                        ? null
                        : "address " + fixed.getAddress() + " is in use by " + user + "; choose another address, or"
                                + " recreate the network with the label " + SkepLabel.RESERVED.key() + "="
                                + fixed.getAddress();
            }
            if (problem != null) {
                throw invalid(spec, problem);
            }
        }
    }

    private static boolean isAttached(ClusterState state, ServiceSpec spec, Network network) {
        return Lookups.networksOf(spec).stream()
                .anyMatch(config -> network.equals(Lookups.network(state, config.getTarget())));
    }

    private static @Nullable String problem(ServiceSpec spec, Network network, InetAddress address) {
        String text = "address " + Subnet.text(address);
        if (in(spec.getTask(), network).stream()
                        .filter(other -> other.getClass() == address.getClass())
                        .count()
                > 1) {
            return "network " + name(network) + " has several addresses of one family; keep one";
        }
        if (!NetworkAllocator.isOverlay(network)) {
            // Only the nodes know the subnets of such a network.
            return network.getSpec().getAnnotations().containsLabels("com.docker.swarm.predefined")
                    ? "the predefined network " + name(network) + " has no fixed addresses; use an overlay network"
                    : null;
        }
        // A network that was created in the same step has only its requested subnets.
        List<IPAMConfig> configs = (NetworkAllocator.isAllocated(network)
                        ? network.getIpam()
                        : network.getSpec().getIpam())
                .getConfigsList().stream()
                        .filter(config -> !config.getSubnet().isEmpty())
                        .toList();
        for (IPAMConfig config : configs) {
            SubnetAddressPool pool = SubnetAddressPool.of(config);
            if (pool.contains(address)) {
                return pool.claim(address, "")
                        ? null
                        : text + " is the gateway or another reserved address of network " + name(network)
                                + "; choose another one";
            }
        }
        return text + " is outside network " + name(network)
                + configs.stream().map(IPAMConfig::getSubnet).collect(Collectors.joining(", ", " (", ")"))
                + "; choose an address in its subnet";
    }

    /**
     * Describes the user of an address, or returns null. It omits the name, which the caller may not be allowed to see.
     */
    private static @Nullable String user(ClusterState state, Network network, InetAddress address, String serviceId) {
        for (Service service : state.services().values()) {
            if (in(service.getSpec().getTask(), network).contains(address)
                    && !service.getId().equals(serviceId)) {
                return "another service";
            }
            for (Endpoint.VirtualIP vip : service.getEndpoint().getVirtualIpsList()) {
                if (vip.getNetworkId().equals(network.getId())
                        && Subnet.parseHost(vip.getAddr()).equals(address)) {
                    return "a service as its virtual IP";
                }
            }
        }
        if (state.nodes().values().stream().anyMatch(node -> has(node.getAttachmentsList(), network, address))) {
            return "a node's load balancer";
        }
        for (Task task : state.tasks().values()) {
            boolean own = !serviceId.isEmpty() && task.getServiceId().equals(serviceId);
            boolean removed = !task.getServiceId().isEmpty() && state.services().get(task.getServiceId()) == null;
            if (!own
                    && !removed
                    && TaskStates.isDesired(task)
                    && !TaskStates.isTerminal(task)
                    && has(task.getNetworksList(), network, address)) {
                return "another task or container";
            }
        }
        return null;
    }

    private static boolean has(List<NetworkAttachment> attachments, Network network, InetAddress address) {
        return attachments.stream()
                .filter(attachment -> attachment.getNetwork().getId().equals(network.getId()))
                .flatMap(attachment -> attachment.getAddressesList().stream())
                .anyMatch(text -> Subnet.parseHost(text).equals(address));
    }

    private static String name(Network network) {
        return network.getSpec().getAnnotations().getName();
    }

    private static CommandException invalid(ServiceSpec spec, String reason) {
        return InvalidLabel.of(
                SkepLabel.ADDRESSES.key(),
                spec.getAnnotations().getLabelsOrDefault(SkepLabel.ADDRESSES.key(), ""),
                reason);
    }
}
