package io.skep.control.deployment.update;

import io.skep.common.image.DownloadProgress;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.ContainerSpec;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.Task;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Chooses the nodes that pull the new images of a deployment, before any task stops. */
final class ImagePulls {
    /** Bounds the nodes that pull an image without running its service yet. */
    private static final int SPARE_NODES_MAX = 16;

    private final ClusterState before;
    private final List<Service> services;
    private final StackUpdate update;

    /** @param services the services with the specs that the deployment aims at */
    ImagePulls(ClusterState before, List<Service> services, StackUpdate update) {
        this.before = before;
        this.services = services;
        this.update = update;
    }

    /** Returns the pulls of a plain deployment. */
    static List<NodeWork> ofPlain(ClusterState before, ClusterState after, StackUpdate update) {
        // Even if no task would stop, or none would start.
        boolean always = DeploymentPolicies.of(update).getPullsFirst();
        List<Service> services = StackUpdates.services(after, update.getStack()).stream()
                .filter(service -> always || startsTasks(service))
                .filter(service -> {
                    Service current = before.services().get(service.getId());
                    return current == null
                            || !image(current)
                                    .getReference()
                                    .equals(image(service).getReference());
                })
                .toList();
        ImagePulls pulls = new ImagePulls(before, services, update);
        if (!(always || pulls.mayStopTasks())) {
            return List.of();
        }
        Map<String, NodeWork.Builder> byNode = new TreeMap<>();
        services.forEach(service -> pulls.add(
                service,
                id -> byNode.computeIfAbsent(
                        id, _ -> NodeWork.newBuilder().setNodeId(id).setOptional(true)),
                true,
                pulls.serves(service)));
        return byNode.values().stream().map(NodeWork.Builder::build).toList();
    }

    /** Adds the pulls of a safe update to the nodes' work, which is optional when it is created. */
    void addTo(Function<String, NodeWork.Builder> work, boolean stopsStack) {
        boolean stopsTasks = mayStopTasks();
        for (Service service : services) {
            Service current = before.services().get(service.getId());
            if (current == null || !image(current).equals(image(service))) {
                add(service, work, stopsStack || (stopsTasks && startsTasks(service)), stopsStack || serves(service));
            }
        }
    }

    /** Returns a line for each node that is downloading. */
    static List<String> progress(ClusterState state, StackUpdate update) {
        return update.getNodesList().stream()
                .filter(work -> update.getPhase() == StackUpdate.Phase.PREPARING && work.hasPullProgress())
                .map(work -> "node " + Nodes.name(state, work.getNodeId()) + " has pulled "
                        + new DownloadProgress.Amount(
                                        work.getPullProgress().getBytes(),
                                        work.getPullProgress().getTotalBytes())
                                .describe())
                .toList();
    }

    private static boolean startsTasks(Service service) {
        return !service.getStopped()
                && !service.hasSchedule()
                && !(service.getSpec().hasReplicated()
                        && service.getSpec().getReplicated().getReplicas() == 0);
    }

    private boolean mayStopTasks() {
        return update.getServicesList().stream()
                .map(before.services()::byName)
                .anyMatch(service -> service != null && serves(service));
    }

    private boolean serves(Service service) {
        return before.tasksOfService(service.getId()).stream().anyMatch(TaskStates::isServing);
    }

    /**
     * The service's present nodes must get the image.
     *
     * @param needsProof whether some node must get it, even if the service is on none
     * @param mayMove whether its other possible nodes try too, because a stopped task's successor may start there
     */
    private void add(Service service, Function<String, NodeWork.Builder> work, boolean needsProof, boolean mayMove) {
        List<String> eligible = eligibleNodes(service);
        Set<String> present = before.tasksOfService(service.getId()).stream()
                .filter(TaskStates::isDesired)
                .map(Task::getNodeId)
                .filter(eligible::contains)
                .collect(Collectors.toCollection(TreeSet::new));
        if (needsProof && present.isEmpty() && !eligible.isEmpty()) {
            present.add(eligible.getFirst());
        }
        present.forEach(id -> work.apply(id).setOptional(false));
        Stream.concat(present.stream(), eligible.stream().limit(mayMove ? SPARE_NODES_MAX : 0))
                .map(work)
                .forEach(node -> {
                    if (!node.getImagesList().contains(image(service))) {
                        node.addImages(image(service));
                    }
                });
    }

    private List<String> eligibleNodes(Service service) {
        Placement placement = service.getSpec().getTask().getPlacement();
        List<Constraint> constraints = Constraints.of(placement);
        List<String> pinned = WritableData.mounts(before, service).stream()
                .map(mount -> before.volumes().get(mount.name()))
                .filter(Objects::nonNull)
                .filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED)
                .map(VolumeRecord::getNodeId)
                .filter(id -> !id.isEmpty())
                .toList();
        List<String> owners = pinned.isEmpty() ? nodesWithData(service) : pinned;
        return before.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node)
                        && Nodes.isAvailable(node)
                        && Constraints.match(constraints, node)
                        && PlatformMatcher.match(
                                placement.getPlatformsList(),
                                node.getDescription().getPlatform())
                        && (owners.isEmpty() || owners.contains(node.getId())))
                .map(Node::getId)
                .sorted()
                .toList();
    }

    /** A task returns to its host paths and unpinned volumes too. */
    private List<String> nodesWithData(Service service) {
        return DataMount.of(service, 1).stream()
                .filter(mount -> !mount.perNode() && mount.slot() == 0 && !mount.disposable())
                .flatMap(mount -> RecordedMounts.copiesFor(before, mount).stream())
                .map(DataUse::getNodeId)
                .toList();
    }

    private static VolumeOperation.Pull.Image image(Service service) {
        ContainerSpec container = service.getSpec().getTask().getContainer();
        return VolumeOperation.Pull.Image.newBuilder()
                .setReference(container.getImage())
                .setRegistryAuth(container.getPullOptions().getRegistryAuth())
                .build();
    }
}
