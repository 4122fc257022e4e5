package io.skep.api;

import io.skep.common.JsonTree;
import io.skep.control.SkepNodes;
import io.skep.engine.record.ContainerRecord;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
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
 * <p>Nodes are queried in parallel. If one does not respond within {@link #PATIENCE}, its containers are derived from
 * the cluster state and their status says so. Containers on Docker Engine nodes always come from the cluster state.
 * That state is already filtered to what the caller may see.
 */
final class SwarmContainerList {
    private static final Logger LOG = LoggerFactory.getLogger(SwarmContainerList.class);
    private static final Duration PATIENCE = Duration.ofSeconds(2);

    private final Gate gate;
    private final SwarmNode self;
    private final ContainerList local;

    SwarmContainerList(Gate gate, SwarmNode self, EngineGate engine) {
        this.gate = gate;
        this.self = self;
        this.local = new ContainerList(engine);
    }

    void addTo(Router router) {
        router.add("GET", ContainerList.ROUTE, this::answer);
    }

    /**
     * The result of querying one node.
     *
     * @param containers its containers by ID, or null if there was no response
     * @param trouble the reason for the missing response, or empty for a node that is never queried
     */
    private record Answer(@Nullable Map<String, Map<String, @Nullable Object>> containers, String trouble) {}

    private Reply answer(Call call) throws InterruptedException, IOException {
        ContainerFilters filters = ContainerFilters.of(call);
        if (!filters.wantCluster()) {
            return local.answer(call);
        }
        for (String key : List.of("before", "since")) {
            if (filters.values().has(key)) {
                throw new ApiException(400, "invalid filter '" + key + "': not supported with scope=swarm");
            }
        }
        ClusterAccess cluster = gate.cluster();
        ClusterState state = cluster.read();
        Map<String, List<Task>> tasks = new TreeMap<>();
        for (Task task : state.tasks().values()) {
            if (!task.getStatus().getContainer().getContainerId().isEmpty()) {
                tasks.computeIfAbsent(task.getNodeId(), _ -> new ArrayList<>()).add(task);
            }
        }
        boolean all = ContainerList.showsStopped(call, filters);
        Map<String, Answer> answers = ask(cluster, state, tasks.keySet(), question(call, filters, all), call.version());
        List<Map<String, @Nullable Object>> shown = new ArrayList<>();
        Instant now = Instant.now();
        for (Map.Entry<String, List<Task>> node : tasks.entrySet()) {
            Answer answer = answers.getOrDefault(node.getKey(), new Answer(null, "node was removed"));
            for (Task task : node.getValue()) {
                Map<String, @Nullable Object> container = answer.containers() == null
                        ? known(KnownContainer.of(state, task), filters, all, answer.trouble(), now, call.version())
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

    private Map<String, Answer> ask(
            ClusterAccess cluster, ClusterState state, Set<String> nodeIds, String query, ApiVersion version)
            throws InterruptedException {
        List<Node> nodes = state.nodes().values().stream()
                .filter(node -> nodeIds.contains(node.getId()))
                .toList();
        List<Callable<Answer>> questions = nodes.stream()
                .map(node -> question(cluster, node, query, version))
                .toList();
        Map<String, Answer> answers = new LinkedHashMap<>();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try {
            List<Future<Answer>> asked = threads.invokeAll(questions, PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
            for (int i = 0; i < nodes.size(); i++) {
                answers.put(nodes.get(i).getId(), answer(nodes.get(i), asked.get(i)));
            }
        } finally {
            // Nobody waits for those that are late.
            threads.shutdownNow();
        }
        return answers;
    }

    private static Answer answer(Node node, Future<Answer> asked) throws InterruptedException {
        String silent = "node " + Lookup.nodeName(node) + " is not responding";
        if (asked.isCancelled()) {
            return new Answer(null, silent);
        }
        try {
            return asked.get();
        } catch (ExecutionException e) {
            LOG.debug("api: failed to list the containers of node {}", Lookup.nodeName(node), e.getCause());
            return new Answer(null, silent);
        }
    }

    private Callable<Answer> question(ClusterAccess cluster, Node node, String query, ApiVersion version) {
        if (node.getStatus().getState() == NodeStatus.State.DOWN) {
            return () -> new Answer(null, "node " + Lookup.nodeName(node) + " is down");
        }
        if (!SkepNodes.isSkep(node)) {
            return () -> new Answer(null, "");
        }
        return () -> {
            Reply reply = node.getId().equals(self.status().nodeId())
                    ? local.answer(RemoteContainers.question(query, version))
                    : RemoteContainers.ask(cluster, node, ContainerList.ROUTE, query, version);
            if (!(reply instanceof Reply.Whole whole) || reply.status() != 200) {
                throw new IOException("unexpected status " + reply.status());
            }
            Map<String, Map<String, @Nullable Object>> containers = new LinkedHashMap<>();
            if (JsonTree.read(whole.body().toByteArray()) instanceof List<?> list) {
                for (Object each : list) {
                    if (each instanceof Map<?, ?> container) {
                        containers.put(String.valueOf(container.get("Id")), Reply.fields(container));
                    }
                }
            }
            return new Answer(containers, "");
        };
    }

    private static @Nullable Map<String, @Nullable Object> known(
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
        Map<String, @Nullable Object> container = Reply.fields(fields);
        if (!trouble.isEmpty()) {
            container.put("Status", container.get("Status") + " (" + trouble + ")");
        }
        return container;
    }
}
