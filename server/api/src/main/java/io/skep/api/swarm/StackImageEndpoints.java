package io.skep.api.swarm;

import io.skep.api.engine.LocalImageEndpoints;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.ImageCalls;
import io.skep.apitypes.stack.KeptImages;
import io.skep.apitypes.stack.NodeImage;
import io.skep.apitypes.stack.PrunedImages;
import io.skep.apitypes.stack.ReplicaImage;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.Times;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.ImagePolicy;
import io.skep.control.deployment.update.ImageChoice;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Looks up and lists the images of stacks, and prunes those of the nodes. */
public final class StackImageEndpoints {
    private static final int SERVICES_MAX = 5000;
    private static final int NODES_MAX = 64;
    private static final Duration FIND_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration PRUNE_TIMEOUT = Duration.ofMinutes(30);

    private final ClusterProvider clusterProvider;
    private final LocalImageEndpoints local;
    private final Supplier<CallerPermissions> permissions;

    /** @param clusterProvider provides the unfiltered cluster, because the images may be on hidden nodes */
    public StackImageEndpoints(
            ClusterProvider clusterProvider, EngineProvider engineProvider, Supplier<CallerPermissions> permissions) {
        this.clusterProvider = clusterProvider;
        this.local = new LocalImageEndpoints(engineProvider);
        this.permissions = permissions;
    }

    public void addTo(Router router) {
        router.add(
                StackRoutes.KEPT_IMAGES,
                call -> lookUp(call.path("name"), call.body().services()));
        router.add(StackRoutes.IMAGES, call -> list(call.path("name")));
        router.add(StackRoutes.PRUNE_IMAGES, call -> {
            var _ = LocalImageEndpoints.pruneFilter(call.raw());
            return prune(call.strictQuery());
        });
    }

    /** Only the managers' tags count, because whoever sets a tag decides which code runs. */
    private KeptImages lookUp(String stack, List<KeptImages.Wanted> wanted) throws InterruptedException {
        if (wanted.size() > SERVICES_MAX) {
            throw new ApiException(
                    400, "the stack exceeds the limit of " + SERVICES_MAX + " services; split it into several");
        }
        ClusterState state = clusterProvider.cluster().read();
        CallerPermissions rights = permissions.get();
        ImagePolicy policy = new ImagePolicy(state, rights);
        Instant now = Instant.now();
        List<NodeImage> tags = find(
                        readyNodes(state).filter(node -> node.getRole() == NodeRole.MANAGER),
                        wanted.stream()
                                .map(KeptImages.Wanted::image)
                                .filter(image -> rights.isAdministrator() || policy.denial(image) == null))
                .values()
                .stream()
                .flatMap(List::stream)
                .toList();
        ImageChoice choice = new ImageChoice(state, stack, tags, now);
        return new KeptImages(wanted.stream()
                .map(each -> mayRead(rights, stack, state.services().byName(each.service()))
                        ? choice.of(each.service(), each.image())
                        : KeptImages.Image.NONE)
                .toList());
    }

    private static boolean mayRead(CallerPermissions rights, String stack, @Nullable Service service) {
        return rights.isAdministrator()
                || rights.roleForStack(stack) != Role.NONE
                || (service != null
                        && StackUpdates.stackOf(service).equals(stack)
                        && rights.roleFor(service.getSpec().getAnnotations()) != Role.NONE);
    }

