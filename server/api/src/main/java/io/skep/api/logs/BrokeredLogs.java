package io.skep.api.logs;

import io.skep.common.Times;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.engine.log.LogFilter;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.LogMessage;
import io.skep.wire.LogSelector;
import io.skep.wire.LogStream;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the logs of Docker Engines through the log broker. That protocol covers only existing tasks, and neither
 * filters nor sorts, so the manager does both, and keeps the newest {@value #BYTES_MAX} bytes.
 */
final class BrokeredLogs implements StoredLines, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BrokeredLogs.class);
    private static final int BYTES_MAX = 8 << 20;
    private static final int LINE_OVERHEAD_BYTES = 128;
    private static final Duration SILENCE_MAX = Duration.ofSeconds(15);

    private final ClusterAccess cluster;
    private final LogAccess access;
    private final LogQuery query;
    private final LogFilter filter;
    private final Consumer<String> warnings;

    /** Takes a node whose lines are missing, and the reason. */
    private final BiConsumer<Node, String> missing;

    private final Map<String, BrokeredTask> tasks = new ConcurrentHashMap<>();

    // Guarded by this.
    private final PriorityQueue<Arrival> stored = new PriorityQueue<>(
            Comparator.comparing((Arrival each) -> each.line().time()).thenComparingLong(Arrival::number));
    private long storedBytes;
    private final AtomicLong arrivals = new AtomicLong();

    /** The number orders lines that have the same time. */
    private record Arrival(FoundLine line, long number) {}

    private static final class BrokeredTask {
        final LogSeries series;
        final Node node;
        final Map<LogStream, Instant> newest = new ConcurrentHashMap<>();
        Instant followSince = Instant.EPOCH;

        @Nullable
        AutoCloseable subscription;

        BrokeredTask(LogSeries series, Node node) {
            this.series = series;
            this.node = node;
        }

        FoundLine receive(LogMessage message) {
            Instant time = Times.of(message.getTimestamp());
            newest.put(message.getStream(), time);
            return new FoundLine(
                    series,
                    node,
                    message.getContext().getTaskId(),
                    time,
                    message.getStream() == LogStream.LOG_STREAM_STDERR,
                    message.getData());
        }
    }

    BrokeredLogs(
            ClusterAccess cluster,
            LogAccess access,
            LogQuery query,
            Consumer<String> warnings,
            BiConsumer<Node, String> missing) {
        this.missing = missing;
        this.cluster = cluster;
        this.access = access;
        this.query = query;
        this.filter = new LogFilter(query);
        this.warnings = warnings;
    }

    static LogSeries seriesOf(Task task) {
        return seriesOf(task.getServiceId(), task.getServiceAnnotations(), DisplayFormat.name(task));
    }

    static LogSeries seriesOf(String serviceId, Annotations service, String name) {
        return LogSeries.newBuilder()
                .setServiceId(serviceId)
                .setServiceName(service.getName())
                .putAllServiceLabels(service.getLabelsMap())
                .setName(name)
                .build();
    }

    private void findTasks() {
        ClusterState state = cluster.localState();
        Set<String> selected = new HashSet<>();
        for (Node node : state.nodes().values()) {
            if (NodeCapabilities.isSkep(node)) {
                continue;
            }
            for (Task task : state.tasksOfNode(node.getId())) {
                LogSeries series = seriesOf(task);
                if (task.getStatus().getStateValue() >= TaskState.STARTING_VALUE
                        && !task.getServiceId().isEmpty()
                        && !filter.matchedNames(series, task.getId()).isEmpty()
                        && access.allows(series, node)) {
                    selected.add(task.getId());
                    tasks.putIfAbsent(task.getId(), new BrokeredTask(series, node));
                }
            }
        }
        tasks.forEach((id, task) -> {
            if (!selected.contains(id)) {
                unsubscribe(task.subscription);
            }
        });
        tasks.keySet().retainAll(selected);
    }

    private LogSubscriptionOptions.Builder options() {
        LogSubscriptionOptions.Builder options = LogSubscriptionOptions.newBuilder()
                .addStreams(LogStream.LOG_STREAM_STDOUT)
                .addStreams(LogStream.LOG_STREAM_STDERR);
        return query.hasSince() ? options.setSince(query.getSince()) : options;
    }

    @Override
    public void count(Counter counter) throws InterruptedException {
        Instant started = cluster.now();
        findTasks();
        Map<Node, List<String>> byNode = new HashMap<>();
        tasks.forEach((id, task) ->
                byNode.computeIfAbsent(task.node, _ -> new ArrayList<>()).add(id));
        for (var node : byNode.entrySet()) {
            collect(node.getKey(), node.getValue());
        }
        for (BrokeredTask task : tasks.values()) {
            task.followSince = task.newest.values().stream()
                    .max(Comparator.naturalOrder())
                    .map(time -> time.plusNanos(1))
                    .orElse(started);
        }
        synchronized (this) {
            stored.forEach(each -> counter.add(each.line().series(), each.line().node(), 1));
        }
    }

    private void collect(Node node, List<String> taskIds) throws InterruptedException {
        if (Nodes.isDown(node)) {
            missing.accept(node, "it is down");
            return;
        }
        if (query.hasSince() || query.getTextsCount() > 0) {
            String name = access.nameOf(node);
            warnings.accept((name.isEmpty() ? "a node" : "node " + name)
                    + " runs Docker Engine, which keeps no logs of removed tasks");
        }
        LogSubscriptionOptions.Builder options = options();
        if (query.hasTail() && query.getTextsCount() == 0 && !query.hasUntil()) {
            options.setTail(-query.getTail() - 1);
        }
        BlockingQueue<String> end = new ArrayBlockingQueue<>(1);
        AutoCloseable subscription = cluster.subscribeLogs(
                LogSelector.newBuilder().addAllTaskIds(taskIds).build(),
                options.build(),
                batch -> batch.getMessagesList().forEach(this::store),
                end::offer);
        try {
            String failure;
            long before;
            do {
                before = arrivals.get();
                failure = end.poll(SILENCE_MAX.toMillis(), TimeUnit.MILLISECONDS);
            } while (failure == null && arrivals.get() > before);
            if (failure == null || !failure.isEmpty()) {
                missing.accept(node, "it did not answer");
            }
        } finally {
            unsubscribe(subscription);
        }
    }

    private synchronized void store(LogMessage message) {
        long number = arrivals.incrementAndGet();
        BrokeredTask task = tasks.get(message.getContext().getTaskId());
        FoundLine line = task == null ? null : task.receive(message);
        if (line == null || !filter.matches(line.time(), line.text())) {
            return;
        }
        stored.add(new Arrival(line, number));
        storedBytes += line.text().size() + LINE_OVERHEAD_BYTES;
        while (storedBytes > BYTES_MAX) {
            storedBytes -= stored.remove().line().text().size() + LINE_OVERHEAD_BYTES;
            warnings.accept("only the newest " + (BYTES_MAX >> 20)
                    + " MiB from Docker Engines are shown; narrow the search by time or text");
        }
    }

    @Override
    public synchronized @Nullable FoundLine next() {
        Arrival oldest = stored.poll();
        return oldest == null ? null : oldest.line();
    }

    /** Follows the selected tasks that are not followed yet. */
    void follow(Consumer<FoundLine> lines) {
        findTasks();
        tasks.forEach((id, task) -> {
            if (task.subscription == null) {
                task.subscription = cluster.subscribeLogs(
                        LogSelector.newBuilder().addTaskIds(id).build(),
                        options()
                                .setFollow(true)
                                .setSince(Times.of(task.followSince))
                                .build(),
                        batch -> batch.getMessagesList().forEach(message -> forward(task, message, lines)),
                        _ -> {});
            }
        });
    }

    private void forward(BrokeredTask task, LogMessage message, Consumer<FoundLine> lines) {
        // A node that reconnects starts its subscriptions from the beginning.
        if (!Times.of(message.getTimestamp()).isBefore(task.newest.getOrDefault(message.getStream(), Instant.MIN))) {
            FoundLine line = task.receive(message);
            if (filter.matches(line.time(), line.text())) {
                lines.accept(line);
            }
        }
    }

    private static void unsubscribe(@Nullable AutoCloseable subscription) {
        try {
            if (subscription != null) {
                subscription.close();
            }
        } catch (Exception e) {
            LOG.warn("api: failed to close log subscription", e);
        }
    }

    @Override
    public void close() {
        tasks.values().forEach(task -> unsubscribe(task.subscription));
    }
}
