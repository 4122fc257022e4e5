package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Endpoint;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.PortConfig.PublishMode;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Checks the addresses of tasks, services and nodes, and published ports. After each step they must be valid. After
 * convergence, running tasks must have those of their service, and any missing address needs a reason that still holds.
 */
public final class AddressRules {
    private static final String RULE = "valid allocation";
    private static final int IPV4_BITS = 32;

    /** A subnet and its allocation range. */
    private record Subnet(int first, int size, int rangeFirst, int rangeSize, int gateway) {
        static Subnet of(IPAMConfig config) {
            String range = config.getRange().isEmpty() ? config.getSubnet() : config.getRange();
            return new Subnet(
                    number(bare(config.getSubnet())),
                    1 << (IPV4_BITS - prefix(config.getSubnet())),
                    number(bare(range)),
                    1 << (IPV4_BITS - prefix(range)),
                    number(config.getGateway()));
        }

        /** Returns whether a container may have the address. */
        boolean gives(int address) {
            int offset = address - first;
            return offset > 0
                    && offset < size - 1
                    && address != gateway
                    && address - rangeFirst >= 0
                    && address - rangeFirst < rangeSize;
        }

        long capacity() {
            return IntStream.range(0, rangeSize)
                    .filter(i -> gives(rangeFirst + i))
                    .count();
        }
    }

    private final ViolationRecorder verdict;

    /** The task of the running container at each address. */
    private final Map<String, String> inUse = new HashMap<>();

    AddressRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    private static int number(String address) {
        return ByteBuffer.wrap(InetAddress.ofLiteral(address).getAddress()).getInt();
    }

    private static String bare(String address) {
        int slash = address.indexOf('/');
        return slash < 0 ? address : address.substring(0, slash);
    }

    static int prefix(String subnet) {
        return Integer.parseInt(subnet.substring(subnet.indexOf('/') + 1));
    }

    static boolean overlap(String one, String other) {
        return (number(bare(one)) ^ number(bare(other))) >>> (IPV4_BITS - Math.min(prefix(one), prefix(other))) == 0;
    }

    private static boolean spansNodes(Network network) {
        return network.getIpam().getConfigsCount() > 0;
    }

    // At each step

    void check(Task task) {
        task.getNetworksList().forEach(attachment -> check("task " + task.getId(), attachment));
    }

    void check(Node node) {
        node.getAttachmentsList().forEach(attachment -> check("node " + node.getId(), attachment));
    }

    void check(Service service, ClusterState state) {
        for (Endpoint.VirtualIP address : service.getEndpoint().getVirtualIpsList()) {
            Network network = state.networks().get(address.getNetworkId());
            if (network != null) {
                requireWithin("service " + service.getId(), network, address.getAddr());
            }
        }
        List<PortConfig> asked = service.getEndpoint().getSpec().getPortsList();
        List<PortConfig> given = service.getEndpoint().getPortsList();
        boolean equal = asked.size() == given.size();
        for (int i = 0; equal && i < asked.size(); i++) {
            PortConfig port = given.get(i);
            boolean chosen = asked.get(i).getPublishedPort() == 0 && port.getPublishMode() == PublishMode.INGRESS;
            equal = chosen
                    ? port.getPublishedPort() != 0
                            && port.toBuilder().clearPublishedPort().build().equals(asked.get(i))
                    : port.equals(asked.get(i));
        }
        if (!equal) {
            throw verdict.violation(
                    RULE, "service " + service.getId() + " asks for ports " + asked + " and has " + given);
        }
    }

    private void check(String owner, NetworkAttachment attachment) {
        for (String address : attachment.getAddressesList()) {
            requireWithin(owner, attachment.getNetwork(), address);
        }
    }

    private void requireWithin(String owner, Network network, String address) {
        if (network.getIpam().getConfigsList().stream()
                .noneMatch(config -> Subnet.of(config).gives(number(bare(address))))) {
            throw verdict.violation(
                    RULE,
                    owner + " has address " + address + ", which is not allocatable in network "
                            + network.getSpec().getAnnotations().getName());
        }
    }

