package io.skep.provision.leave;

import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.DeployedService;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The objects of a cluster that a departure concerns. A service outside stacks counts as a stack of its own name. */
record ClusterContents(
        List<JsonView> services,
        List<JsonView> tasks,
        List<JsonView> nodes,
        List<JsonView> networks,
        List<VolumeDetails> volumes,
        List<UsedData.Mount> uses) {

    static ClusterContents read(ApiClient manager) throws IOException {
        List<JsonView> services = manager.list("/services").stream()
                .filter(service -> !service.has("Spec", "Labels", SkepLabel.CLUSTER_PROBE.key()))
                .toList();
        // A listing lacks the cluster's own host and bridge networks.
        List<JsonView> networks = new ArrayList<>();
        for (String id : services.stream()
                .flatMap(service -> networkIds(service).stream())
                .distinct()
                .toList()) {
            networks.add(manager.get("/networks/" + id + "?scope=swarm"));
        }
        return new ClusterContents(
                services,
                manager.list("/tasks"),
                manager.list("/nodes"),
                networks,
                manager.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(true, false)))
                        .volumes(),
                manager.call(StackDataRoutes.LIST.at()).mounts().stream()
                        .filter(use -> use.inUse() && use.status() == UsedData.Status.CURRENT)
                        .filter(use -> !use.shared() && !use.perNode() && !use.missing())
                        .filter(use -> use.type() != UsedData.Type.BIND || !MountLabels.isSystemPath(use.source()))
                        .toList());
    }

    static String name(JsonView service) {
        return service.text("Spec", "Name");
    }

    static String stack(JsonView service) {
        String stack = service.text("Spec", "Labels", StackLabels.NAMESPACE);
        return stack.isEmpty() ? name(service) : stack;
    }

    static JsonView container(JsonView service) {
        return service.at("Spec", "TaskTemplate", "ContainerSpec");
    }

    static boolean isScheduled(JsonView service) {
        return !service.text("Spec", "Labels", SkepLabel.SCHEDULE.key()).isBlank();
    }

    /**
     * Returns whether a volume that no task has claimed yet exists on a node, as after the adoption of a stopped
     * project.
     */
    static boolean hasUnpinnedCopy(VolumeDetails volume) {
        return volume.copies().stream().anyMatch(copy -> copy.status() == VolumeDetails.CopyStatus.UNPINNED);
    }

    Set<String> stacks() {
        return services.stream().map(ClusterContents::stack).collect(Collectors.toCollection(TreeSet::new));
    }

    List<JsonView> servicesOf(String stack) {
        return services.stream()
                .filter(service -> stack(service).equals(stack))
                .sorted(Comparator.comparing(ClusterContents::name))
                .toList();
    }

    List<JsonView> tasksOf(JsonView service) {
        return tasks.stream()
                .filter(task -> task.text("ServiceID").equals(service.text("ID")))
                .toList();
    }

    List<JsonView> runningTasks(JsonView service) {
        return tasksOf(service).stream()
                .filter(task -> DeployedService.state(task).equals("running"))
                .toList();
    }

    /** Returns whether a service has run to its end. */
    boolean hasCompleted(JsonView service) {
        List<JsonView> newest = new DeployedService(service, tasksOf(service), Set.of()).newestTasks();
        return !newest.isEmpty()
                && newest.stream().allMatch(task -> DeployedService.state(task).equals("complete"));
    }

    boolean isRunning(JsonView service) {
        JsonView replicas = service.at("Spec", "Mode", "Replicated", "Replicas");
        return !service.flag("Stopped")
                && !isScheduled(service)
                && !hasCompleted(service)
                && !(replicas.has() && replicas.number() == 0);
    }

    /** Counts the nodes besides this one that run Skep, and not Docker Engine. */
    long otherSkepNodes(String nodeId) {
        return nodes.stream()
                .filter(node -> !node.text("ID").equals(nodeId)
                        && node.has("Description", "Engine", "Labels", SkepLabel.VERSION.key()))
                .count();
    }

    JsonView node(String id) {
        return nodes.stream()
                .filter(node -> node.text("ID").equals(id))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    private static List<String> networkIds(JsonView service) {
        return service.list("Spec", "TaskTemplate", "Networks").stream()
                .map(each -> each.text("Target"))
                .toList();
    }

    List<JsonView> networksOf(JsonView service) {
        return networks.stream()
                .filter(network -> networkIds(service).contains(network.text("Id"))
                        && !network.text("Name").matches("host|bridge"))
                .toList();
    }

    /** Returns where a service mounts a volume. The cluster may list those of one without replicas as former mounts. */
    static List<String> targets(VolumeDetails volume, JsonView service) {
        Map<String, String> sources = new HashMap<>();
        container(service)
                .list("Mounts")
                .forEach(mount -> sources.put(ReturnedMounts.target(mount), mount.text("Source")));
        String source =
                volume.name().startsWith(name(service) + ".") && volume.name().contains(".anonymous-")
                        ? ""
                        : volume.hostPath().isEmpty() ? volume.name() : volume.hostPath();
        boolean idle = service.number("Spec", "Mode", "Replicated", "Replicas") == 0;
        return volume.mounts().stream()
                .filter(mount -> mount.service().equals(name(service)))
                .filter(mount -> mount.inUse()
                        || (idle && sources.getOrDefault(mount.target(), "").equals(source)))
                .map(mount -> MountLabels.normalized(mount.target()))
                .toList();
    }

    /** Returns the stacks that mount a volume. */
    Set<String> users(VolumeDetails volume) {
        return services.stream()
                .filter(service -> !targets(volume, service).isEmpty())
                .map(ClusterContents::stack)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    List<VolumeDetails> volumesOf(String stack) {
        return volumes.stream().filter(volume -> users(volume).contains(stack)).toList();
    }

    /** Returns the nodes that have data of a stack. */
    Set<String> dataNodes(String stack) {
        return Stream.concat(
                        volumesOf(stack).stream()
                                .filter(volume -> volume.kind() == VolumeDetails.Kind.PINNED)
                                .map(VolumeDetails::ownerId),
                        uses.stream()
                                .filter(use -> use.stack().equals(stack) && !use.pinned())
                                .map(UsedData.Mount::nodeId))
                .filter(id -> !id.isEmpty())
                .collect(Collectors.toSet());
    }

    /** Returns whether a stack cannot run without a node, because of its data or a constraint. */
    boolean needs(String stack, String nodeId) {
        Set<String> ties =
                Set.of("node.id==" + nodeId, "node.hostname==" + node(nodeId).text("Description", "Hostname"));
        return dataNodes(stack).contains(nodeId)
                || servicesOf(stack).stream()
                        .flatMap(
                                service -> service.strings("Spec", "TaskTemplate", "Placement", "Constraints").stream())
                        .anyMatch(constraint -> ties.contains(constraint.replace(" ", "")));
    }
}
