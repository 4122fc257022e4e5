package io.skep.api;

import io.skep.api.RouteRules.Need;
import io.skep.common.JsonTree;
import io.skep.control.access.CommandRules;
import io.skep.control.access.ImageLimits;
import io.skep.control.access.Rights;
import io.skep.engine.record.ExecConfig;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Enforces the access rules for one caller before a request reaches its endpoint.
 *
 * <p>Administrators are not restricted. Other callers can reach only the containers of tasks in their scope; any other
 * container is reported as not found. Node-local information is filtered to their scope.
 */
final class Guard implements Router.Detour {
    /** What {@code docker info} says to those who are no administrators; it needs the rest for nothing. */
    private static final Set<String> OPEN_INFORMATION = Set.of(
            "ID",
            "Name",
            "ServerVersion",
            "OperatingSystem",
            "OSVersion",
            "OSType",
            "Architecture",
            "KernelVersion",
            "NCPU",
            "MemTotal",
            "SystemTime",
            "Driver",
            "LoggingDriver",
            "CgroupDriver",
            "CgroupVersion",
            "DefaultRuntime",
            "Plugins",
            "IndexServerAddress",
            "Swarm");

    private static final Set<String> OPEN_SWARM_INFORMATION =
            Set.of("NodeID", "LocalNodeState", "ControlAvailable", "Error");

    private final SwarmNode node;
    private final ApiCaller caller;
    private final RemoteContainers containers;

    /** @param node as it is, not as the caller sees it */
    Guard(SwarmNode node, ApiCaller caller, RemoteContainers containers) {
        this.node = node;
        this.caller = caller;
        this.containers = containers;
    }

    @Override
    public @Nullable Reply answer(Router.Asked asked, Call call) throws Exception {
        Need need = RouteRules.need(asked.route());
        Rights rights = Rights.of(node.access(), caller);
        if (rights.isAdministrator()) {
            return containers.answer(asked, call);
        }
        if (rights.highest().getNumber() < need.role().getNumber()) {
            throw forbidden(rights, need);
        }
        if (need == Need.NOTHING) {
            return null;
        }
        if (asked.path().startsWith("/exec/")) {
            return ofProcess(asked, call);
        }
        return switch (asked.route()) {
            case "GET /info" -> information(asked.endpoint().answer(call));
            case "GET /containers/json" -> list(asked, call);
            case "GET /services/{id}/logs" -> {
                Service service = Lookup.find(seen(), Kind.SERVICE, call.path("id"));
                yield WatchedStreams.watched(asked.endpoint().answer(call), () -> isStillSeen(service));
            }
            case "GET /tasks/{id}/logs" -> {
                Task task = Lookup.find(seen(), Kind.TASK, call.path("id"));
                yield WatchedStreams.watched(asked.endpoint().answer(call), () -> isStill(task, Role.VIEWER));
            }
            case "GET /distribution/{name...}/json" -> {
                String reason = new ImageLimits(cluster().read(), rights).refusal(call.path("name"));
                if (reason != null) {
                    throw new ApiException(403, "access denied for " + rights.who() + ": " + reason);
                }
                yield null;
            }
            case "POST /skep/registry" -> {
                if (!call.json().has("Remove")) {
                    throw new ApiException(
                            403,
                            "access denied for " + rights.who()
                                    + ": only administrators may start, stop or configure the cluster registry");
                }
                yield null;
            }
            case "POST /auth" -> {
                var _ = cluster();
                yield null;
            }
            default ->
                asked.route().startsWith(asked.route().split(" ", 2)[0] + " /containers/")
                        ? ofContainer(asked, call, call.path("id"))
                        : null;
        };
    }

    private static ApiException forbidden(Rights rights, Need need) {
        String why = rights.highest() == Role.NONE
                ? "no rule grants them access; an administrator can add one with: skep access grant"
                : need == Need.ADMINISTER
                        ? "it requires the admin role"
                        : "they have read-only access; an administrator can grant the operator role";
        return new ApiException(403, "access denied: " + rights.who() + " may not perform this operation: " + why);
    }

    private ClusterAccess cluster() {
        ClusterAccess cluster = node.cluster();
        if (cluster == null) {
            throw new ApiException(
                    403,
                    "access denied: only administrators may use a node that is not a manager; connect to a manager");
        }
        return cluster;
    }

    private ClusterState seen() {
        return new CallerCluster(cluster(), caller, node::access).read();
    }

    /** Whether the caller has a role over a task by now; one that is gone ends its streams itself. */
    private boolean isStill(Task task, Role role) {
        ClusterAccess cluster = node.cluster();
        if (cluster == null) {
            return false;
        }
        ClusterState state = cluster.local();
        Task now = state.tasks().get(task.getId());
        return Rights.of(node.access(), caller)
                        .over(state, now == null ? task : now)
                        .getNumber()
                >= role.getNumber();
    }

    private boolean isStillSeen(Service service) {
        ClusterAccess cluster = node.cluster();
        Service now = cluster == null ? null : cluster.local().services().get(service.getId());
        return cluster != null
                && Rights.of(node.access(), caller)
                                .over((now == null ? service : now).getSpec().getAnnotations())
                        != Role.NONE;
    }

