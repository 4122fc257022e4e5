package io.skep.api.remote;

import io.skep.api.engine.ContainerFilters;
import io.skep.api.engine.ContainerList;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ContainerJson;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.common.json.JsonTree;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.engine.record.ContainerRecord;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists the task containers of all nodes, for {@code docker ps --filter scope=swarm}.
 *
 * <p>Nodes are queried in parallel. If one does not respond within {@link #NODE_TIMEOUT}, its containers are derived
 * from the cluster state and their status says so. Containers on Docker Engine nodes always come from the cluster
 * state. That state is already filtered to what the caller may see.
 */
public final class SwarmContainerList {
    private static final Logger LOG = LoggerFactory.getLogger(SwarmContainerList.class);
    private static final Duration NODE_TIMEOUT = Duration.ofSeconds(2);

    private final ClusterProvider clusterProvider;
    private final SwarmNode self;
    private final ContainerList local;

    public SwarmContainerList(ClusterProvider clusterProvider, SwarmNode self, EngineProvider engine) {
        this.clusterProvider = clusterProvider;
        this.self = self;
        this.local = new ContainerList(engine);
    }

    public void addTo(Router router) {
        router.add("GET", ContainerList.ROUTE, this::answer);
    }

    /**
     * The result of querying one node.
     *
     * @param containers its containers by ID, or null if there was no response
     * @param error the reason for the missing response, or empty for a node that is never queried
     */
    private record NodeResult(@Nullable Map<String, Map<String, @Nullable Object>> containers, String error) {}

    private Reply answer(Call call) throws InterruptedException, IOException {
        ContainerFilters filters = ContainerFilters.of(call);
        if (!filters.isSwarmScope()) {
            return local.list(call);
        }
        for (String key : List.of("before", "since")) {
            if (filters.values().has(key)) {
                throw new ApiException(400, "invalid filter '" + key + "': not supported with scope=swarm");
            }
        }
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.read();
        Map<String, List<Task>> tasks = new TreeMap<>();
        for (Task task : state.tasks().values()) {
            if (!task.getStatus().getContainer().getContainerId().isEmpty()) {
                tasks.computeIfAbsent(task.getNodeId(), _ -> new ArrayList<>()).add(task);
            }
        }
        boolean all = ContainerList.includesStopped(call, filters);
        Map<String, NodeResult> answers =
                queryNodes(cluster, state, tasks.keySet(), question(call, filters, all), call.version());
        List<Map<String, @Nullable Object>> shown = new ArrayList<>();
        Instant now = Instant.now();
        for (Map.Entry<String, List<Task>> node : tasks.entrySet()) {
            NodeResult answer = answers.getOrDefault(node.getKey(), new NodeResult(null, "node was removed"));
            for (Task task : node.getValue()) {
                Map<String, @Nullable Object> container = answer.containers() == null
                        ? fromClusterState(
                                TaskContainerRecord.of(state, task), filters, all, answer.error(), now, call.version())
                        : answer.containers()
                                .get(task.getStatus().getContainer().getContainerId());
                if (container != null) {
                    shown.add(container);
                }
            }
        }
        shown.sort(Comparator.comparing(SwarmContainerList::created).reversed());
        long limit = ContainerList.limit(call);
        return Reply.json(JsonOut.array(
                shown.stream().limit(limit > 0 ? limit : Long.MAX_VALUE).toList(), JsonOut::fields));
    }

    private static BigDecimal created(Map<String, @Nullable Object> container) {
        return container.get("Created") instanceof BigDecimal seconds ? seconds : BigDecimal.ZERO;
    }

    /** Returns the query for one node. */
    private static String question(Call call, ContainerFilters filters, boolean all) {
        Map<String, Set<String>> values = new LinkedHashMap<>(filters.values().values());
        values.remove("scope");
        values.putIfAbsent("is-task", Set.of("true"));
        byte[] text = JsonOut.object(out -> values.forEach((key, wanted) -> out.texts(key, wanted)));
        return "all=" + (all ? 1 : 0) + "&size=" + (call.flag("size") ? 1 : 0) + "&filters="
                + URLEncoder.encode(new String(text, StandardCharsets.UTF_8), StandardCharsets.UTF_8);
    }

    private Map<String, NodeResult> queryNodes(
            ClusterAccess cluster, ClusterState state, Set<String> nodeIds, String query, ApiVersion version)
            throws InterruptedException {
        List<Node> nodes = state.nodes().values().stream()
                .filter(node -> nodeIds.contains(node.getId()))
                .toList();
        List<Callable<NodeResult>> questions = nodes.stream()
                .map(node -> question(cluster, node, query, version))
                .toList();
        Map<String, NodeResult> answers = new LinkedHashMap<>();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try {
            List<Future<NodeResult>> asked =
                    threads.invokeAll(questions, NODE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            for (int i = 0; i < nodes.size(); i++) {
                answers.put(nodes.get(i).getId(), answer(nodes.get(i), asked.get(i)));
            }
        } finally {
            // Cancel the queries that timed out, without waiting for them.
            threads.shutdownNow();
        }
        return answers;
    }

    private static NodeResult answer(Node node, Future<NodeResult> asked) throws InterruptedException {
        String silent = "node " + ObjectLookup.nodeName(node) + " is not responding";
        if (asked.isCancelled()) {
            return new NodeResult(null, silent);
        }
        try {
            return asked.get();
        } catch (ExecutionException e) {
            LOG.debug("api: failed to list the containers of node {}", ObjectLookup.nodeName(node), e.getCause());
            return new NodeResult(null, silent);
        }
    }

    private Callable<NodeResult> question(ClusterAccess cluster, Node node, String query, ApiVersion version) {
        if (Nodes.isDown(node)) {
            return () -> new NodeResult(null, "node " + ObjectLookup.nodeName(node) + " is down");
        }
        if (!NodeCapabilities.isSkep(node)) {
            return () -> new NodeResult(null, "");
        }
        return () -> {
            Reply reply = node.getId().equals(self.status().nodeId())
                    ? local.list(RemoteContainers.internalRequest(query, version))
                    : RemoteContainers.dispatch(cluster, node, ContainerList.ROUTE, query, version);
            if (!(reply instanceof Reply.Buffered whole) || reply.status() != 200) {
                throw new IOException("unexpected status " + reply.status());
            }
            Map<String, Map<String, @Nullable Object>> containers = new LinkedHashMap<>();
            if (JsonTree.read(whole.body().toByteArray()) instanceof List<?> list) {
                for (Object each : list) {
                    if (each instanceof Map<?, ?> container) {
                        containers.put(String.valueOf(container.get("Id")), Reply.mutableCopy(container));
                    }
                }
            }
            return new NodeResult(containers, "");
        };
    }

    private static @Nullable Map<String, @Nullable Object> fromClusterState(
            ContainerRecord record,
            ContainerFilters filters,
            boolean all,
            String trouble,
            Instant now,
            ApiVersion version)
            throws IOException {
        if (!(all || ContainerList.isUp(record))
                || !filters.matches(record)
                || !filters.values()
                        .matchesExactly("ancestor", record.getConfig().getImage())) {
            return null;
        }
        byte[] text = JsonOut.object(out -> ContainerJson.summary(out, record, null, now, version));
        if (!(JsonTree.read(text) instanceof Map<?, ?> fields)) {
            throw new IOException("container summary is not a JSON object");
        }
        Map<String, @Nullable Object> container = Reply.mutableCopy(fields);
        if (!trouble.isEmpty()) {
            container.put("Status", container.get("Status") + " (" + trouble + ")");
        }
        return container;
    }
}
