package io.skep.node;

import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;

/** A cluster-wide setting that each node applies on its own, some time after the managers have stored it. */
public enum ClusterSetting {
    ACCESS,
    /** The floating address. It is in effect on a manager that has released any other address. */
    ADDRESS,
    /** The gossip and IPsec keys, which are identified by their Lamport clock. */
    KEYS,
    /** Includes the dashboard behind the proxy. */
    PROXY,
    REGISTRY;

    public boolean appliesTo(Node node) {
        return this != ADDRESS || node.getSpec().getDesiredRole() == NodeRole.MANAGER;
    }

    /**
     * Returns the cluster object with only this setting, because its other fields have keys that a worker must not get.
     */
    public Cluster extract(Cluster cluster) {
        Cluster.Builder part = Cluster.newBuilder();
        return switch (this) {
            case ACCESS -> part.setAccess(cluster.getAccess()).build();
            case ADDRESS ->
                part.setFloatingAddress(cluster.getFloatingAddress()).build();
            case KEYS ->
                part.setEncryptionKeyLamportClock(cluster.getEncryptionKeyLamportClock())
                        .build();
            case REGISTRY -> part.setRegistry(cluster.getRegistry()).build();
            case PROXY -> part.setProxy(cluster.getProxy()).build();
        };
    }
}