    // Running containers

    /**
     * Checks that the addresses of a starting container are unused. Abandoned tasks are exempt: their node was removed
     * or unreachable for long, and does not know yet that their addresses were released.
     */
    void starts(Task task, Set<String> outOfSight) {
        if (outOfSight.contains(task.getId())) {
            return;
        }
        for (String address : addresses(task)) {
            String other = inUse.put(address, task.getId());
            if (other != null && !other.equals(task.getId()) && !outOfSight.contains(other)) {
                throw verdict.violation(
                        RULE, "containers of " + other + " and " + task.getId() + " both use " + address);
            }
        }
    }

    void ends(Task task) {
        addresses(task).forEach(address -> inUse.remove(address, task.getId()));
    }

    private static List<String> addresses(Task task) {
        List<String> all = new ArrayList<>();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            for (String address : attachment.getAddressesList()) {
                all.add(bare(address) + " of network " + attachment.getNetwork().getId());
            }
        }
        return all;
    }

    // After convergence

    /** Describes how the allocations differ from the service's spec, or returns null. */
    public static @Nullable String missing(ClusterState state, Service service, List<Task> running) {
        String name = service.getSpec().getAnnotations().getName();
        Endpoint endpoint = service.getEndpoint();

        for (Task task : running) {
            if (!task.getEndpoint().getPortsList().equals(endpoint.getPortsList())
                    || !virtualIps(task.getEndpoint()).equals(virtualIps(endpoint))) {
                return "task " + task.getId() + " of " + name + " serves "
                        + task.getEndpoint().getPortsList() + " at "
                        + task.getEndpoint().getVirtualIpsList() + ", and its service " + endpoint.getPortsList()
                        + " at " + endpoint.getVirtualIpsList();
            }
            Set<String> has = new HashSet<>();
            task.getNetworksList().forEach(each -> has.add(each.getNetwork().getId()));
            Set<String> asked = AllocationRules.networks(
                    state, service.getSpec().getTask(), service.getSpec().getEndpoint());
            if (!has.equals(asked)) {
                return "task " + task.getId() + " of " + name + " is in networks " + has + " and not in " + asked;
            }
        }
        return null;
    }

    /** Sorted, because virtual IPs are looked up by network, and a service's order follows its last allocation. */
    private static List<Endpoint.VirtualIP> virtualIps(Endpoint endpoint) {
        return endpoint.getVirtualIpsList().stream()
                .sorted(Comparator.comparing(Endpoint.VirtualIP::getNetworkId))
                .toList();
    }

    /** Returns a network in which a node lacks an address, or has one that it does not need, or null. */
    public static @Nullable String missing(ClusterState state, Node node, Set<String> taken) {
        Set<String> needed = new HashSet<>();
        state.networks().values().stream()
                .filter(network -> network.getSpec().getIngress())
                .forEach(network -> needed.add(network.getId()));
        for (Task task : state.tasksOfNode(node.getId())) {
            if (task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                for (NetworkAttachment attachment : task.getNetworksList()) {
                    Network network =
                            state.networks().get(attachment.getNetwork().getId());
                    if (network != null && spansNodes(network)) {
                        needed.add(network.getId());
                    }
                }
            }
        }
        for (NetworkAttachment attachment : node.getAttachmentsList()) {
            if (!needed.remove(attachment.getNetwork().getId())) {
                return node.getId() + " has an address in network "
                        + attachment.getNetwork().getId() + ", which it does not need";
            }
        }
        for (String id : needed) {
            Network network = state.networks().get(id);
            if (network != null && !isFull(network, taken)) {
                return node.getId() + " has no address in network " + id + ", which has free addresses";
            }
        }
        return null;
    }

    /** Returns whether all addresses of a network are allocated. */
    static boolean isFull(Network network, Set<String> taken) {
        long size = network.getIpam().getConfigsList().stream()
                .mapToLong(config -> Subnet.of(config).capacity())
                .sum();
        return taken.stream()
                        .filter(each -> each.endsWith(" of network " + network.getId()))
                        .count()
                >= size;
    }
}
