package io.skep.api.logs;

import com.google.protobuf.Timestamp;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TimeParameters;
import io.skep.common.Times;
import io.skep.control.access.CallerPermissions;
import io.skep.engine.log.LogFilter;
import io.skep.engine.record.LogQuery;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Access;
import io.skep.wire.ApiCaller;
import io.skep.wire.Task;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** {@code /skep/logs} and {@code /skep/failures}: the logs of current and removed tasks. Neither needs a quorum. */
public final class LogSearchEndpoints {
    private static final int TEXTS_MAX = 16;

    private final ClusterProvider clusterProvider;
    private final Supplier<CallerPermissions> permissions;

    /**
     * Creates the endpoints.
     *
     * @param node the unfiltered node, because logs may be on nodes that are hidden from the caller
     * @param caller null for an administrator on the local socket
     */
    public LogSearchEndpoints(SwarmNode node, @Nullable ApiCaller caller) {
        this.clusterProvider = new ClusterProvider(node);
        this.permissions = caller == null
                ? () -> CallerPermissions.of(Access.getDefaultInstance(), ApiCaller.getDefaultInstance())
                : () -> CallerPermissions.of(node.access(), caller);
    }

    public void addTo(Router router) {
        router.add("GET", "/skep/logs/{names}", this::search);
        router.add("GET", "/skep/failures/{id}", this::failures);
    }

    private Reply search(Call call) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        LogQuery query = query(call, cluster);
        if (query.getNamesList().contains(LogFilter.REQUEST_LOG)
                && !permissions.get().isAdministrator()) {
            throw new ApiException(
                    403, "access denied: the request log covers all stacks, so it requires the admin role");
        }
        LogAccess access = new LogAccess(cluster, permissions);
        // The body may never be written, so nothing stays open after the check of the names.
        try (ClusterLogSearch check = new ClusterLogSearch(
                cluster,
                access,
                query.toBuilder().setFollow(false).clearSince().setTail(0).build())) {
            check.requireKnownNames();
        }
        return new Reply.Streamed(200, "application/x-ndjson", response -> {
            try (InterruptingResponse out = new InterruptingResponse(response);
                    ClusterLogSearch search = new ClusterLogSearch(cluster, access, query)) {
                search.writeTo(new LogResponse(out, access));
            }
        });
    }

    private static LogQuery query(Call call, ClusterAccess cluster) {
        LogQuery.Builder query = LogQuery.newBuilder()
                .setProject(call.query("project"))
                .addAllTexts(call.query().getOrDefault("grep", List.of()))
                .setIgnoreCase(call.flag("ignorecase"))
                .setFollow(call.flag("follow"));
        for (String name : call.path("names").split(",", -1)) {
            if (name.isEmpty() || name.endsWith(":")) {
                throw new ApiException(400, "invalid name \"" + name + "\": expected a stack, service or task");
            }
            query.addNames(withNodeId(cluster.localState(), name));
        }
        if (query.getTextsCount() > TEXTS_MAX) {
            throw new ApiException(400, "too many values for grep: the limit is " + TEXTS_MAX);
        }
        if (!call.query("since").isEmpty()) {
            query.setSince(time(call, "since", cluster.now()));
        }
        if (!call.query("until").isEmpty()) {
            query.setUntil(time(call, "until", cluster.now()));
        }
        String tail = call.query("tail");
        if (tail.matches("[0-9]{1,18}")) {
            query.setTail(Long.parseLong(tail));
        } else if (!tail.isEmpty() && !tail.equals("all")) {
            throw new ApiException(400, "invalid tail \"" + tail + "\": expected a number of lines, or all");
        }
        return query.build();
    }

    /** Accepts the task of a global service as the response names it, with its node's name. */
    private static String withNodeId(ClusterState state, String name) {
        int slot = name.indexOf('.') + 1;
        return state.nodes().values().stream()
                .filter(node -> slot > 0 && ObjectLookup.nodeName(node).equals(name.substring(slot)))
                .findFirst()
                .map(node -> name.substring(0, slot) + node.getId())
                .orElse(name);
    }

    private static Timestamp time(Call call, String name, Instant now) {
        try {
            return Times.of(TimeParameters.parseTimeOrDuration(name, call.query(name), now));
        } catch (DateTimeException e) {
            throw new ApiException(400, "invalid value for " + name + ": the time is out of range");
        }
    }

    private Reply failures(Call call) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        LogAccess access = new LogAccess(cluster, permissions);
        ClusterState state = access.visibleState();
        Task task = state.tasks().get(call.path("id"));
        String serviceId = task == null
                ? ObjectLookup.find(state, Kind.SERVICE, call.path("id")).getId()
                : task.getServiceId();
        return Reply.json(new CrashLoopReport(cluster, access)
                .describe(state.tasksOfService(serviceId).stream()
                        .filter(each -> task == null || DisplayFormat.name(each).equals(DisplayFormat.name(task)))
                        .toList()));
    }
}