    private Reply ofContainer(Router.Asked asked, Call call, String reference) throws Exception {
        ClusterState state = cluster().read();
        TaskContainers.Found found = TaskContainers.find(seen(), reference);
        Task task = found == null ? null : state.tasks().get(found.task().getId());
        if (found == null || task == null) {
            throw new ApiException(404, "No such container: " + reference);
        }
        Need need = RouteRules.need(asked.route());
        requireAllowed(state, task, need);
        if (asked.route().equals("POST /containers/{id}/exec")
                && RecordJson.read(call, ExecConfig.getDefaultInstance()).getPrivileged()) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not use a privileged exec process: it has access to the host");
        }
        Reply reply = WatchedStreams.watched(
                containers.ask(asked, call, cluster(), reference, found), () -> isStill(task, need.role()));
        return asked.route().equals("GET /containers/{id}/json") && !seesEnvironment(state, task)
                ? withoutEnvironment(reply)
                : reply;
    }

    private void requireAllowed(ClusterState state, Task task, Need need) {
        Rights rights = Rights.of(Rights.access(state), caller);
        if (rights.over(state, task).getNumber() < need.role().getNumber()) {
            throw new ApiException(
                    403,
                    "access denied: " + rights.who() + " may not perform this operation: they have read-only access to "
                            + Lookup.taskName(state, task));
        }
        if (need == Need.WORK_INSIDE) {
            String reason = CommandRules.refusalInside(state, rights, task);
            if (reason != null) {
                throw new ApiException(
                        403,
                        "access denied: " + rights.who() + " may not access the processes or files of "
                                + Lookup.taskName(state, task) + ", which has privileges beyond its stack: " + reason);
            }
        }
    }

    private static Annotations annotations(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        return service == null
                ? task.getServiceAnnotations()
                : service.getSpec().getAnnotations();
    }

    private boolean seesEnvironment(ClusterState state, Task task) {
        Rights rights = Rights.of(Rights.access(state), caller);
        return rights.showsEnvironment(rights.over(state, task), annotations(state, task));
    }

    /** A process is asked first which container it is in: its id alone says nothing about whose it is. */
    private Reply ofProcess(Router.Asked asked, Call call) throws Exception {
        ClusterState state = cluster().read();
        String reference = call.path("id");
        Map<?, ?> process = containers.process(cluster(), reference);
        ApiException unknown = new ApiException(404, "No such exec instance: " + reference);
        if (process == null || !(process.get("ContainerID") instanceof String container) || container.isEmpty()) {
            throw unknown;
        }
        Task task = state.tasks().values().stream()
                .filter(each -> each.getStatus().getContainer().getContainerId().equals(container))
                .findFirst()
                .orElseThrow(() -> unknown);
        if (Rights.of(Rights.access(state), caller).over(state, task) == Role.NONE) {
            throw unknown;
        }
        requireAllowed(state, task, Need.WORK_INSIDE);
        boolean plain = process.get("ProcessConfig") instanceof Map<?, ?> configuration
                && !Boolean.TRUE.equals(configuration.get("privileged"));
        if (!plain) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not use a privileged exec process: it has access to the host");
        }
        Reply reply = containers.answer(asked, call);
        return WatchedStreams.watched(
                reply == null ? asked.endpoint().answer(call) : reply, () -> isStill(task, Need.WORK_INSIDE.role()));
    }

    private Reply list(Router.Asked asked, Call call) throws Exception {
        Filters filters = Filters.parseAny(call.query("filters"));
        for (String other : List.of("before", "since", "ancestor", "volume", "network")) {
            if (filters.has(other)) {
                throw new ApiException(
                        403,
                        "access denied: " + caller.getName() + " may not filter containers by " + other
                                + "; filter by name, label or id");
            }
        }
        if (ContainerFilters.of(call).wantCluster()) {
            return asked.endpoint().answer(call);
        }
        if (!Set.of("", "0").contains(call.query("limit"))) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not list the latest containers, which may belong to other users;"
                            + " filter by name, label or id");
        }
        Set<String> visible = seen().tasks().values().stream()
                .map(task -> task.getStatus().getContainer().getContainerId())
                .filter(id -> !id.isEmpty())
                .collect(Collectors.toSet());
        Reply reply = asked.endpoint().answer(call);
        if (!(reply instanceof Reply.Whole whole)
                || reply.status() != 200
                || !(JsonTree.read(whole.body().toByteArray()) instanceof List<?> all)) {
            return reply;
        }
        List<Map<String, @Nullable Object>> shown = new ArrayList<>();
        for (Object container : all) {
            if (container instanceof Map<?, ?> fields
                    && fields.get("Id") instanceof String id
                    && visible.contains(id)) {
                shown.add(Reply.fields(fields));
            }
        }
        return Reply.json(JsonOut.array(shown, JsonOut::fields));
    }

    private static Map<String, @Nullable Object> document(Reply reply) throws IOException {
        if (reply instanceof Reply.Whole whole
                && JsonTree.read(whole.body().toByteArray()) instanceof Map<?, ?> document) {
            return Reply.fields(document);
        }
        throw new IOException("failed to redact response: expected a JSON object");
    }

    private static Reply withoutEnvironment(Reply reply) throws IOException {
        Map<String, @Nullable Object> container = document(reply);
        if (container.get("Config") instanceof Map<?, ?> config) {
            Map<String, @Nullable Object> shown = Reply.fields(config);
            shown.put("Env", List.of());
            container.put("Config", shown);
        }
        return Reply.json(reply.status(), JsonOut.object(out -> out.fields(container)));
    }

    private static Reply information(Reply reply) throws IOException {
        Map<String, @Nullable Object> all = document(reply);
        all.keySet().retainAll(OPEN_INFORMATION);
        if (all.get("Swarm") instanceof Map<?, ?> swarm) {
            Map<String, @Nullable Object> shown = Reply.fields(swarm);
            shown.keySet().retainAll(OPEN_SWARM_INFORMATION);
            all.put("Swarm", shown);
        }
        return Reply.json(JsonOut.object(out -> out.fields(all)));
    }
}