    private List<ReplicaImage> list(String stack) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        CallerPermissions rights = permissions.get();
        List<Task> tasks = StackUpdates.services(state, stack).stream()
                .filter(service -> !service.getDown() && mayRead(rights, stack, service))
                .flatMap(service -> replicas(state, service).stream())
                .toList();
        Set<String> nodeIds = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        Map<String, List<NodeImage>> found = find(
                readyNodes(state).filter(node -> nodeIds.contains(node.getId()) || nodeIds.contains("")),
                tasks.stream().map(StackImageEndpoints::image));
        return tasks.stream()
                .map(task -> new ReplicaImage(
                        task.getServiceAnnotations().getName(),
                        task.getSlot(),
                        image(task),
                        found.entrySet().stream()
                                .filter(node -> task.getNodeId().isEmpty()
                                        || node.getKey().equals(task.getNodeId()))
                                .flatMap(node -> node.getValue().stream())
                                .filter(image -> image.name().equals(image(task)))
                                .findFirst()
                                .orElse(null)))
                .toList();
    }

    /** Returns the newest task of each replica, or the one that a stopped service would get. */
    private static Collection<Task> replicas(ClusterState state, Service service) {
        if (service.getStopped()) {
            ServiceSpec spec = service.getSpec();
            return LongStream.rangeClosed(
                            1,
                            spec.hasReplicated() ? Math.min(spec.getReplicated().getReplicas(), SERVICES_MAX) : 1)
                    .mapToObj(slot -> Task.newBuilder()
                            .setServiceAnnotations(spec.getAnnotations())
                            .setSpec(spec.getTask())
                            .setSlot(slot)
                            .build())
                    .toList();
        }
        Map<String, Task> newest = new TreeMap<>();
        state.tasksOfService(service.getId()).stream()
                .filter(task -> !task.hasOneOff() && task.getDesiredState() != TaskState.REMOVE)
                .sorted(Comparator.comparing((Task task) -> TaskStates.isDesired(task))
                        .thenComparing(task -> Times.of(task.getMeta().getCreatedAt())))
                .forEach(task -> newest.put(
                        TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot()), task));
        return newest.values();
    }

    private static String image(Task task) {
        return task.getSpec().getContainer().getImage();
    }

    /** Returns the images by node ID. A node that does not respond has none. */
    private Map<String, List<NodeImage>> find(Stream<Node> nodes, Stream<String> images) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        String self = clusterProvider.nodeId();
        ImageCalls.Names names = new ImageCalls.Names(images.distinct().toList());
        Map<String, List<NodeImage>> found = new TreeMap<>(Map.of(self, local.find(names.names())));
        List<Callable<Map<String, List<NodeImage>>>> calls = new ArrayList<>();
        nodes.filter(node -> !node.getId().equals(self))
                .limit(NODES_MAX)
                .forEach(node -> calls.add(() -> Map.of(
                        node.getId(),
                        NodeRequests.call(cluster, node, ImageCalls.FIND.at().withBody(names)))));
        ParallelCalls.successes(calls, FIND_TIMEOUT).forEach(found::putAll);
        return found;
    }

    private List<PrunedImages> prune(PrunedImages.Query query) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        List<Node> nodes = query.node().isEmpty()
                ? readyNodes(state).toList()
                : List.of(ObjectLookup.find(state, Kind.NODE, query.node()));
        return ParallelCalls.each(nodes, node -> prune(cluster, node, query), PRUNE_TIMEOUT).stream()
                .map(outcome -> outcome.value()
                        .orElse(failure(outcome.target(), outcome.rejection().orElse("it did not respond"))))
                .toList();
    }

    private static PrunedImages prune(ClusterAccess cluster, Node node, PrunedImages.Query query)
            throws InterruptedException {
        if (!NodeCapabilities.isSkep(node)) {
            return failure(node, "it runs Docker Engine; use the docker CLI there");
        }
        try {
            PrunedImages pruned =
                    NodeRequests.call(cluster, node, ImageCalls.PRUNE.at().withQuery(query));
            return new PrunedImages(
                    DisplayFormat.name(node), pruned.untagged(), pruned.deleted(), pruned.reclaimedBytes(), "");
        } catch (IOException e) {
            return failure(node, String.valueOf(e.getMessage()));
        }
    }

    private static PrunedImages failure(Node node, String error) {
        return new PrunedImages(DisplayFormat.name(node), List.of(), List.of(), 0, error);
    }

    private static Stream<Node> readyNodes(ClusterState state) {
        return state.nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node)
                        && Nodes.isReady(node)
                        && Nodes.withoutExecutor(node).isEmpty())
                .sorted(Comparator.comparing((Node node) -> DisplayFormat.name(node)));
    }
}
