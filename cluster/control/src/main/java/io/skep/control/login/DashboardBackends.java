package io.skep.control.login;

import io.skep.store.ClusterState;
import io.skep.wire.DashboardBackend;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;

/** Describes how a node's proxy reaches the managers' dashboards. */
public final class DashboardBackends {
    private DashboardBackends() {}

    public static DashboardBackend of(ClusterState state) {
        DashboardBackend.Builder backend = DashboardBackend.newBuilder();
        for (Node node : state.nodes().values()) {
            if (node.getRole() == NodeRole.MANAGER
                    && !node.getStatus().getAddr().isEmpty()) {
                backend.addManagersBuilder()
                        .setNodeId(node.getId())
                        .setAddress(node.getStatus().getAddr());
            }
        }
        return backend.build();
    }
}
