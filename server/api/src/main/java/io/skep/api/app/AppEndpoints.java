package io.skep.api.app;

import io.skep.api.http.Router;
import io.skep.apitypes.app.AppRoutes;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.network.exposure.Exposure;
import io.skep.control.project.Project;
import io.skep.control.status.state.AppStates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.usage.AvailabilityRunner;
import io.skep.store.ClusterState;
import java.util.function.Supplier;

/** {@code /skep/apps} and {@code /skep/projects}. It reads only this manager's memory. */
public final class AppEndpoints {
    private final ClusterProvider clusterProvider;
    private final Supplier<CallerPermissions> permissions;
    private final VerdictCache verdicts;
    private final AppStates states;

    /** @param clusterProvider provides the whole cluster, because hidden objects can decide a verdict */
    public AppEndpoints(
            ClusterProvider clusterProvider,
            Supplier<CallerPermissions> permissions,
            VerdictCache verdicts,
            AppStates states) {
        this.states = states;
        this.clusterProvider = clusterProvider;
        this.permissions = permissions;
        this.verdicts = verdicts;
    }

    public void addTo(Router router) {
        router.add(AppRoutes.LIST, call -> {
            ClusterAccess cluster = clusterProvider.cluster();
            ClusterState state = cluster.lastKnownState();
            AppSummaries apps = new AppSummaries(state, states, AvailabilityRunner.observes(cluster), cluster.now());
            return call.query().all() ? apps.all(permissions.get(), verdicts) : apps.list(permissions.get(), verdicts);
        });
        router.add(AppRoutes.PROJECTS, _ -> {
            ClusterAccess cluster = clusterProvider.cluster();
            ClusterState state = cluster.lastKnownState();
            ClusterState visible = AuthorizedView.of(state, permissions.get());
            AppHealth health = new AppHealth(state, states, AvailabilityRunner.observes(cluster), cluster.now());
            return new ProjectSummaries(state, health, Exposure.of(state)).list(visible, Project.all(visible));
        });
    }
}
