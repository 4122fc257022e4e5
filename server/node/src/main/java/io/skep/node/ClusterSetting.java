package io.skep.node;

import io.skep.wire.Cluster;

/** A cluster-wide setting that each node applies on its own, some time after the managers have stored it. */
public enum ClusterSetting {
    ACCESS,
    REGISTRY,
    /** Includes the dashboard behind the proxy. */
    PROXY;

    /**
     * Returns the cluster object with only this setting, because its other fields have keys that a worker must not get.
     */
    public Cluster extract(Cluster cluster) {
        Cluster.Builder part = Cluster.newBuilder();
        return switch (this) {
            case ACCESS -> part.setAccess(cluster.getAccess()).build();
            case REGISTRY -> part.setRegistry(cluster.getRegistry()).build();
            case PROXY -> part.setProxy(cluster.getProxy()).build();
        };
    }
}
