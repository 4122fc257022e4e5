package io.skep.provision.plan;

import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.InventoryHost;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The observed state of all hosts, in the order of the file.
 *
 * @param failed why each of the other hosts could not be observed or changed
 * @param cluster null if there is none, or if it has no leader
 */
public record Observation(
        Map<InventoryHost, HostFacts> hosts,
        Map<InventoryHost, String> failed,
        @Nullable ClusterFacts cluster) {
    /** Returns the cluster's ID, or an empty string if none was observed. */
    public String clusterId() {
        return cluster == null ? "" : cluster.id();
    }

    /** Returns the node of a host, if it is known to have one. */
    public @Nullable ClusterNode node(HostFacts facts) {
        return cluster == null ? null : cluster.node(facts.nodeId());
    }
}
