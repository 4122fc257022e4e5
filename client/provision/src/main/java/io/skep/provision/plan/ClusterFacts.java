package io.skep.provision.plan;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.proxy.AcmeStatus;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.common.network.Subnet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The observed state of a cluster that has a leader.
 *
 * @param networks the subnets of the overlay networks, and the name of the network of each
 * @param floatingAddress empty if none is set
 * @param pinnedVolumes their names, by the ID of the node that owns them
 * @param replicatesVolumes whether a volume is, or is meant to be, replicated
 * @param heartbeatRaised whether an interrupted run has left the heartbeat period raised
 */
public record ClusterFacts(
        String id,
        String rootCa,
        List<ClusterNode> nodes,
        Map<Subnet, String> networks,
        String floatingAddress,
        String volumePolicy,
        Map<String, List<String>> pinnedVolumes,
        boolean replicatesVolumes,
        BackupOverview backup,
        ProxyDetails proxy,
        AcmeStatus acme,
        boolean heartbeatRaised) {
    List<String> volumesOf(ClusterNode node) {
        return pinnedVolumes.getOrDefault(node.id(), List.of());
    }

    public @Nullable ClusterNode node(String nodeId) {
        return nodes.stream()
                .filter(node -> node.id().equals(nodeId))
                .findFirst()
                .orElse(null);
    }
}
