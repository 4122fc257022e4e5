package io.skep.api.auth;

import io.skep.api.auth.RoutePermissions.Permission;
import io.skep.api.backend.TaskContainers;
import io.skep.api.engine.ContainerFilters;
import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.api.json.RecordJson;
import io.skep.api.remote.RemoteContainers;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.container.SpecJsonMask;
import io.skep.common.json.JsonTree;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.control.access.ImagePolicy;
import io.skep.engine.record.ExecConfig;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ObjectLookup;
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
public final class AuthorizationFilter implements Router.Interceptor {
    /** The {@code /info} fields shown to non-administrators. {@code docker info} works without the others. */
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

    /** @param node the unfiltered node, not the caller's view */
    public AuthorizationFilter(SwarmNode node, ApiCaller caller, RemoteContainers containers) {
        this.node = node;
        this.caller = caller;
        this.containers = containers;
    }

    @Override
    public @Nullable Reply intercept(Router.MatchedRequest request, Call call) throws Exception {
        Permission need = RoutePermissions.required(request.route());
        CallerPermissions permissions = CallerPermissions.of(node.access(), caller);
        if (permissions.isAdministrator()) {
            return containers.intercept(request, call);
        }
        if (permissions.highestRole().getNumber() < need.role().getNumber()) {
            throw forbidden(permissions, need);
        }
        if (need == Permission.NONE) {
            return null;
        }
        if (request.path().startsWith("/exec/")) {
            return authorizeExec(request, call);
        }
        return switch (request.route()) {
            case "GET /info" -> redactInfo(request.endpoint().handle(call));
            case "GET /containers/json" -> list(request, call);
            case "GET /services/{id}/logs" -> {
                Service service = ObjectLookup.find(visibleState(), Kind.SERVICE, call.path("id"));
                yield AuthorizedStreams.wrap(request.endpoint().handle(call), () -> isStillVisible(service));
            }
            case "GET /tasks/{id}/logs" -> {
                Task task = ObjectLookup.find(visibleState(), Kind.TASK, call.path("id"));
                yield AuthorizedStreams.wrap(request.endpoint().handle(call), () -> stillHasRole(task, Role.VIEWER));
            }
            case String route
            when route.equals("GET /distribution/{name...}/json")
                    || route.equals(StackRoutes.IMAGE_VOLUMES.name())
                    || route.equals(StackRoutes.PULL_IMAGE.name()) -> {
                String reason = new ImagePolicy(cluster().read(), permissions).denial(call.path("name"));
                if (reason != null) {
                    throw new ApiException(403, "access denied for " + permissions.callerName() + ": " + reason);
                }
                yield null;
            }
            case String route
            when route.equals(RegistryRoutes.CHANGE.name()) -> {
                if (new TypedCall<>(RegistryRoutes.CHANGE, call).body().remove() == null) {
                    throw new ApiException(
                            403,
                            "access denied for " + permissions.callerName()
                                    + ": only administrators may start, stop or configure the cluster registry");
                }
                yield null;
            }
            case "POST /auth" -> {
                var _ = cluster();
                yield null;
            }
            default ->
                request.route().startsWith(request.route().split(" ", 2)[0] + " /containers/")
                        ? authorizeContainer(request, call, call.path("id"))
                        : null;
        };
    }

    private static ApiException forbidden(CallerPermissions permissions, Permission need) {
        String why = permissions.highestRole() == Role.NONE
                ? "no rule grants them access; an administrator can add one with: skep access grant"
                : need == Permission.ADMINISTER
                        ? "it requires the admin role"
                        : "they have read-only access; an administrator can grant the operator role";
        return new ApiException(
                403, "access denied: " + permissions.callerName() + " may not perform this operation: " + why);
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

    private ClusterState visibleState() {
        return new AuthorizedCluster(cluster(), caller, node::access).read();
    }

    /** Returns whether the caller still has a role for a task. The streams of a deleted task end on their own. */
    private boolean stillHasRole(Task task, Role role) {
        ClusterAccess cluster = node.cluster();
        if (cluster == null) {
            return false;
        }
        ClusterState state = cluster.localState();
        Task now = state.tasks().get(task.getId());
        return CallerPermissions.of(node.access(), caller)
                        .roleFor(state, now == null ? task : now)
                        .getNumber()
                >= role.getNumber();
    }

    private boolean isStillVisible(Service service) {
        ClusterAccess cluster = node.cluster();
        Service now = cluster == null ? null : cluster.localState().services().get(service.getId());
        return cluster != null
                && CallerPermissions.of(node.access(), caller)
                                .roleFor((now == null ? service : now).getSpec().getAnnotations())
                        != Role.NONE;
    }

    private Reply authorizeContainer(Router.MatchedRequest request, Call call, String reference) throws Exception {
        ClusterState state = cluster().read();
        TaskContainers.TaskContainer found = TaskContainers.find(visibleState(), reference);
        Task task = found == null ? null : state.tasks().get(found.task().getId());
        if (found == null || task == null) {
            throw new ApiException(404, "No such container: " + reference);
        }
        Permission need = RoutePermissions.required(request.route());
        requireAllowed(state, task, need);
        if (request.route().equals("POST /containers/{id}/exec")
                && RecordJson.read(call, ExecConfig.getDefaultInstance()).getPrivileged()) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not use a privileged exec process: it has access to the host");
        }
        Reply reply = AuthorizedStreams.wrap(
                containers.dispatch(request, call, cluster(), reference, found), () -> stillHasRole(task, need.role()));
        return request.route().equals("GET /containers/{id}/json") && !seesEnvironment(state, task)
                ? withoutEnvironment(reply)
                : reply;
    }

