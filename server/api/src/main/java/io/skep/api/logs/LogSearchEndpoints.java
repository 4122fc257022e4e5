package io.skep.api.logs;

import com.google.protobuf.Timestamp;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TimeParameters;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.log.CrashLoopFailures;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.log.LogSearchQuery;
import io.skep.common.Times;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.project.Project;
import io.skep.engine.log.LogFilter;
import io.skep.engine.record.LogQuery;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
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
        router.add(LogRoutes.SEARCH, Router.InputMode.WHOLE, call -> search(call.path("names"), call.query()));
        router.add(LogRoutes.FAILURES, call -> failures(call.path("id")));
    }

    private Reply search(String names, LogSearchQuery request) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        LogQuery all = query(names, request, cluster);
        LogQuery query = request.node().isEmpty()
                ? all
                : all.toBuilder()
                        .setNodeId(ObjectLookup.findReadyNode(
                                        AuthorizedView.of(cluster.lastKnownState(), permissions.get()), request.node())
                                .getId())
                        .build();
        if (query.getNamesList().contains(LogFilter.REQUEST_LOG)
                && !permissions.get().isAdministrator()) {
            throw new ApiException(
                    403, "access denied: the request log covers all stacks, so it requires the admin role");
        }
        LogAccess access = new LogAccess(cluster, permissions);
        if (!permissions.get().isAdministrator()
                && query.getNamesList().stream().anyMatch(name -> name.matches("(project|container):.*"))) {
            throw new ApiException(403, "access denied: the logs of a project require the admin role");
        }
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

    private static LogQuery query(String names, LogSearchQuery request, ClusterAccess cluster) {
        LogQuery.Builder query = LogQuery.newBuilder()
                .setProject(request.project())
                .addAllTexts(request.grep())
                .setIgnoreCase(request.ignoreCase())
                .setFollow(request.follow());
        for (String name : names.split(",", -1)) {
            if (name.isEmpty() || name.endsWith(":")) {
                throw new ApiException(400, "invalid name \"" + name + "\": expected a stack, service or task");
            }
            query.addNames(withNodeId(cluster.localState(), name));
        }
        if (query.getTextsCount() > TEXTS_MAX) {
            throw new ApiException(400, "too many values for grep: the limit is " + TEXTS_MAX);
        }
        if (!request.since().isEmpty()) {
            query.setSince(time("since", request.since(), cluster.now()));
        }
        if (!request.until().isEmpty()) {
            query.setUntil(time("until", request.until(), cluster.now()));
        }
        String tail = request.tail();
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

    private static Timestamp time(String name, String value, Instant now) {
        try {
            return Times.of(TimeParameters.parseTimeOrDuration(name, value, now));
        } catch (DateTimeException e) {
            throw new ApiException(400, "invalid value for " + name + ": the time is out of range");
        }
    }

    private CrashLoopFailures failures(String id) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        LogAccess access = new LogAccess(cluster, permissions);
        ClusterState state = access.visibleState();
        List<Project> projects = id.contains(":") && permissions.get().isAdministrator()
                ? Project.named(state, id.replaceFirst(":", "/"))
                : List.of();
        if (projects.size() == 1) {
            return new CrashLoopReport(cluster, access).describe(projects.getFirst());
        }
        Task task = state.tasks().get(id);
        String serviceId =
                task == null ? ObjectLookup.find(state, Kind.SERVICE, id).getId() : task.getServiceId();
        return new CrashLoopReport(cluster, access)
                .describe(state.tasksOfService(serviceId).stream()
                        .filter(each -> task == null || DisplayFormat.name(each).equals(DisplayFormat.name(task)))
                        .toList());
    }
}
