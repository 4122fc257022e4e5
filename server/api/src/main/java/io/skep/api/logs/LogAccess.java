package io.skep.api.logs;

import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.engine.record.LogSeries;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.util.function.Supplier;

/** Decides which logs a caller may read, by the current rules and state. Thread-safe. */
final class LogAccess {
    private final ClusterAccess cluster;
    private final Supplier<CallerPermissions> permissions;

    LogAccess(ClusterAccess cluster, Supplier<CallerPermissions> permissions) {
        this.cluster = cluster;
        this.permissions = permissions;
    }

    /**
     * A removed service is judged by its recorded labels. Only administrators read the request log, which covers all
     * stacks, and the logs of projects.
     */
    boolean allows(LogSeries series, Node node) {
        CallerPermissions caller = permissions.get();
        if (caller.isAdministrator() || series.getServiceId().isEmpty()) {
            return caller.isAdministrator();
        }
        Service service = cluster.localState().services().get(series.getServiceId());
        Annotations annotations = service == null
                ? Annotations.newBuilder()
                        .putAllLabels(series.getServiceLabelsMap())
                        .build()
                : service.getSpec().getAnnotations();
        return canView(caller.roleFor(annotations)) || canView(caller.roleFor(node));
    }

    private static boolean canView(Role role) {
        return role == Role.VIEWER || role == Role.OPERATOR || role == Role.ADMIN;
    }

    ClusterState visibleState() {
        return AuthorizedView.of(cluster.lastKnownState(), permissions.get());
    }

    /** Returns a node's name, or an empty string if it is hidden from the caller. */
    String nameOf(Node node) {
        return visibleState().nodes().get(node.getId()) == null ? "" : ObjectLookup.nodeName(node);
    }

    String incomplete(Node node, String reason) {
        String name = nameOf(node);
        return name.isEmpty()
                ? "logs may be missing from a node that did not answer"
                : "logs may be missing from node " + name + ": " + reason;
    }
}
