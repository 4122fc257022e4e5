package io.skep.api.logs;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.log.LogSearchEntry;
import io.skep.common.Times;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.network.proxy.RouteTable;
import io.skep.engine.log.LogFilter;
import io.skep.engine.record.LogFrame;
import io.skep.engine.record.LogQuery;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client's search in the logs of all nodes. Every node is asked, because no manager knows where removed tasks ran.
 *
 * <p>Stored lines are merged by time, with one line per node in memory. New lines are forwarded as they arrive.
 */
final class ClusterLogSearch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterLogSearch.class);
    private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(10);

    /** How often a search that follows looks for new and reconnected nodes, and for new tasks on Docker Engines. */
    private static final Duration DISCOVERY_PERIOD = Duration.ofSeconds(1);

    private final ClusterAccess cluster;
    private final LogAccess access;
    private final LogQuery query;
    private final BrokeredLogs brokered;
    private volatile boolean lacksNode;
    private final Map<String, NodeLogStream> streams = new ConcurrentHashMap<>();
    private final Map<String, Thread> followers = new HashMap<>();
    private final Set<String> warnings = new ConcurrentSkipListSet<>();
    private final Instant started;

    private record Head(FoundLine line, StoredLines source) {}

    ClusterLogSearch(ClusterAccess cluster, LogAccess access, LogQuery query) {
        this.cluster = cluster;
        this.access = access;
        this.query = query;
        this.started = cluster.now();
        this.brokered = new BrokeredLogs(cluster, access, query, warnings::add, this::warn);
    }

    private void open() throws InterruptedException {
        List<NodeLogStream> opening = nodes().stream()
                .map(node -> new NodeLogStream(node, reason -> warn(node, reason)))
                .toList();
        opening.forEach(stream -> streams.put(stream.node().getId(), stream));
        ParallelCalls.each(
                        opening,
                        stream -> {
                            stream.open(cluster, query);
                            return true;
                        },
                        OPEN_TIMEOUT)
                .stream()
                .filter(outcome -> outcome.value().isEmpty())
                .forEach(outcome -> outcome.target().fail("it did not answer"));
    }

    private List<Node> nodes() {
        return cluster.lastKnownState().nodes().values().stream()
                .filter(NodeCapabilities::isSkep)
                .filter(node -> query.getNodeId().isEmpty() || query.getNodeId().equals(node.getId()))
                .toList();
    }

    private void warn(Node node, String reason) {
        lacksNode = true;
        warnings.add(access.incomplete(node, reason));
    }

    private void forEachSeries(BiConsumer<LogFrame.Series, Node> action) {
        for (NodeLogStream stream : streams.values()) {
            if (!stream.isClosed()) {
                stream.series().stream()
                        .filter(each -> access.allows(each.getSeries(), stream.node()))
                        .forEach(each -> action.accept(each, stream.node()));
            }
        }
    }

    /**
     * Fails with 404 if a name matches nothing that the caller may see. Only names that the state lacks need the nodes.
     */
    void requireKnownNames() throws InterruptedException {
        Set<String> unknown = new LinkedHashSet<>(query.getNamesList());
        unknown.remove(LogFilter.REQUEST_LOG);
        LogFilter filter = new LogFilter(query);
        ClusterState state = access.visibleState();
        state.services().values().forEach(service -> unknown.removeAll(matchedNames(filter, service)));
        if (!unknown.isEmpty()) {
            state.tasks()
                    .values()
                    .forEach(task -> unknown.removeAll(filter.matchedNames(BrokeredLogs.seriesOf(task), task.getId())));
        }
        if (!unknown.isEmpty()) {
            open();
            forEachSeries((series, _) -> unknown.removeAll(series.getMatchedNamesList()));
        }
        if (!unknown.isEmpty()) {
            throw new ApiException(
                    404,
                    "no such "
                            + (unknown.iterator().next().matches("(project|container):.*")
                                    ? "project or service"
                                    : "stack, service or task")
                            + ", and no kept logs: "
                            + unknown.iterator().next().replaceFirst("^(stack|service|project|container):", "")
                            + warnings.stream().map(warning -> "; " + warning).collect(Collectors.joining()));
        }
    }

    private static List<String> matchedNames(LogFilter filter, Service service) {
        return filter.matchedNames(
                BrokeredLogs.seriesOf(service.getId(), service.getSpec().getAnnotations(), ""), "");
    }

    private void warnOfDisabledLogs() {
        if (query.getNamesList().contains(LogFilter.REQUEST_LOG)
                && !RouteTable.settings(cluster.localState()).getRequestLog()) {
            warnings.add("the request log is off; turn it on with: skep proxy up --request-log");
        }
        for (Service service : access.visibleState().services().values()) {
            if (service.getSpec().getTask().getLogDriver().getName().equals("none")
                    && !matchedNames(new LogFilter(query), service).isEmpty()) {
                warnings.add("service " + DisplayFormat.serviceName(service) + " has no logs: its log driver is none");
            }
        }
    }

    void writeTo(LogResponse out) throws IOException, InterruptedException {
        open();
        warnOfDisabledLogs();
        List<StoredLines> sources = new ArrayList<>(streams.values());
        sources.add(brokered);
        Map<String, Long> remaining = new TreeMap<>();
        forEachSeries((series, node) -> remaining.put(out.sourceName(series.getSeries(), node), 0L));
        for (StoredLines source : sources) {
            source.count((series, node, lines) -> {
                if (access.allows(series, node)) {
                    remaining.merge(out.sourceName(series, node), lines, Long::sum);
                }
            });
        }
        out.sources(remaining.keySet());
        merge(sources, remaining, out);
        writeWarnings(out);
        out.write(lacksNode ? LogSearchEntry.INCOMPLETE : LogSearchEntry.CAUGHT_UP);
        while (query.getFollow() && !(query.hasUntil() && cluster.now().isAfter(Times.of(query.getUntil())))) {
            for (Node node : nodes()) {
                followers.computeIfAbsent(
                        node.getId(),
                        id -> Thread.ofVirtual().name("log-follower").start(() -> follow(id, out)));
            }
            brokered.follow(line -> forward(line, true, out));
            writeWarnings(out);
            Thread.sleep(DISCOVERY_PERIOD);
        }
    }

    /**
     * A slot may have run on several nodes, each of which sends a whole tail; their counts tell which lines to skip.
     */
    private void merge(List<StoredLines> sources, Map<String, Long> remaining, LogResponse out)
            throws IOException, InterruptedException {
        PriorityQueue<Head> heads =
                new PriorityQueue<>(Comparator.comparing(head -> head.line().time()));
        for (StoredLines source : sources) {
            advance(source, heads);
        }
        for (Head head = heads.poll(); head != null; head = heads.poll()) {
            FoundLine line = head.line();
            if (access.allows(line.series(), line.node())
                    && (!query.hasTail()
                            || remaining.merge(out.sourceName(line.series(), line.node()), -1L, Long::sum)
                                    < query.getTail())) {
                out.line(line);
            }
            advance(head.source(), heads);
        }
    }

    private static void advance(StoredLines source, PriorityQueue<Head> heads) throws InterruptedException {
        FoundLine line = source.next();
        if (line != null) {
            heads.add(new Head(line, source));
        }
    }

    private void writeWarnings(LogResponse out) throws IOException {
        for (String warning : List.copyOf(warnings)) {
            warnings.remove(warning);
            out.warning(warning);
        }
        out.flush();
    }

    /** Forwards a node's new lines, and resumes after the last one whenever the connection was lost. */
    private void follow(String nodeId, LogResponse out) {
        NodeLogStream stream = streams.get(nodeId);
        Instant position = started;
        try {
            while (stream == null || stream.hasEngine()) {
                if (stream != null) {
                    drain(stream, out);
                    position = Objects.requireNonNullElse(stream.position(), position);
                    Thread.sleep(DISCOVERY_PERIOD);
                }
                Node node = cluster.localState().nodes().get(nodeId);
                if (node == null) {
                    return;
                }
                // The client has been warned of this outage.
                AtomicBoolean connected = new AtomicBoolean();
                stream = new NodeLogStream(node, reason -> {
                    if (connected.get()) {
                        warn(node, reason);
                    }
                });
                Instant since = Collections.max(List.of(position, Times.of(query.getSince())));
                stream.open(
                        cluster,
                        query.toBuilder().clearTail().setSince(Times.of(since)).build());
                connected.set(true);
            }
        } catch (InterruptedException _) {
            // The search has ended.
        } finally {
            if (stream != null) {
                stream.close();
            }
        }
    }

    private void drain(NodeLogStream stream, LogResponse out) throws InterruptedException {
        while (!stream.isClosed()) {
            FoundLine line = stream.next();
            if (line != null) {
                forward(line, !stream.hasBuffered(), out);
            }
        }
    }

    private void forward(FoundLine line, boolean flush, LogResponse out) {
        try {
            if (access.allows(line.series(), line.node())) {
                out.line(line);
            }
            if (flush) {
                out.flush();
            }
        } catch (IOException e) {
            LOG.debug("api: log client disconnected: {}", e.getMessage());
        }
    }

    @Override
    public void close() {
        followers.values().forEach(Thread::interrupt);
        streams.values().forEach(NodeLogStream::close);
        brokered.close();
    }
}
