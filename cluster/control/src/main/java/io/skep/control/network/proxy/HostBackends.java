package io.skep.control.network.proxy;

import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.stream.Stream;

/**
 * Finds the nodes at which the proxy reaches the services on the network {@code host}, and those with
 * {@link HostModeRoutes}.
 */
public final class HostBackends {
    private HostBackends() {}

    /** Returns whether an event concerns a task of such a service. */
    public static boolean isAffectedBy(ClusterState state, Event<?> event) {
        Service service = (event.after() == null ? event.before() : event.after()) instanceof Task task
                ? state.services().get(task.getServiceId())
                : null;
        return service != null && service.getSpec().getProxy().getHostPort() != 0;
    }

    /** Returns the sorted addresses of the nodes on which a service runs. */
    public static List<String> addresses(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        if (service == null) {
            return List.of();
        }
        boolean onHost = ProxyResolver.isOnHost(state, service.getSpec());
        return state.tasksOfService(serviceId).stream()
                .filter(task -> task.getStatus().getState() == TaskState.RUNNING
                        && TaskStates.isDesired(task)
                        && task.getSpec().getProxyPort() == 0)
                .filter(task -> onHost || HostModeRoutes.areServedBy(service.getSpec(), task))
                .flatMap(task -> Stream.ofNullable(state.nodes().get(task.getNodeId())))
                .filter(node -> !Nodes.isDown(node))
                .map(node -> node.getStatus().getAddr())
                .filter(address -> !address.isEmpty())
                .distinct()
                .sorted()
                .toList();
    }
}
