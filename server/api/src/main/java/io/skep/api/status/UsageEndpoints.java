package io.skep.api.status;

import com.google.protobuf.ByteString;
import io.skep.api.http.Router;
import io.skep.apitypes.usage.UsageCalls;
import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.project.Project;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeUsage;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskUsage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code /skep/usage}: the live CPU, memory and disk usage of the nodes, services and tasks that the caller may see. It
 * asks the nodes in parallel, and reports those that do not respond within {@link #TIMEOUT} as such.
 */
public final class UsageEndpoints {
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** Well below a manager's limit of node calls, which {@code docker exec} needs too. */
    private static final int CONCURRENT_CALLS_MAX = 200;

    private final ClusterProvider clusterProvider;

    /** @param error why the node's usage is unknown; empty if it is known */
    private record NodeResult(Node node, NodeUsage usage, String error) {
        static NodeResult failed(Node node, String error) {
            return new NodeResult(node, NodeUsage.getDefaultInstance(), error);
        }
    }

    /** @param clusterProvider provides the caller's view of the cluster */
    public UsageEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(UsageRoutes.CURRENT, call -> usage(call.query()));
    }

    private UsageReport usage(UsageReport.Query query) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState visible = cluster.lastKnownState();
        List<NodeResult> nodes = ask(cluster, visible);
        List<UsageReport.Task> tasks = new ArrayList<>();
        Map<String, List<TaskUsage>> byService = new HashMap<>();
        for (NodeResult node : nodes) {
            for (TaskUsage usage : node.usage().getTasksList()) {
                Task task = visible.tasks().get(usage.getTaskId());
                if (task != null && task.getNodeId().equals(node.node().getId())) {
                    tasks.add(new UsageReport.Task(
                            task.getId(),
                            task.getServiceId(),
                            task.getNodeId(),
                            rounded(usage.getCpu()),
                            usage.getMemoryBytes()));
                    byService
                            .computeIfAbsent(task.getServiceId(), _ -> new ArrayList<>())
                            .add(usage);
                }
            }
        }
        List<UsageReport.Service> services = visible.services().values().stream()
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .map(service -> describeService(visible, service, byService.getOrDefault(service.getId(), List.of())))
                .toList();
        return new UsageReport(
                nodes.stream().map(UsageEndpoints::describeNode).toList(),
                services,
                query.tasks() ? tasks : null,
                nodes.stream().flatMap(UsageEndpoints::describeProjects).toList());
    }

    private static Stream<UsageReport.ProjectUsage> describeProjects(NodeResult result) {
        Map<String, TaskUsage> byId = new HashMap<>();
        result.usage().getContainersList().forEach(usage -> byId.put(usage.getTaskId(), usage));
        return Project.of(result.node()).stream()
                .map(project -> {
                    List<TaskUsage> own = project.containers().stream()
                            .flatMap(container -> Stream.ofNullable(byId.get(container.getId())))
                            .toList();
                    return new UsageReport.ProjectUsage(
                            project.qualifiedName(),
                            own.size(),
                            rounded(own.stream().mapToDouble(TaskUsage::getCpu).sum()),
                            own.stream().mapToLong(TaskUsage::getMemoryBytes).sum());
                })
                .filter(usage -> usage.containers() > 0);
    }

    private static List<NodeResult> ask(ClusterAccess cluster, ClusterState visible) throws InterruptedException {
        List<NodeResult> results = new ArrayList<>();
        List<Node> asked = new ArrayList<>();
        for (Node node : visible.nodes().values()) {
            String obstacle = obstacle(node);
            if (obstacle == null) {
                asked.add(node);
            } else {
                results.add(NodeResult.failed(node, obstacle));
            }
        }
        ExecutorService threads = Executors.newFixedThreadPool(
                CONCURRENT_CALLS_MAX, Thread.ofVirtual().factory());
        try {
            List<Future<NodeResult>> responses = threads.invokeAll(
                    asked.stream()
                            .<Callable<NodeResult>>map(node -> () -> ask(cluster, node))
                            .toList(),
                    TIMEOUT.toMillis(),
                    TimeUnit.MILLISECONDS);
            // Managers close their sessions when the quorum is lost.
            String silence = QuorumStatus.of(cluster.members()).isAvailable()
                    ? "is not responding"
                    : "cannot be asked without a quorum";
            for (int i = 0; i < asked.size(); i++) {
                results.add(
                        responses.get(i).state() == Future.State.SUCCESS
                                ? responses.get(i).resultNow()
                                : NodeResult.failed(asked.get(i), silence));
            }
        } finally {
            threads.shutdownNow();
        }
        results.sort(Comparator.comparing(result -> DisplayFormat.name(result.node())));
        return results;
    }

    private static NodeResult ask(ClusterAccess cluster, Node node) throws IOException, InterruptedException {
        ByteString response =
                NodeRequests.send(cluster, node, "GET", UsageCalls.CURRENT.at().uri(), ByteString.EMPTY);
        return new NodeResult(node, NodeUsage.parseFrom(response), "");
    }

    private static @Nullable String obstacle(Node node) {
        if (Nodes.isDown(node)) {
            return "is down";
        }
        return NodeCapabilities.isSkep(node) ? null : "runs Docker Engine, which reports no usage";
    }

    private static UsageReport.Node describeNode(NodeResult result) {
        return new UsageReport.Node(
                result.node().getId(),
                DisplayFormat.name(result.node()),
                result.error(),
                result.error().isEmpty() ? describeHost(result.usage()) : null);
    }

    private static UsageReport.Host describeHost(NodeUsage usage) {
        return new UsageReport.Host(
                usage.getCpus(),
                rounded(usage.getCpu()),
                usage.getMemoryBytes(),
                usage.getMemoryUsedBytes(),
                usage.getDiskBytes(),
                usage.getDiskUsedBytes(),
                usage.hasTemperatureCelsius() ? rounded(usage.getTemperatureCelsius()) : null);
    }

    private static UsageReport.Service describeService(ClusterState visible, Service service, List<TaskUsage> tasks) {
        long running = visible.tasksOfService(service.getId()).stream()
                .filter(task -> task.getStatus().getState() == TaskState.RUNNING
                        && !TaskStates.isStopped(visible, task)
                        && !TaskStates.isStoppedByUser(task))
                .count();
        return new UsageReport.Service(
                service.getId(),
                DisplayFormat.serviceName(service),
                tasks.size(),
                running,
                rounded(tasks.stream().mapToDouble(TaskUsage::getCpu).sum()),
                tasks.stream().mapToLong(TaskUsage::getMemoryBytes).sum());
    }

    /** The result is finite, whatever a node has sent. */
    private static double rounded(double value) {
        return Math.round(value * 1000) / 1000.0;
    }
}
