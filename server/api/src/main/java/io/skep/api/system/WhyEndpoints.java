package io.skep.api.system;

import com.google.protobuf.Message;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.common.text.EditDistance;
import io.skep.control.data.verdict.ClusterApp;
import io.skep.control.project.Project;
import io.skep.control.status.explain.Explainer;
import io.skep.control.status.explain.ProjectExplainer;
import io.skep.control.status.explain.RouteExplainer;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.ProxyRoute;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** {@code /skep/why/NAME}: explains the state of an app, service, task or node. A Skep extension. */
public final class WhyEndpoints {
    private static final Set<String> TYPES = Set.of("", "service", "task", "node", "route", "project", "stack");

    private final ClusterProvider clusterProvider;
    private final UnaryOperator<ClusterState> authorizedView;
    private final BiFunction<ClusterState, Hint, Hint> callerHints;

    /**
     * Creates the endpoint.
     *
     * @param clusterProvider provides the unfiltered cluster, because a hidden object can be the cause
     * @param authorizedView filters a state to the objects that may be shown to the caller
     * @param callerHints adapts a hint to the caller's permissions
     */
    public WhyEndpoints(
            ClusterProvider clusterProvider,
            UnaryOperator<ClusterState> authorizedView,
            BiFunction<ClusterState, Hint, Hint> callerHints) {
        this.clusterProvider = clusterProvider;
        this.authorizedView = authorizedView;
        this.callerHints = callerHints;
    }

    public void addTo(Router router) {
        router.add(
                StatusRoutes.WHY,
                call -> explain(call.path("name"), call.query().type()));
    }

    private Explanation explain(String name, String type) {
        if (!TYPES.contains(type)) {
            throw new ApiException(
                    400, "invalid type \"" + type + "\": expected service, task, node, route, project or stack");
        }
        ClusterState state = clusterProvider.cluster().read();
        ClusterState visible = authorizedView.apply(state);
        RouteExplainer routes =
                new RouteExplainer(state, visible, clusterProvider.cluster().now());
        Object found = find(visible, routes, type, name);
        Explainer explainer =
                new Explainer(state, visible, clusterProvider.cluster().now());
        Explanation explanation = switch (found) {
            case Service service -> explainer.explain(unfiltered(state, Kind.SERVICE, service));
            case Task task -> explainer.explain(unfiltered(state, Kind.TASK, task));
            case Project project ->
                new ProjectExplainer(state, visible, clusterProvider.cluster().now()).explain(project);
            case ClusterApp stack ->
                ofStack(
                        stack.name(),
                        stack.services().stream()
                                .map(service -> explainer.explain(unfiltered(state, Kind.SERVICE, service)))
                                .toList());
            case ProxyRoute route -> routes.explain(route);
            default -> explainer.explain(unfiltered(state, Kind.NODE, (Node) found));
        };
        return explanation.withHints(hint -> callerHints.apply(state, hint));
    }

    private static Explanation ofStack(String name, List<Explanation> services) {
        return new Explanation(
                "stack",
                name,
                name,
                services.stream()
                        .map(service -> service.name() + " " + service.summary())
                        .collect(Collectors.joining("; ")),
                services.stream()
                        .flatMap(service -> service.findings().stream())
                        .toList());
    }

    /** Returns the complete object, because the caller's view may omit the fields in which its versions differ. */
    private static <T extends Message> T unfiltered(ClusterState state, Kind<T> kind, T visible) {
        T whole = state.table(kind).get(kind.id(visible));
        return whole == null ? visible : whole;
    }

    /** Resolves a service, node, task, route or app. A short task name refers to the newest task in its slot. */
    private static Object find(ClusterState state, RouteExplainer routes, String type, String name) {
        List<Kind<?>> kinds = Stream.<Kind<?>>of(Kind.SERVICE, Kind.NODE, Kind.TASK)
                .filter(kind -> type.isEmpty() || kind.toString().equals(type))
                // The exact name of one kind wins over an id prefix of another.
                .sorted(Comparator.comparing(kind -> !ObjectLookup.isExact(state, kind, name)))
                .toList();
        Optional<ClusterApp> stack = ClusterApp.all(state).stream()
                .filter(app -> app.isStack() && app.name().equals(name) && (type.isEmpty() || type.equals("stack")))
                .findFirst();
        if (stack.isPresent() && kinds.stream().noneMatch(kind -> ObjectLookup.isExact(state, kind, name))) {
            return stack.get();
        }
        for (Kind<?> kind : kinds) {
            try {
                return kind == Kind.NODE
                        ? ObjectLookup.findReadyNode(state, name)
                        : ObjectLookup.find(state, kind, name);
            } catch (ApiException e) {
                if (e.status() != 404) {
                    throw e;
                }
            }
        }
        Task task = type.isEmpty() || type.equals("task") ? Explainer.newestTaskNamed(state, name) : null;
        if (task != null) {
            return task;
        }
        ProxyRoute route = type.isEmpty() || type.equals("route") ? routes.find(name) : null;
        if (route != null) {
            return route;
        }
        List<Project> projects = type.isEmpty() || type.equals("project") ? Project.named(state, name) : List.of();
        if (projects.size() > 1) {
            throw new ApiException(
                    400,
                    "project " + name + " is on several nodes; choose one of "
                            + projects.stream()
                                    .map(Project::qualifiedName)
                                    .sorted()
                                    .collect(Collectors.joining(", ")));
        } else if (!projects.isEmpty()) {
            return projects.getFirst();
        }
        throw new ApiException(
                404,
                "no such " + (type.isEmpty() ? "app, service, task or node" : type) + ": " + name
                        + suggestion(state, name));
    }

    private static String suggestion(ClusterState state, String name) {
        TreeSet<String> names = new TreeSet<>();
        state.services()
                .values()
                .forEach(service -> names.add(service.getSpec().getAnnotations().getName()));
        ClusterApp.all(state).forEach(app -> names.add(app.name()));
        Project.all(state).forEach(project -> names.add(project.name()));
        state.nodes().values().forEach(node -> names.add(ObjectLookup.nodeName(node)));
        return names.isEmpty() ? "" : "; did you mean " + EditDistance.closest(name, names.stream()) + "?";
    }
}
