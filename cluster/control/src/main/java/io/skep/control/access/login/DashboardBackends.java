package io.skep.control.access.login;

import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.DashboardBackend;
import io.skep.wire.DashboardKeys;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import org.jspecify.annotations.Nullable;

/** Describes how a node's proxy reaches the managers' dashboards. */
public final class DashboardBackends {
    /** The port on which managers accept the proxies' connections. */
    public static final int PORT = 2378;

    private DashboardBackends() {}

    /** Returns the keys, or null while the dashboard is disabled. */
    public static @Nullable DashboardKeys keys(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster != null && cluster.hasDashboardKeys() ? cluster.getDashboardKeys() : null;
    }

    public static DashboardBackend of(ClusterState state) {
        DashboardKeys keys = keys(state);
        if (keys == null) {
            return DashboardBackend.getDefaultInstance();
        }
        DashboardBackend.Builder backend = DashboardBackend.newBuilder()
                .setPort(PORT)
                .setServerCertificatePem(keys.getServerCertificatePem())
                .setClientIdentityPem(keys.getClientCertificatePem() + keys.getClientKeyPem());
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
