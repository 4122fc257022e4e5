package io.skep.control.cluster.shutdown;

import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.Dependency;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The reverse of the start order: a task stops once nothing runs that depends on its service. */
final class StopOrder {
    private final Map<String, Service> byName = new HashMap<>();

    /** The IDs of the services that a live task depends on. */
    private final Set<String> needed = new HashSet<>();

    private final List<Task> live;

    StopOrder(ClusterState state) {
        state.services()
                .values()
                .forEach(
                        service -> byName.put(DisplayFormat.serviceName(service).toLowerCase(Locale.ROOT), service));
        live = state.tasks().values().stream()
                .filter(task -> isLive(state, task))
                .toList();
        live.stream()
                .map(TaskStates::specServiceId)
                .distinct()
                .flatMap(id -> Stream.ofNullable(state.services().get(id)))
                .forEach(this::addDependencies);
    }

    /** A node that is away cannot confirm a stop. The network attachments of standalone containers stay. */
    private static boolean isLive(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return node != null
                && task.getSpec().hasContainer()
                && !TaskStates.isStopped(state, task)
                && task.getDesiredState() != TaskState.READY
                && (TaskStates.isDesired(task) || Nodes.isReady(node));
    }

    /** Includes indirect ones, because the service in between may be a finished job. */
    private void addDependencies(Service service) {
        Stream.concat(Dependency.of(service).stream(), Dependency.onProvider(service.getSpec()).stream())
                .forEach(dependency -> {
                    Service other = byName.get(dependency.service().toLowerCase(Locale.ROOT));
                    if (other != null && needed.add(other.getId())) {
                        addDependencies(other);
                    }
                });
    }

    boolean isComplete() {
        return live.isEmpty();
    }

    /** Returns the tasks that have not been told to stop. */
    List<Task> remaining() {
        return live.stream().filter(TaskStates::isDesired).toList();
    }

    /** Returns those whose turn it is. */
    List<Task> next() {
        return remaining().stream()
                .filter(task -> !needed.contains(task.getServiceId()))
                .toList();
    }
}
