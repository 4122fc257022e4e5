package io.skep.cli.service;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.cluster.ClusterFeatures;
import io.skep.apitypes.service.ServiceChange;
import io.skep.apitypes.service.ServiceChange.Action;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.apitypes.service.ServiceRoutes.StateQuery;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ManagerFeatures;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Has the leader start, stop or take down services. For managers before 0.6.0, it sends each change itself. */
public final class ServiceLifecycle {
    /** Waits for the tasks of the named services. */
    @FunctionalInterface
    public interface StageWait {
        void await(List<String> names) throws IOException, InterruptedException;
    }

    private final ApiClient api;
    private final @Nullable Integer graceSeconds;
    private final boolean dryRun;

    /** @param graceSeconds replaces the services' stop grace period */
    public ServiceLifecycle(ApiClient api, @Nullable Integer graceSeconds, boolean dryRun) {
        this.api = api;
        this.graceSeconds = graceSeconds;
        this.dryRun = dryRun;
    }

    /** Starts services and their stopped dependencies, and returns all their names. Each task waits for its turn. */
    List<String> start(List<ServiceTarget> services, List<ServiceTarget> all) throws IOException {
        if (leaderOrders()) {
            return submit(Action.START, services).stream().flatMap(List::stream).toList();
        }
        List<String> names = ServiceOrder.stages(ServiceOrder.withStoppedDependencies(services, all)).stream()
                .flatMap(List::stream)
                .map(ServiceTarget::name)
                .toList();
        for (String name : dryRun ? List.<String>of() : names) {
            api.call(ServiceRoutes.START.at(name));
        }
        return names;
    }

    /** Stops services, each before those that it depends on. A dry run only passes the names to the wait. */
    public void stop(List<ServiceTarget> services, StageWait wait) throws IOException, InterruptedException {
        end(Action.STOP, ServiceRoutes.STOP, services, wait);
    }

    public void takeDown(List<ServiceTarget> services, StageWait wait) throws IOException, InterruptedException {
        end(Action.DOWN, ServiceRoutes.DOWN, services, wait);
    }

    private void end(Action action, ApiRoute<StateQuery, ?, ?> route, List<ServiceTarget> services, StageWait wait)
            throws IOException, InterruptedException {
        if (leaderOrders()) {
            for (List<String> stage : submit(action, services)) {
                wait.await(stage);
            }
            return;
        }
        StateQuery query = new StateQuery(Objects.toString(graceSeconds, ""));
        // A restricted path goes last, or the route of a shorter one would get its requests in the meantime.
        List<String> deferred = new ArrayList<>();
        for (List<ServiceTarget> stage : ServiceOrder.stages(services).reversed()) {
            List<String> sent = new ArrayList<>();
            for (ServiceTarget service : stage) {
                boolean done = dryRun
                        || api.sendUnlessWidening(
                                ApiRequest.of(route.at(service.id()).withQuery(query)));
                (done ? sent : deferred).add(service.name());
            }
            wait.await(sent);
        }
        for (String name : deferred) {
            api.call(route.at(name).withQuery(query));
            wait.await(List.of(name));
        }
    }

    private boolean leaderOrders() throws IOException {
        return new ClusterFeatures(ManagerFeatures.level(api)).changesServicesTogether();
    }

    private List<List<String>> submit(Action action, List<ServiceTarget> services) throws IOException {
        if (services.isEmpty()) {
            return List.of();
        }
        ServiceChange change = new ServiceChange(
                services.stream().map(ServiceTarget::id).toList(),
                action,
                graceSeconds == null ? null : graceSeconds.longValue(),
                dryRun);
        return api.call(ServiceRoutes.CHANGE.at().withBody(change)).stages().stream()
                .map(ServiceChange.Stage::services)
                .toList();
    }
}
