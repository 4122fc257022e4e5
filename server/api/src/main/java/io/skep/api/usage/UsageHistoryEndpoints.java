package io.skep.api.usage;

import com.google.protobuf.ByteString;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.usage.NodeUsageQuery;
import io.skep.apitypes.usage.UsageCalls;
import io.skep.apitypes.usage.UsageHistoryReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.ParallelCalls;
import io.skep.operations.usage.UsageFile;
import io.skep.operations.usage.UsageGrid;
import io.skep.operations.usage.UsageHistory;
import io.skep.operations.usage.UsageSampler;
import io.skep.operations.usage.UsageTotals;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.UsageBlock;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSeries;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * {@code /skep/usage/history}: asks the nodes for their usage history, and adds up the series that the caller may see.
 */
public final class UsageHistoryEndpoints {

    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final int STEPS_MAX = 360;
    private static final List<Integer> STEP_SECONDS =
            List.of(UsageHistory.STEP_SECONDS, 300, UsageHistory.COMPACT_STEP_SECONDS, 7200);
    private static final Pattern RANGE = Pattern.compile("([1-9][0-9]{0,2})([hd])");

    private final ClusterProvider clusterProvider;
    private final Supplier<CallerPermissions> permissions;

    /** @param clusterProvider provides the whole cluster, because a service may have run on any node */
    public UsageHistoryEndpoints(ClusterProvider clusterProvider, Supplier<CallerPermissions> permissions) {
        this.clusterProvider = clusterProvider;
        this.permissions = permissions;
    }

    public void addTo(Router router) {
        router.add(UsageRoutes.HISTORY, call -> history(call.query()));
    }

    /** Adds a node's side, which only node calls reach. */
    public static void addToNode(Router router, UsageHistory history) {
        router.add(
                UsageCalls.AVAILABILITY,
                Router.InputMode.WHOLE,
                _ -> new Reply.Buffered(
                        200,
                        "application/x-protobuf",
                        history.availability().log().toByteString(),
                        Map.of()));
        router.add(UsageCalls.HISTORY, Router.InputMode.WHOLE, call -> {
            NodeUsageQuery query = call.query();
            UsageGrid grid = new UsageGrid(
                    Long.parseLong(query.start()), Integer.parseInt(query.step()), Integer.parseInt(query.steps()));
            String kind = query.kind();
            String name = query.name();
            history.readInto(
                    grid,
                    subject -> subject.getKind().equals(kind)
                            && (query.stack().isEmpty() || subject.getStack().equals(query.stack()))
                            && (name.isEmpty() || subject.getName().equals(name)));
            return new Reply.Buffered(
                    200, "application/x-protobuf", grid.toBlock().toByteString(), Map.of());
        });
    }

    private UsageHistoryReport history(UsageHistoryReport.Query query) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        ClusterState state = cluster.lastKnownState();
        CallerPermissions rights = permissions.get();
        ClusterState visible = AuthorizedView.of(state, rights);
        String kind = query.kind().isEmpty() ? UsageSampler.NODE : query.kind();
        boolean ofNodes = kind.equals(UsageSampler.NODE);
        int slash = kind.equals(UsageSampler.PROJECT) ? query.name().lastIndexOf('/') : -1;
        String name = query.name().substring(slash + 1);
        String nodeName = ofNodes ? name : query.name().substring(0, Math.max(0, slash));
        List<Node> nodes = !nodeName.isEmpty()
                ? List.of(ObjectLookup.find(visible, Kind.NODE, nodeName))
                : List.copyOf((ofNodes ? visible : state).nodes().values());

        int range = rangeSeconds(query.range());
        int step = query.daily()
                ? UsageFile.DAY_SECONDS
                : STEP_SECONDS.stream()
                        .filter(each -> range <= each * STEPS_MAX)
                        .findFirst()
                        .orElseThrow();
        int steps = Math.ceilDiv(range, step) + 1;
        long start = (cluster.now().getEpochSecond() / step - steps + 1) * step;
        String uri = UsageCalls.HISTORY
                .at()
                .withQuery(new NodeUsageQuery(
                        kind,
                        ofNodes ? "" : name,
                        query.stack(),
                        Long.toString(start),
                        Integer.toString(step),
                        Integer.toString(steps)))
                .uri();

        UsageTotals totals = new UsageTotals(new UsageGrid(start, step, steps), rights, visible);

        List<String> warnings = new ArrayList<>();
        for (var outcome : ParallelCalls.each(nodes, node -> ask(cluster, node, uri, totals), TIMEOUT)) {
            String problem = outcome.value().orElse("is not responding, so its usage is missing");
            if (!problem.isEmpty()) {
                Node node = visible.nodes().get(outcome.target().getId());
                warnings.add((node == null ? "a node" : "node " + DisplayFormat.name(node)) + " " + problem);
            }
        }
        return report(totals.toBlock(), warnings);
    }

    private static int rangeSeconds(String text) {
        Matcher range = RANGE.matcher(text.isEmpty() ? "1d" : text);
        int seconds = range.matches()
                ? Integer.parseInt(range.group(1)) * (range.group(2).equals("h") ? 3600 : UsageFile.DAY_SECONDS)
                : 0;
        if (seconds == 0 || seconds > UsageHistory.DAYS * UsageFile.DAY_SECONDS) {
            throw new ApiException(400, "invalid range \"" + text + "\": expected hours or days from 1h to 30d");
        }
        return seconds;
    }

    /** Returns why a node's usage is missing, or the empty string. */
    private static String ask(ClusterAccess cluster, Node node, String uri, UsageTotals totals)
            throws IOException, InterruptedException {
        if (!NodeCapabilities.isSkep(node)) {
            return "runs Docker Engine, which keeps no usage history";
        } else if (Nodes.isDown(node)) {
            return "is down, so its usage is missing";
        }
        totals.add(node, UsageBlock.parseFrom(NodeRequests.send(cluster, node, "GET", uri, ByteString.EMPTY)));
        return "";
    }

    private static UsageHistoryReport report(UsageBlock block, List<String> problems) {
        Set<String> warnings = new TreeSet<>(problems);
        if (block.getTruncated()) {
            warnings.add("only " + UsageGrid.SUBJECTS_MAX + " series are included; select one by its name");
        }
        List<UsageSeries> sorted = block.getSeriesList().stream()
                .sorted(Comparator.comparing(series -> series.getSubject().getName()))
                .toList();
        return new UsageHistoryReport(
                Instant.ofEpochSecond(block.getStartEpochSecond()),
                block.getStepSeconds(),
                sorted.stream().map(UsageHistoryEndpoints::describe).toList(),
                List.copyOf(warnings));
    }

    private static UsageHistoryReport.Series describe(UsageSeries series) {
        Map<String, List<@Nullable Double>> metrics = new LinkedHashMap<>();
        for (UsageMetric metric : series.getMetricsList()) {
            List<@Nullable Double> values = new ArrayList<>();
            for (float value : metric.getValuesList()) {
                values.add(Float.isFinite(value) ? Math.rint(value * 1000.0) / 1000 : null);
            }
            metrics.put(metric.getName(), values);
        }
        return new UsageHistoryReport.Series(
                series.getSubject().getName(), series.getSubject().getStack(), metrics);
    }
}
