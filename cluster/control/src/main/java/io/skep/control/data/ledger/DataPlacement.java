package io.skep.control.data.ledger;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.model.Constraints;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Brings a task back to the node that has its unpinned data, and explains why it stays pending.
 *
 * <p>While that node can run the task, the task goes there. Otherwise a service that is running fails over, as in
 * Docker Swarm, and {@link DataRecorder} notes the abandoned copy. A service that is being deployed, or scaled up from
 * zero, has no availability to lose, so it waits. A constraint that excludes the node counts as a request to leave the
 * data.
 *
 * <p>A task with files in a host path fails over only to a node that has some too; see {@link HostPathPlacement}.
 *
 * <p>Replicas with data on each node return to those nodes only when they are deployed, and wait only if none of the
 * nodes is available.
 */
public final class DataPlacement {
    private final ClusterState state;
    private final Task task;
    private final List<Location> locations = new ArrayList<>();
    private final List<HostPathPlacement> hostPaths = new ArrayList<>();

    /**
     * The copies of one source that a task may use.
     *
     * @param resumed whether the service has not used any of them since it was deployed
     */
    private record Location(String source, List<DataUse> copies, boolean perNode, boolean resumed) {}

    public DataPlacement(ClusterState state, Task task) {
        this.state = state;
        this.task = task;
        if (!mayApply(state, task)) {
            return;
        }
        hostPaths.addAll(HostPathPlacement.of(state, task));
        for (DataMount mount : DataMount.of(state, task)) {
            if (isBindVolume(mount) && HostPathMount.keepsDockerPlacement(state, mount.service())) {
                continue;
            }
            List<DataUse> copies = RecordedMounts.copiesFor(state, mount);
            boolean resumed = copies.stream().noneMatch(DataRecords::isActive);
            // Once all replicas have started, they are spread as if they had no data.
            if (!mount.perNode() || !copies.stream().allMatch(DataRecords::isActive)) {
                add(mount.source(), copies, mount.perNode(), resumed);
            }
        }
        // Otherwise this task would draw the services that have to run beside it away from their data.
        for (String path :
                BindSources.listed(task.getServiceAnnotations().getLabelsMap(), SkepLabel.BINDS_NEAR.key())) {
            List<DataUse> copies = DataRecords.latestCopies(state, path);
            if (copies.stream().noneMatch(DataRecords::isActive)) {
                add(path, copies, false, true);
            }
        }
    }

    private boolean isBindVolume(DataMount mount) {
        return DataRecords.isHostPath(mount.source())
                && MountData.of(task).stream()
                        .anyMatch(data ->
                                data instanceof MountData.HostPath host && !host.isBind() && host.isAt(mount.target()));
    }

    private void add(String source, List<DataUse> copies, boolean perNode, boolean resumed) {
        List<DataUse> allowed = copies.stream()
                .filter(use -> DataRecords.pinning(state, source, use) == null && !isExcluded(use))
                .toList();
        if (!allowed.isEmpty()) {
            locations.add(new Location(source, allowed, perNode, resumed));
        }
    }

    private boolean isExcluded(DataUse use) {
        Node node = state.nodes().get(use.getNodeId());
        return node != null && !Constraints.match(Constraints.of(task.getSpec().getPlacement()), node);
    }

    /** Returns whether remembered data may decide where a task, or another slot of its service, runs. */
    public static boolean mayApply(ClusterState state, Task task) {
        return state.dataRecords().size() > 0
                && task.getNodeId().isEmpty()
                && (DataMount.mayHaveAny(task)
                        || task.getServiceAnnotations().containsLabels(SkepLabel.BINDS_NEAR.key()));
    }

    public boolean applies() {
        return !locations.isEmpty() || !hostPaths.isEmpty();
    }

    /** Selects among the nodes that could run the task apart from its data. */
    public NodeSelection select(List<String> candidateIds) {
        List<String> chosen = candidateIds;
        for (Location location : locations) {
            List<String> withData = withCopy(chosen, location, use -> !location.perNode() || !hasTaskOn(use, true));
            if (!withData.isEmpty()) {
                chosen = withData;
            } else if (waits(location, chosen)) {
                return NodeSelection.none(obstacle(location));
            }
        }
        for (HostPathPlacement path : hostPaths) {
            List<String> withFiles = path.select(chosen);
            // Without any candidate, the filters explain more.
            if (withFiles.isEmpty() && !chosen.isEmpty()) {
                return NodeSelection.none(path.obstacle());
            }
            chosen = withFiles;
        }
        return NodeSelection.of(chosen);
    }

