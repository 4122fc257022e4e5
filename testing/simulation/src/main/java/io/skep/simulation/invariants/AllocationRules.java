package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Endpoint;
import io.skep.wire.EndpointSpec;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks the allocator over time: networks share no subnet or VXLAN ID, every request is satisfied, no allocation
 * changes while it is in use, and no object that a service references is removed.
 */
public final class AllocationRules {
    private static final String RULE = "valid allocation";
    private static final String STABLE = "stable allocation";
    private static final String VXLAN_IDS = "com.docker.network.driver.overlay.vxlanid_list";
    private static final int DYNAMIC_FIRST = 30000;
    private static final int DYNAMIC_LAST = 32767;

    private final ViolationRecorder verdict;

    AllocationRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change) {
        ClusterState before = change.before();
        ClusterState after = change.after();
        if (before.networks() != after.networks()) {
            checkNetworks(before, after);
        }
        if (before.nodes() != after.nodes()) {
            for (Node node : after.nodes().values()) {
                Node was = before.nodes().get(node.getId());
                if (was != null) {
                    requireKept(
                            node.getId(),
                            was.getAttachmentsList(),
                            node.getAttachmentsList().stream()
                                    .filter(each -> staysInUse(change, node, each.getNetwork()))
                                    .toList());
                }
            }
        }
        if (before.networks() != after.networks()
                || before.secrets() != after.secrets()
                || before.configs() != after.configs()
                || before.services() != after.services()) {
            after.services().values().forEach(service -> checkReferences(after, service));
        }
        change.forEachService((service, tasks) -> {
            Service earlier = change.earlier(service);
            if (!earlier.getEndpoint().equals(service.getEndpoint())
                    || before.services().get(service.getId()) == null) {
                checkEndpoint(change, earlier, service);
            }
            tasks.forEach(task -> checkTask(after, task));
        });
    }

    private void checkNetworks(ClusterState before, ClusterState after) {
        Set<String> ids = new HashSet<>();
        List<IPAMConfig> subnets = new ArrayList<>();
        for (Network network : after.networks().values()) {
            String name = network.getSpec().getAnnotations().getName();
            Network was = before.networks().get(network.getId());
            if (was != null
                    && was.hasDriverState()
                    && !(was.getIpam().equals(network.getIpam())
                            && was.getDriverState().equals(network.getDriverState()))) {
                throw verdict.violation(STABLE, "the subnets or VXLAN IDs of network " + name + " changed");
            }
            List<IPAMConfig> given = network.getIpam().getConfigsList();
            if (given.isEmpty()) {
                continue;
            }
            List<String> own = List.of(
                    network.getDriverState().getOptionsOrDefault(VXLAN_IDS, "").split(",", -1));
            if (own.size() != given.size() || !own.stream().allMatch(id -> !id.isEmpty() && ids.add(id))) {
                throw verdict.violation(
                        "unique allocation", "network " + name + " lacks a unique VXLAN ID for each subnet");
            }
            for (IPAMConfig config : given) {
                if (subnets.stream().anyMatch(other -> AddressRules.overlap(other.getSubnet(), config.getSubnet()))) {
                    throw verdict.violation(
                            "unique allocation", "subnet " + config.getSubnet() + " overlaps with another");
                }
                subnets.add(config);
            }
            List<String> asked = network.getSpec().getIpam().getConfigsList().stream()
                    .map(IPAMConfig::getSubnet)
                    .toList();
            List<String> pools = Objects.requireNonNull(after.cluster()).getDefaultAddressPoolList();
            boolean asAsked = asked.isEmpty()
                    ? pools.isEmpty()
                            || AddressRules.overlap(
                                    pools.getFirst(), given.getFirst().getSubnet())
                    : asked.equals(given.stream().map(IPAMConfig::getSubnet).toList());
            if (!asAsked) {
                throw verdict.violation(
                        RULE,
                        "network " + name + " has subnet " + given.getFirst().getSubnet());
            }
        }
    }

    /** A node gives up its address with its last task in a network, and may get another within the same step. */
    private static boolean staysInUse(CommittedChange change, Node node, Network network) {
        return network.getSpec().getIngress()
                || change.before().tasksOfNode(node.getId()).stream()
                        .filter(task -> !TaskPredicates.is(task, TaskState.NEW))
                        .map(task -> change.after().tasks().get(task.getId()))
                        .anyMatch(task -> task != null
                                && !TaskPredicates.isTerminal(task)
                                && task.getNetworksList().stream()
                                        .anyMatch(each ->
                                                each.getNetwork().getId().equals(network.getId())));
    }

    private void requireKept(String owner, List<NetworkAttachment> before, List<NetworkAttachment> after) {
        for (NetworkAttachment was : before) {
            for (NetworkAttachment is : after) {
                if (was.getNetwork().getId().equals(is.getNetwork().getId())
                        && !was.getAddressesList().equals(is.getAddressesList())) {
                    throw verdict.violation(
                            STABLE, owner + " had " + was.getAddressesList() + " and has " + is.getAddressesList());
                }
            }
        }
    }

    private void checkReferences(ClusterState state, Service service) {
        TaskSpec task = service.getSpec().getTask();
        boolean whole = task.getNetworksList().stream()
                        .allMatch(each -> state.networks().get(each.getTarget()) != null)
                && task.getContainer().getSecretsList().stream()
                        .allMatch(each -> state.secrets().get(each.getSecretId()) != null)
                && task.getContainer().getConfigsList().stream()
                        .allMatch(each -> state.configs().get(each.getConfigId()) != null);
        if (!whole) {
            throw verdict.violation(
                    "command effects",
                    TaskPredicates.name(service) + " references a removed network, secret or config");
        }
    }

    /** A reverted update may give a service back the allocations that its tasks still hold. */
    private void checkEndpoint(CommittedChange change, Service earlier, Service service) {
        List<Endpoint> ofTasks = change.before().tasksOfService(service.getId()).stream()
                .filter(task -> !TaskPredicates.isTerminal(task))
                .map(Task::getEndpoint)
                .toList();
        for (Endpoint.VirtualIP is : service.getEndpoint().getVirtualIpsList()) {
            for (Endpoint.VirtualIP was : earlier.getEndpoint().getVirtualIpsList()) {
                if (was.getNetworkId().equals(is.getNetworkId()) && !was.equals(is)) {
                    throw verdict.violation(
                            STABLE,
                            TaskPredicates.name(service) + " had " + was.getAddr() + " and has " + is.getAddr());
                }
            }
        }
        List<PortConfig> asked = service.getEndpoint().getSpec().getPortsList();
        for (int i = 0; i < Math.min(asked.size(), service.getEndpoint().getPortsCount()); i++) {
            PortConfig port = service.getEndpoint().getPorts(i);
            if (asked.get(i).getPublishedPort() != 0 || port.getPublishMode() != PortConfig.PublishMode.INGRESS) {
                continue;
            }
            int was = earlier.getEndpoint().getSpec().getPortsList().indexOf(asked.get(i));
            boolean kept = was < 0
                    || earlier.getEndpoint().getPorts(was).equals(port)
                    || isRequested(earlier.getEndpoint().getPorts(was), asked)
                    || ofTasks.stream()
                            .anyMatch(endpoint -> endpoint.getPortsList().contains(port));
            boolean inRange = (port.getPublishedPort() >= DYNAMIC_FIRST && port.getPublishedPort() <= DYNAMIC_LAST)
                    || earlier.getEndpoint().getPortsList().contains(port)
                    || ofTasks.stream()
                            .anyMatch(endpoint -> endpoint.getPortsList().contains(port));
            if (!kept || !inRange) {
                throw verdict.violation(
                        STABLE, TaskPredicates.name(service) + " is given port " + port.getPublishedPort());
            }
        }
    }

    /** Returns whether a spec explicitly publishes the number of a port, which a dynamic port then has to give up. */
    private static boolean isRequested(PortConfig port, List<PortConfig> asked) {
        return asked.stream()
                .anyMatch(other -> other.getPublishMode() == PortConfig.PublishMode.INGRESS
                        && other.getProtocol() == port.getProtocol()
                        && other.getPublishedPort() == port.getPublishedPort());
    }

    private void checkTask(ClusterState state, CommittedChange.OfTask each) {
        Task before = each.before();
        Task task = each.after();
        if (task == null || TaskPredicates.is(task, TaskState.NEW)) {
            return;
        }
        if (before != null && !TaskPredicates.is(before, TaskState.NEW)) {
            if (!before.getNetworksList().equals(task.getNetworksList())
                    || !before.getEndpoint().equals(task.getEndpoint())) {
                throw verdict.violation(STABLE, "the addresses or ports of " + Invariants.describe(task) + " changed");
            }
        } else if (!TaskPredicates.isTerminal(task)) {
            Set<String> has = new HashSet<>();
            task.getNetworksList().stream()
                    .filter(attachment -> attachment.getAddressesCount() == 1)
                    .forEach(attachment -> has.add(attachment.getNetwork().getId()));
            if (!has.equals(networks(state, task.getSpec(), task.getEndpoint().getSpec()))) {
                throw verdict.violation(
                        RULE,
                        Invariants.describe(task) + " has addresses in " + has
                                + ", which are not the networks of its spec");
            }
        }
    }

    /** Returns the networks that a task needs, including the ingress network if it publishes ingress ports. */
    static Set<String> networks(ClusterState state, TaskSpec task, EndpointSpec endpoint) {
        Set<String> asked = new HashSet<>();
        task.getNetworksList().forEach(each -> asked.add(each.getTarget()));
        if (endpoint.getPortsList().stream()
                .anyMatch(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS)) {
            state.networks().values().stream()
                    .filter(network -> network.getSpec().getIngress())
                    .forEach(network -> asked.add(network.getId()));
        }
        return asked;
    }

    /** Returns whether a service may lack its endpoint because one of its networks is full or a port is taken. */
    static boolean mayWait(ClusterState state, Service service, Set<String> taken) {
        return networks(state, service.getSpec().getTask(), service.getSpec().getEndpoint()).stream()
                        .map(state.networks()::get)
                        .anyMatch(network -> network != null && AddressRules.isFull(network, taken))
                || service.getSpec().getEndpoint().getPortsList().stream()
                        .anyMatch(port -> taken.contains("port " + port.getPublishedPort() + "/" + port.getProtocol())
                                && !service.getEndpoint().getPortsList().contains(port));
    }

    /** Describes an allocation that a service lacks without reason after convergence, or returns null. */
    public static @Nullable String missing(ClusterState state, Service service, Set<String> taken) {
        EndpointSpec spec = service.getSpec().getEndpoint();
        Set<String> has = new HashSet<>();
        service.getEndpoint().getVirtualIpsList().forEach(each -> has.add(each.getNetworkId()));
        Set<String> asked = spec.getMode() == EndpointSpec.ResolutionMode.VIP
                ? networks(state, service.getSpec().getTask(), spec)
                : Set.of();
        boolean whole = has.equals(asked) && service.getEndpoint().getSpec().equals(spec);
        return asked.containsAll(has) && (whole || mayWait(state, service, taken))
                ? null
                : TaskPredicates.name(service) + " has VIPs in " + has + " and needs them in " + asked
                        + ", or has the wrong ports";
    }

    /** Describes a network that lacks a subnet after convergence although one is free, or returns null. */
    public static @Nullable String missing(ClusterState state) {
        List<String> used = state.networks().values().stream()
                .flatMap(network -> network.getIpam().getConfigsList().stream())
                .map(IPAMConfig::getSubnet)
                .toList();
        Cluster cluster = Objects.requireNonNull(state.cluster());
        for (Network network : state.networks().values()) {
            if (network.hasDriverState()) {
                continue;
            }
            List<IPAMConfig> asked = network.getSpec().getIpam().getConfigsList();
            boolean blocked = asked.isEmpty()
                    ? cluster.getDefaultAddressPoolList().stream()
                            .anyMatch(pool -> used.stream()
                                            .filter(each -> AddressRules.overlap(pool, each))
                                            .count()
                                    == 1L << (cluster.getSubnetSize() - AddressRules.prefix(pool)))
                    : asked.stream()
                            .anyMatch(config ->
                                    used.stream().anyMatch(each -> AddressRules.overlap(each, config.getSubnet())));
            if (!blocked) {
                return "network " + network.getSpec().getAnnotations().getName() + " has no subnet";
            }
        }
        return null;
    }
}