    private void requireAllowed(ClusterState state, Task task, Permission need) {
        CallerPermissions permissions = CallerPermissions.of(CallerPermissions.access(state), caller);
        if (permissions.roleFor(state, task).getNumber() < need.role().getNumber()) {
            throw new ApiException(
                    403,
                    "access denied: " + permissions.callerName()
                            + " may not perform this operation: they have read-only access to "
                            + ObjectLookup.taskName(state, task));
        }
        if (need == Permission.EXEC) {
            String reason = CommandPolicy.execDenial(state, permissions, task);
            if (reason != null) {
                throw new ApiException(
                        403,
                        "access denied: " + permissions.callerName() + " may not access the processes or files of "
                                + ObjectLookup.taskName(state, task) + ", which has privileges beyond its stack: "
                                + reason);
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
        CallerPermissions permissions = CallerPermissions.of(CallerPermissions.access(state), caller);
        return permissions.canSeeEnvironment(permissions.roleFor(state, task), annotations(state, task));
    }

    /** Authorizes an exec process through its container, because the exec ID does not identify an owner. */
    private Reply authorizeExec(Router.MatchedRequest request, Call call) throws Exception {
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
        if (CallerPermissions.of(CallerPermissions.access(state), caller).roleFor(state, task) == Role.NONE) {
            throw unknown;
        }
        requireAllowed(state, task, Permission.EXEC);
        boolean plain = process.get("ProcessConfig") instanceof Map<?, ?> configuration
                && !Boolean.TRUE.equals(configuration.get("privileged"));
        if (!plain) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not use a privileged exec process: it has access to the host");
        }
        Reply reply = containers.intercept(request, call);
        return AuthorizedStreams.wrap(
                reply == null ? request.endpoint().handle(call) : reply,
                () -> stillHasRole(task, Permission.EXEC.role()));
    }

    private Reply list(Router.MatchedRequest request, Call call) throws Exception {
        Filters filters = Filters.parseAny(call.query("filters"));
        for (String other : List.of("before", "since", "ancestor", "volume", "network")) {
            if (filters.has(other)) {
                throw new ApiException(
                        403,
                        "access denied: " + caller.getName() + " may not filter containers by " + other
                                + "; filter by name, label or id");
            }
        }
        if (ContainerFilters.of(call).isSwarmScope()) {
            return request.endpoint().handle(call);
        }
        if (!Set.of("", "0").contains(call.query("limit"))) {
            throw new ApiException(
                    403,
                    "access denied: " + caller.getName()
                            + " may not list the latest containers, which may belong to other users;"
                            + " filter by name, label or id");
        }
        Set<String> visible = visibleState().tasks().values().stream()
                .map(task -> task.getStatus().getContainer().getContainerId())
                .filter(id -> !id.isEmpty())
                .collect(Collectors.toSet());
        Reply reply = request.endpoint().handle(call);
        if (!(reply instanceof Reply.Buffered whole)
                || reply.status() != 200
                || !(JsonTree.read(whole.body().toByteArray()) instanceof List<?> all)) {
            return reply;
        }
        List<Map<String, @Nullable Object>> shown = new ArrayList<>();
        for (Object container : all) {
            if (container instanceof Map<?, ?> fields
                    && fields.get("Id") instanceof String id
                    && visible.contains(id)) {
                shown.add(Reply.mutableCopy(fields));
            }
        }
        return Reply.json(JsonOut.array(shown, JsonOut::fields));
    }

    private static Map<String, @Nullable Object> document(Reply reply) throws IOException {
        if (reply instanceof Reply.Buffered whole
                && JsonTree.read(whole.body().toByteArray()) instanceof Map<?, ?> document) {
            return Reply.mutableCopy(document);
        }
        throw new IOException("failed to redact response: expected a JSON object");
    }

    private static Reply withoutEnvironment(Reply reply) throws IOException {
        Map<String, @Nullable Object> container = document(reply);
        if (container.get("Config") instanceof Map<?, ?> config) {
            Map<String, @Nullable Object> shown = Reply.mutableCopy(config);
            shown.put("Env", List.of());
            container.put("Config", shown);
        }
        container.computeIfPresent("HostConfig", SpecJsonMask::masked);
        return Reply.json(reply.status(), JsonOut.object(out -> out.fields(container)));
    }

    private static Reply redactInfo(Reply reply) throws IOException {
        Map<String, @Nullable Object> all = document(reply);
        all.keySet().retainAll(OPEN_INFORMATION);
        if (all.get("Swarm") instanceof Map<?, ?> swarm) {
            Map<String, @Nullable Object> shown = Reply.mutableCopy(swarm);
            shown.keySet().retainAll(OPEN_SWARM_INFORMATION);
            all.put("Swarm", shown);
        }
        return Reply.json(JsonOut.object(out -> out.fields(all)));
    }
}
