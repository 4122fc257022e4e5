package io.skep.provision.plan;

import io.skep.provision.inventory.InventoryHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * What {@code skep cluster apply} would do.
 *
 * @param failed the hosts that are left out, each with the reason
 * @param problems the reasons to change nothing at all
 * @param steps the changes to the cluster as a whole, each with its description
 * @param removals the nodes to remove
 * @param addressPool for the overlay networks of a new cluster
 * @param contexts the endpoints of the docker contexts, by name
 */
public record ClusterPlan(
        List<HostPlan> hosts,
        Map<InventoryHost, String> failed,
        List<String> problems,
        List<String> warnings,
        Map<ClusterStep, String> steps,
        List<ClusterNode> removals,
        String addressPool,
        Map<String, String> contexts) {
    /** A kind of change to the cluster as a whole. */
    public enum ClusterStep {
        STORAGE,
        BACK_UP,
        RESTORE_HEARTBEAT,
        VOLUME_POLICY,
        BACKUP_TARGET,
        PROXY,
        ACME,
        FLOATING_ADDRESS,
        AUTOMATION,
        OWNER_ROLE,
        SOCKET_ACCESS,
        CONTEXTS
    }

    public List<HostPlan> with(HostStep step) {
        return hosts.stream().filter(host -> host.has(step)).toList();
    }

    /** Returns how the changes stop or restart containers, one effect per line. */
    public List<String> disruptions() {
        return Disruptions.of(this);
    }

    /** Returns all changes, one per line. */
    public List<String> changes() {
        List<String> lines = new ArrayList<>();
        hosts.forEach(host ->
                host.steps().values().forEach(step -> lines.add(host.host().name() + ": " + step)));
        removals.forEach(node -> lines.add(node.hostname() + ": drain and remove the node " + node.id()));
        steps.values().stream().flatMap(String::lines).forEach(step -> lines.add("cluster: " + step));
        return lines;
    }
}
