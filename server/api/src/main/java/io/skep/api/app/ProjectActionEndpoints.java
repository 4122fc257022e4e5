package io.skep.api.app;

import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.app.ProjectSummary.ServiceSelection;
import io.skep.control.project.Project;
import io.skep.engine.project.LocalProject;
import io.skep.engine.project.ProjectActions;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.operations.project.LocalProjectCopies;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProjectContainer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Starts, stops and restarts projects. A manager passes the request to the project's node, which needs no quorum for
 * it.
 */
public final class ProjectActionEndpoints {
    private static final List<ApiRoute<ServiceSelection, None, None>> ROUTES =
            List.of(AppRoutes.START, AppRoutes.STOP, AppRoutes.RESTART);

    /** A node reports at most once a second. */
    private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(5);

    private final ClusterProvider clusterProvider;
    private final EngineProvider engine;

    public ProjectActionEndpoints(ClusterProvider clusterProvider, EngineProvider engine) {
        this.clusterProvider = clusterProvider;
        this.engine = engine;
    }

    public void addTo(Router router) {
        ROUTES.forEach(route -> router.add(route, this::dispatch));
        router.add(AppRoutes.AWAIT, call -> awaitArrival(call.path("id"), call.path("name")));
    }

    /** Adds a node's side, which only node calls reach. */
    public static void addToNode(Router router, EngineProvider engine) {
        ROUTES.forEach(route -> router.add(route, call -> runHere(engine, call)));
        router.add(AppRoutes.AWAIT, call -> {
            List<String> silent = LocalProjectCopies.awaitArrival(engine.engine(), call.path("name"));
            return new ProjectSummary.Arrival(
                    silent,
                    LocalProject.named(engine.containers(), call.path("name")).stream()
                            .flatMap(project -> project.members().stream())
                            .anyMatch(member -> member.record().getState().getPid() != 0));
        });
    }

    private ProjectSummary.Arrival awaitArrival(String reference, String name) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Node node = ObjectLookup.findReadyNode(cluster.lastKnownState(), reference);
        ProjectSummary.Arrival arrival;
        try {
            arrival = NodeRequests.call(cluster, node, AppRoutes.AWAIT.at(node.getId(), name));
        } catch (IOException e) {
            throw new ApiException(
                    503,
                    "failed to ask node " + DisplayFormat.name(node) + ": " + e.getMessage() + "; see \"skep app ls\"");
        }
        var _ = cluster.awaitLocalState(
                state -> !arrival.running()
                        || Project.named(state, node.getId() + "/" + name).stream()
                                .flatMap(project -> project.containers().stream())
                                .anyMatch(Project::isUp),
                REPORT_TIMEOUT);
        return arrival;
    }

    private None dispatch(TypedCall<ServiceSelection, None, None> call) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Node node = ObjectLookup.findReadyNode(cluster.lastKnownState(), call.path("id"));
        String name = call.path("name");
        Project before = Project.of(node, name).orElseThrow(() -> notFound(name));
        None result;
        try {
            result = node.getId().equals(clusterProvider.nodeId())
                    ? runHere(engine, call)
                    : NodeRequests.call(
                            cluster, node, call.route().at(node.getId(), name).withQuery(call.query()));
        } catch (NodeRequests.RejectedException e) {
            throw new ApiException(e.status(), String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw new ApiException(
                    503,
                    "failed to reach node " + DisplayFormat.name(node) + ": " + e.getMessage()
                            + "; use Docker Compose on that node");
        }
        var _ = cluster.awaitLocalState(state -> isReported(state, before, call), REPORT_TIMEOUT);
        return result;
    }

    /** Returns whether the listings show the effect of a request. */
    private static boolean isReported(
            ClusterState state, Project before, TypedCall<ServiceSelection, None, None> call) {
        List<String> services = call.query().service();
        return Project.named(state, before.id()).stream()
                .flatMap(project -> project.containers().stream())
                .filter(container -> services.isEmpty() || services.contains(container.getService()))
                .allMatch(container -> call.route().equals(AppRoutes.STOP)
                        ? !Project.isUp(container) && container.getState() != ProjectContainer.State.CRASH_LOOP
                        : container.getState() != ProjectContainer.State.STOPPED
                                && (!before.containers().contains(container)
                                        || (call.route().equals(AppRoutes.START) && Project.isUp(container))));
    }

    private static None runHere(EngineProvider engine, TypedCall<ServiceSelection, None, None> call)
            throws InterruptedException {
        String name = call.path("name");
        ProjectActions actions = new ProjectActions(
                LocalProject.named(engine.containers(), name).orElseThrow(() -> notFound(name)),
                engine.engine().events());
        List<String> services = call.strictQuery().service();
        if (call.route().equals(AppRoutes.START)) {
            actions.start(services);
        } else if (call.route().equals(AppRoutes.STOP)) {
            actions.stop(services);
        } else {
            actions.restart(services);
        }
        return None.NONE;
    }

    private static ApiException notFound(String name) {
        return new ApiException(404, "project " + name + " not found on that node; see \"skep app ls\"");
    }
}
