package io.skep.control.data.verdict;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Constraints;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.StandbyDuties;
import io.skep.control.model.TaskStates;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Placement;
import io.skep.wire.Service;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Chooses the nodes that check each service of an app that wants a standby: those that run it, for comparison, and the
 * standbys of its data, or else a spare node.
 */
final class DutyPlan {
    /** Each one downloads the image. */
    private static final int SPARES_MAX = 3;

    private final ClusterState state;
    private final Set<String> serviceIds = new HashSet<>();
    private final Map<String, Map<String, StandbyDuty>> byNode = new HashMap<>();

    DutyPlan(ClusterState state) {
        this.state = state;
        for (ClusterApp app : ClusterApp.all(state)) {
            if (app.wantsStandby(state)) {
                List<VolumeRecord> volumes = app.volumes(state).toList();
                for (Service service : app.withDependencies(state)) {
                    if (service.getSpec().getTask().hasContainer() && !TaskStates.isGlobal(service)) {
                        add(app, service, volumes);
                    }
                }
            }
        }
    }

    Set<String> serviceIds() {
        return serviceIds;
    }

    /** A node that is away keeps its duties, because a new leader knows no node as ready at first. */
    List<StandbyDuty> of(Node node) {
        return Nodes.isReady(node)
                ? List.copyOf(byNode.getOrDefault(node.getId(), Map.of()).values())
                : node.getStandbyDutiesList().stream()
                        .filter(duty -> serviceIds.contains(duty.getServiceId()))
                        .toList();
    }

    /** A periodic copy has two while its standby is being replaced. */
    static List<String> standbyIds(VolumeRecord volume) {
        return Stream.of(
                        Replicas.pair(volume).getStandbyId(),
                        volume.getPeriodic().getCopy().getLocation().getNodeId(),
                        volume.getPeriodic().getSet().getTarget().getNodeId())
                .filter(id -> !id.isEmpty())
                .distinct()
                .toList();
    }

    private void add(ClusterApp app, Service service, List<VolumeRecord> ofApp) {
        serviceIds.add(service.getId());
        List<VolumeRecord> volumes = ClusterApp.volumes(state, service);
        List<Node> hosts = nodes(ClusterApp.placedTasks(state, service).stream().map(Task::getNodeId));
        Task next = StandbyTaskSpecs.next(state, service, 1);
        List<Node> others = new ArrayList<>(
                nodes((volumes.isEmpty() ? ofApp : volumes).stream().flatMap(volume -> standbyIds(volume).stream())));
        others.removeIf(node -> isAmong(node, hosts) || !isAllowed(next, node));
        if (volumes.isEmpty() && hosts.size() < 2) {
            others.addAll(spares(app, service, next, hosts, others));
        }
        if (others.isEmpty()) {
            // No task would look there again.
            Set<String> paths = BindSources.relevantTo(service.getSpec());
            state.nodes().values().stream()
                    .filter(node -> Nodes.isAvailable(node)
                            && isAllowed(next, node)
                            && paths.stream().anyMatch(path -> BindSources.isMissing(node, path)))
                    .sorted(Comparator.comparing(Node::getId))
                    .limit(SPARES_MAX)
                    .forEach(others::add);
        }
        others.forEach(node -> put(
                node,
                service,
                StandbyDuty.newBuilder()
                        .addAllCopiedPaths(copiedPaths(next, Stream.concat(volumes.stream(), ofApp.stream()), node))
                        .setImageId(runningImage(service, hosts, node))));
        hosts.forEach(node -> put(node, service, StandbyDuty.newBuilder()));
    }

    private List<Node> nodes(Stream<String> ids) {
        return ids.distinct()
                .flatMap(id -> Stream.ofNullable(state.nodes().get(id)))
                .toList();
    }

    private static boolean isAmong(Node node, List<Node> nodes) {
        return nodes.stream().anyMatch(other -> other.getId().equals(node.getId()));
    }

    private static boolean isAllowed(Task task, Node node) {
        Placement placement = task.getSpec().getPlacement();
        return NodeCapabilities.isSkep(node)
                && Constraints.match(Constraints.of(placement), node)
                && PlatformMatcher.match(
                        placement.getPlatformsList(), node.getDescription().getPlatform());
    }

    /** Returns the best node that fits, after the better ones that have a problem and keep trying. */
    private List<Node> spares(ClusterApp app, Service service, Task next, List<Node> hosts, List<Node> standbys) {
        List<Node> ranked = state.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node) && !isAmong(node, hosts))
                .sorted(Comparator.comparing((Node node) -> !isAmong(node, standbys))
                        .thenComparing(node -> !StandbyDuties.isConfirmed(node, service))
                        .thenComparing(node -> StandbyDuties.duty(node, service.getId()) == null)
                        // Spreads the apps, and keeps the services of one together.
                        .thenComparingInt(node -> Integer.reverse(
                                node.getId().hashCode() ^ app.name().hashCode()))
                        .thenComparing(Node::getId))
                .toList();
        List<Node> spares = new ArrayList<>();
        for (Node node : ranked) {
            boolean reconnecting = node.getStatus().getState() == NodeStatus.State.UNKNOWN
                    && StandbyDuties.duty(node, service.getId()) != null;
            if (reconnecting || NodeFit.rejection(state, List.of(next), node) == null) {
                spares.add(node);
                if (spares.size() == SPARES_MAX
                        || StandbyDuties.problem(node, service).isEmpty()) {
                    break;
                }
            }
        }
        return spares;
    }

    private static List<String> copiedPaths(Task task, Stream<VolumeRecord> volumes, Node node) {
        List<String> copied = volumes.filter(volume ->
                        !volume.getHostPath().isEmpty() && standbyIds(volume).contains(node.getId()))
                .map(VolumeRecord::getHostPath)
                .toList();
        return MountData.of(task).stream()
                .flatMap(data -> data instanceof MountData.HostPath host ? Stream.of(host.path()) : Stream.empty())
                .filter(path -> copied.stream().anyMatch(root -> MountLabels.isWithin(path, root)))
                .distinct()
                .toList();
    }

    /** A tag may name another image on each node. The last known one holds while no task runs. */
    private String runningImage(Service service, List<Node> hosts, Node node) {
        if (service.getSpec().getTask().getContainer().getImage().contains("@")) {
            return "";
        }
        StandbyDuty before = StandbyDuties.duty(node, service.getId());
        return hosts.stream()
                .filter(host -> !DataArchitecture.differs(state, host.getId(), node.getId()))
                .flatMap(host -> Stream.ofNullable(StandbyDuties.check(host, service)))
                .map(StandbyCheck::getImageId)
                .filter(id -> !id.isEmpty())
                .findFirst()
                .orElse(
                        before != null
                                        && before.getSpecVersion()
                                                == service.getSpecVersion().getIndex()
                                ? before.getImageId()
                                : "");
    }

    private void put(Node node, Service service, StandbyDuty.Builder duty) {
        if (NodeCapabilities.isSkep(node)) {
            byNode.computeIfAbsent(node.getId(), _ -> new TreeMap<>())
                    .put(
                            service.getId(),
                            duty.setServiceId(service.getId())
                                    .setSpecVersion(service.getSpecVersion().getIndex())
                                    .build());
        }
    }
}
