package io.skep.control.status.explain;

import io.skep.apitypes.stack.DeploymentProgress.PortConflict;
import io.skep.common.NodeCondition;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds the ports that no node serves, because none has their address or another process holds them on each. No single
 * node can know that.
 */
public final class UnservedPorts {
    private static final String FIX = "correct the address of the port (label io.skep.ports), or add the address to a"
            + " Skep node; the port then opens automatically";

    private UnservedPorts() {}

    /** Returns the warnings for the client that has created or updated a service. */
    public static List<String> warnings(ClusterState state, Service service) {
        String name = service.getSpec().getAnnotations().getName();
        return find(state, service.getSpec().getTask()).stream()
                .map(port -> NodeCondition.text(message(port, name), FIX))
                .toList();
    }

    /** Returns a condition for each such port of a node's running tasks. */
    static List<NodeConditionReport> conditions(ClusterState visible, Node node) {
        Set<NodeConditionReport> conditions = new LinkedHashSet<>();
        for (Task task : visible.tasksOfNode(node.getId())) {
            if (task.getDesiredState() != TaskState.RUNNING) {
                continue;
            }
            for (BoundPort port : find(visible, task.getSpec())) {
                conditions.add(NodeConditionReport.newBuilder()
                        .setType(NodeCondition.Type.PORT_CONFLICT.id())
                        .setSubject(BoundPorts.hostSide(port))
                        .setMessage(message(port, task.getServiceAnnotations().getName()))
                        .setFix(FIX)
                        .build());
            }
        }
        return List.copyOf(conditions);
    }

    /**
     * Returns the ports of the routing mesh that other processes hold. A node tries to bind a port once a task receives
     * its traffic.
     *
     * @param visible the part of the state that the messages may reveal
     */
    public static List<PortConflict> conflicts(ClusterState state, ClusterState visible, Service service) {
        Map<String, String> addressByPort = new LinkedHashMap<>();
        service.getEndpoint().getPortsList().stream()
                .filter(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS)
                .forEach(port -> addressByPort.put(ClusterConditions.subject(port), ""));
        BoundPorts.of(service.getSpec().getTask())
                .forEach(port -> addressByPort.put(BoundPorts.hostSide(port), port.getAddress()));
        List<PortConflict> conflicts = new ArrayList<>();
        addressByPort.forEach((port, address) -> {
            List<Node> nodes = state.nodes().values().stream()
                    .filter(node -> couldServe(node, address))
                    .toList();
            List<Node> taken = nodes.stream()
                    .filter(node -> conflict(node, port).isPresent())
                    .toList();
            String message = taken.stream()
                    .filter(node -> visible.nodes().get(node.getId()) != null)
                    .min(Comparator.comparing(DisplayFormat::name))
                    .flatMap(node -> conflict(node, port)
                            .map(found -> "node " + DisplayFormat.name(node) + ": " + found.getMessage()))
                    .orElse("another process uses port " + port + " on a node");
            if (!taken.isEmpty()) {
                conflicts.add(new PortConflict(port, message, taken.size() == nodes.size()));
            }
        });
        return conflicts;
    }

    /** @param address empty for all of a node's addresses */
    private static boolean couldServe(Node node, String address) {
        return Nodes.isReady(node)
                && !node.getDescription().getEngine().containsLabels(SkepLabel.WITHOUT_EXECUTOR.key())
                && (address.isEmpty() || (NodeCapabilities.isSkep(node) && hasAddress(node, Subnet.address(address))));
    }

    private static boolean hasAddress(Node node, InetAddress address) {
        return address.isLoopbackAddress()
                || address.isAnyLocalAddress()
                || node.getDescription().getHostAddressesList().contains(Subnet.text(address));
    }

    private static Optional<NodeConditionReport> conflict(Node node, String port) {
        return node.getDescription().getConditionsList().stream()
                .filter(condition -> condition.getType().equals(NodeCondition.Type.PORT_CONFLICT.id())
                        && condition.getSubject().equals(port))
                .findFirst();
    }

    private static List<BoundPort> find(ClusterState state, TaskSpec spec) {
        return BoundPorts.of(spec).stream()
                .filter(port -> !isOnSomeNode(state, Subnet.address(port.getAddress())))
                .toList();
    }

    private static boolean isOnSomeNode(ClusterState state, InetAddress address) {
        String text = Subnet.text(address);
        return address.isLoopbackAddress()
                || address.isAnyLocalAddress()
                || state.nodes().values().stream()
                        .anyMatch(node -> Nodes.isReady(node)
                                && node.getDescription().getHostAddressesList().contains(text));
    }

    private static String message(BoundPort port, String service) {
        return "port " + BoundPorts.hostSide(port) + " of service " + service
                + " is not published: no ready node reports the address " + port.getAddress();
    }
}
