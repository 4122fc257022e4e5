package io.skep.api.auth;

import io.skep.api.system.EventMessage;
import io.skep.control.access.CallerPermissions;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.function.Predicate;

/** Selects the events that one caller may see: those of objects in their scope and of their tasks' containers. */
public final class EventVisibility implements Predicate<EventMessage> {
    /** The engine sets this label on task containers; a service spec cannot override it. */
    private static final String TASK_LABEL = "com.docker.swarm.task.id";

    private final SwarmNode node;
    private final ApiCaller caller;

    public EventVisibility(SwarmNode node, ApiCaller caller) {
        this.node = node;
        this.caller = caller;
    }

    @Override
    public boolean test(EventMessage event) {
        CallerPermissions permissions = CallerPermissions.of(node.access(), caller);
        if (permissions.isAdministrator()) {
            return true;
        }
        ClusterAccess cluster = node.cluster();
        return cluster != null && isVisible(event, cluster.localState(), permissions);
    }

    private static boolean isVisible(EventMessage event, ClusterState state, CallerPermissions permissions) {
        return switch (event.type()) {
            case "service", "secret", "config", EventMessage.TASK ->
                permissions.roleFor(annotations(event)) != Role.NONE;
            // Local network events would reveal the attached containers.
            case "network" -> event.scope().equals("swarm") && permissions.roleFor(annotations(event)) != Role.NONE;
            case "node" -> {
                Node known = state.nodes().get(event.id());
                yield known != null && permissions.roleFor(known) != Role.NONE;
            }
            case "container" -> {
                Task task = state.tasks().get(event.attributes().getOrDefault(TASK_LABEL, ""));
                Role role = task == null ? Role.NONE : permissions.roleFor(state, task);
                // Exec events include the command line, which may contain a password.
                yield role != Role.NONE
                        && (role.getNumber() >= Role.OPERATOR_VALUE
                                || !event.action().startsWith("exec_"));
            }
            default -> false;
        };
    }

    private static Annotations annotations(EventMessage event) {
        return Annotations.newBuilder().putAllLabels(event.labels()).build();
    }
}
