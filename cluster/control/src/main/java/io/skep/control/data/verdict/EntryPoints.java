package io.skep.control.data.verdict;

import io.skep.common.NodeCondition;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.HostOptions;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxySettings;
import io.skep.wire.Service;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The ways in which clients reach services after the loss of a node: the floating address, the proxy and ports. */
final class EntryPoints {
    private final ClusterState state;
    private final Node lost;
    private final String address;
    private final List<Node> left;
    private final List<Node> holders;

    EntryPoints(ClusterState state, Node lost) {
        this.state = state;
        this.lost = lost;
        this.address = Lookups.requireCluster(state).getFloatingAddress();
        this.left = state.nodes().values().stream()
                .filter(node -> !node.getId().equals(lost.getId()) && Nodes.isReady(state, node.getId()))
                .toList();
        this.holders = left.stream()
                .filter(node -> !address.isEmpty()
                        && node.getRole() == NodeRole.MANAGER
                        && node.getSpec().getAvailability() != NodeSpec.Availability.DRAIN
                        && Nodes.withoutExecutor(node).isEmpty()
                        && node.getDescription()
                                .getFloatingAddress()
                                .getProblem()
                                .isEmpty())
                .toList();
    }

    boolean keepsAddress() {
        return !holders.isEmpty();
    }

    /** Returns whether a service's clients, if it has any outside the cluster, can go on using one address. */
    boolean keepsAddress(Service service) {
        boolean onLostHost = service.getEndpoint().getPortsList().stream()
                        .anyMatch(port -> port.getPublishMode() == PortConfig.PublishMode.HOST)
                && ClusterApp.placedTasks(state, service).stream()
                        .anyMatch(task -> task.getNodeId().equals(lost.getId()));
        return !onLostHost && obstacle(service) == null && (keepsAddress() || !isPublished(service));
    }

    private boolean isPublished(Service service) {
        return isRouted(service) || Lookups.hasIngressPorts(service.getSpec().getEndpoint());
    }

    private boolean isRouted(Service service) {
        return service.getSpec().hasProxy()
                && Lookups.requireCluster(state).getProxy().getEnabled();
    }

    /** Returns why the loss would cut clients off from a service that runs, or null. */
    @Nullable
    LossEffect obstacle(Service service) {
        for (HostOptions.BoundPort port : BoundPorts.of(service.getSpec().getTask())) {
            Predicate<Node> hasAddress =
                    node -> node.getDescription().getHostAddressesList().contains(port.getAddress());
            if (!port.getAddress().equals(address)
                    && hasAddress.test(lost)
                    && left.stream().noneMatch(hasAddress)) {
                return LossEffect.waits(
                        service,
                        "its port " + BoundPorts.hostSide(port) + " is published only on this node's address",
                        "publish it on all addresses");
            }
        }
        boolean isEntry = address.isEmpty() || lost.getRole() == NodeRole.MANAGER;
        if (isEntry && !address.isEmpty() && holders.isEmpty() && isPublished(service)) {
            return LossEffect.waits(
                    service, "no manager would be left to hold the floating address", "run three managers");
        } else if (isEntry
                && isRouted(service)
                && (address.isEmpty() ? left : holders).stream().noneMatch(this::servesHttps)) {
            return LossEffect.waits(
                    service,
                    "no other " + (address.isEmpty() ? "node" : "manager") + " has a working HTTPS proxy",
                    "skep proxy status");
        }
        return null;
    }

    /** The proxy's other conditions are about one route or certificate. */
    private boolean servesHttps(Node node) {
        ProxySettings proxy = Lookups.requireCluster(state).getProxy();
        List<String> fatal = List.of("", proxy.getHttpPort() + "/tcp", proxy.getHttpsPort() + "/tcp");
        return NodeCapabilities.runsProxy(node)
                && node.getDescription().getConditionsList().stream()
                        .noneMatch(condition -> condition.getType().equals(NodeCondition.Type.PROXY.id())
                                && fatal.contains(condition.getSubject()));
    }
}