    /** Returns why the task would wait for its data if it had to run on a node, or null. */
    public @Nullable String rejection(String nodeId) {
        for (Location location : locations) {
            if (location.resumed()
                    && withCopy(List.of(nodeId), location, _ -> true).isEmpty()
                    && waits(location, List.of(nodeId))) {
                return DataRecords.title(location.source()) + " has its data on node "
                        + DataRecords.nodeName(state, location.copies().getLast());
            }
        }
        return hostPaths.stream()
                .filter(path -> path.rejects(nodeId))
                .map(path -> DataRecords.title(path.mount().path()) + " is not known to have its files there")
                .findFirst()
                .orElse(null);
    }

    /** Returns whether a task has left its files for a node that has turned out to have none. */
    public static boolean isMisplaced(ClusterState state, Task task) {
        return HostPathPlacement.of(state, task).stream()
                .anyMatch(path -> !path.copy().getNodeId().equals(task.getNodeId()) && path.rejects(task.getNodeId()));
    }

    private static List<String> withCopy(List<String> nodeIds, Location location, Predicate<DataUse> wanted) {
        Set<String> holders = location.copies().stream()
                .filter(wanted)
                .map(DataUse::getNodeId)
                .collect(Collectors.toSet());
        return nodeIds.stream().filter(holders::contains).toList();
    }

    private boolean waits(Location location, List<String> candidateIds) {
        if (location.perNode()) {
            return location.resumed()
                    && withCopy(candidateIds, location, _ -> true).isEmpty()
                    && location.copies().stream().noneMatch(use -> hasTaskOn(use, true));
        }
        return location.resumed() || location.copies().stream().anyMatch(this::isAboutToBeFree);
    }

    /** The node is reconnecting, or the previous task still holds a port or memory there. */
    private boolean isAboutToBeFree(DataUse use) {
        Node node = state.nodes().get(use.getNodeId());
        return node != null
                && !TaskStates.evictsTasks(node)
                && node.getSpec().getAvailability() == Availability.ACTIVE
                && (!Nodes.isReady(node) || hasTaskOn(use, false));
    }

    private boolean hasTaskOn(DataUse use, boolean desired) {
        return state.tasksOfNode(use.getNodeId()).stream()
                .anyMatch(other -> other.getServiceId().equals(task.getServiceId())
                        && TaskStates.isDesired(other) == desired
                        && !TaskStates.isStopped(state, other));
    }

    /** Returns why the task waits for a node that is down, drained, paused or removed, or null. */
    @Nullable
    VolumeObstacle unavailableNode() {
        return locations.stream()
                .filter(location -> location.resumed()
                        && location.copies().stream().allMatch(use -> unavailability(state, use) != null))
                .findFirst()
                .map(this::obstacle)
                .orElse(null);
    }

    /** Completes "node NAME, which ...", or returns null if the node of a use accepts tasks. */
    static @Nullable String unavailability(ClusterState state, DataUse use) {
        return unavailability(state.nodes().get(use.getNodeId()));
    }

    static @Nullable String unavailability(@Nullable Node node) {
        if (node == null) {
            return "was removed from the swarm";
        } else if (!Nodes.isReady(node)) {
            return Nodes.isDown(node) ? "is down" : "has not reconnected yet";
        }
        return switch (node.getSpec().getAvailability()) {
            case DRAIN -> "is drained";
            case PAUSE -> "is paused";
            default -> null;
        };
    }

    private VolumeObstacle obstacle(Location location) {
        DataUse use = location.copies().getLast();
        String name = DataRecords.nodeName(state, use);
        String cause = DataRecords.title(location.source()) + " has its data on node " + name + ", which ";
        String unavailability = unavailability(state, use);
        if (!location.resumed()) {
            return new VolumeObstacle(
                    WaitingReason.DATA_NODE,
                    cause + (unavailability == null ? "is still stopping the previous task" : unavailability),
                    List.of());
        }
        Node node = state.nodes().get(use.getNodeId());
        Hint first;
        if (node == null) {
            first = DataRecords.isHostPath(location.source())
                    ? new Hint("join that host again or copy the data to a node, before the next command", "")
                    : new Hint(
                            "join that host again and use its copy",
                            "skep volume adopt " + location.source() + " --node NODE");
        } else if (!Nodes.isReady(node)) {
            first = new Hint("wait for the node", "");
        } else if (unavailability != null) {
            first = new Hint("activate the node", "skep node resume " + ShellWords.quote(name));
        } else {
            first = new Hint("free CPU or memory there, and check the task's ports and other mounts", "");
        }
        // One command names all that ties the task to this node.
        String sources = locations.stream()
                .filter(other -> other.resumed()
                        && other.copies().stream()
                                .anyMatch(copy -> copy.getNodeId().equals(use.getNodeId())))
                .map(other -> ShellWords.quote(other.source()))
                .distinct()
                .collect(Collectors.joining(" "));
        return new VolumeObstacle(
                WaitingReason.DATA_NODE,
                cause + (unavailability == null ? "cannot run this task" : unavailability),
                List.of(first, new Hint("start without that data", "skep volume release " + sources)));
    }
}
