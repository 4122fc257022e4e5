package io.skep.control.explain;

import io.skep.common.NodeCondition;
import io.skep.common.Subnet;
import io.skep.control.model.BoundPorts;
import io.skep.store.ClusterState;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.net.InetAddress;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Finds the ports that are bound to an address which no node has. No single node can know that. */
public final class UnservedPorts {
    private static final String FIX = "correct the address of the port (label io.skep.ports), or add the address to a"
            + " node that runs the current version of Skep; the port then opens automatically";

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

    private static List<BoundPort> find(ClusterState state, TaskSpec spec) {
        return BoundPorts.of(spec).stream()
                .filter(port -> !isOnSomeNode(state, Subnet.address(port.getAddress())))
                .toList();
    }

    private static boolean isOnSomeNode(ClusterState state, InetAddress address) {
        String text = Subnet.text(address);
        return address.isLoopbackAddress()
                || state.nodes().values().stream()
                        .anyMatch(node -> node.getStatus().getState() == NodeStatus.State.READY
                                && node.getDescription().getHostAddressesList().contains(text));
    }

    private static String message(BoundPort port, String service) {
        return "port " + BoundPorts.hostSide(port) + " of service " + service
                + " is not published: no ready node reports the address " + port.getAddress();
    }
}
