package io.skep.control.service.scheduler;

import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.PlatformMatcher;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.Resources;
import io.skep.wire.Task;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The conditions that a node must meet to run a task.
 *
 * <p>Equal instances reject the same nodes for the same reasons.
 *
 * @param requirement the conditions that depend only on the node
 * @param reserved the task's resource reservations
 * @param hostPorts the host-mode ports that the task publishes
 * @param maxReplicas the maximum number of the service's tasks per node, or 0 for no limit
 * @param serviceId the service that the maximum applies to; empty if there is no maximum
 * @param clusterVolumes whether the task mounts cluster (CSI) volumes, which no node supports
 */
public record NodeFilters(
        NodeRequirement requirement,
        Resources reserved,
        List<NodeLoad.Port> hostPorts,
        long maxReplicas,
        String serviceId,
        boolean clusterVolumes) {
    private static final List<NodeFilter> IN_ORDER = List.of(NodeFilter.values());

    public static NodeFilters of(Task task) {
        Placement placement = task.getSpec().getPlacement();
        boolean clusterVolumes = false;
        for (Mount mount : task.getSpec().getContainer().getMountsList()) {
            clusterVolumes |= mount.getType() == Mount.Type.CLUSTER;
        }
        return new NodeFilters(
                NodeRequirement.of(task),
                task.getSpec().getResources().getReservations(),
                NodeLoad.hostPorts(task),
                placement.getMaxReplicas(),
                placement.getMaxReplicas() > 0 ? task.getServiceId() : "",
                clusterVolumes);
    }

    /**
     * Returns whether a node that meets the requirement has capacity for another task.
     *
     * @param ofService the number of the service's tasks on the node
     */
    boolean admits(NodeLoad load, int ofService) {
        return (!reservesAnything() || load.hasResources(reserved))
                && (hostPorts.isEmpty() || load.hasPortsFree(hostPorts))
                && (maxReplicas == 0 || ofService < maxReplicas)
                && !clusterVolumes;
    }

    /**
     * Returns the first reason why a node cannot take the task, or null if it can.
     *
     * @param ofService how many tasks of the service it has
     */
    @Nullable
    NodeFilter rejection(NodeLoad load, int ofService) {
        for (NodeFilter filter : IN_ORDER) {
            if (!passes(filter, load, ofService)) {
                return filter;
            }
        }
        return null;
    }

    /** Returns all reasons why a node cannot take the task. */
    public List<NodeFilter> rejections(NodeLoad load, int ofService) {
        return IN_ORDER.stream()
                .filter(filter -> !passes(filter, load, ofService))
                .toList();
    }

    private boolean passes(NodeFilter filter, NodeLoad load, int ofService) {
        Node node = load.node();
        if (node == null) {
            return filter != NodeFilter.READY;
        }
        return switch (filter) {
            case READY -> load.isAvailable();
            case RESOURCES -> !reservesAnything() || load.hasResources(reserved);
            case PLUGIN -> requirement.missingPlugin(node) == null;
            case CONSTRAINT -> Constraints.match(requirement.constraints(), node);
            case PLATFORM ->
                PlatformMatcher.match(
                        requirement.platforms(), node.getDescription().getPlatform());
            case WINDOWS -> !requirement.exceedsWindows(node);
            // The fix for these two is an upgrade, which does not help on Windows.
            case FEATURE -> requirement.missingFeature(node) == null || requirement.exceedsWindows(node);
            case HOST_OPTIONS ->
                HostOptionSupport.understands(requirement.hostOptions(), node) || requirement.exceedsWindows(node);
            // A node that does not understand the options reports no devices, whatever it has.
            case DEVICE ->
                HostOptionSupport.hasDevices(requirement.hostOptions(), node)
                        || !HostOptionSupport.understands(requirement.hostOptions(), node);
            case HOST_PORT -> load.hasPortsFree(hostPorts);
            case MAX_REPLICAS -> maxReplicas == 0 || ofService < maxReplicas;
            case VOLUMES -> !clusterVolumes;
        };
    }

    private boolean reservesAnything() {
        return requirement.reserves() || reserved.getGenericCount() > 0;
    }
}
