package io.skep.cli.service;

import io.skep.apitypes.service.ServiceChange;
import io.skep.apitypes.service.ServiceChange.Action;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Has the leader start, stop or take down services. */
public final class ServiceLifecycle {
    /** Waits for the tasks of the named services. */
    @FunctionalInterface
    public interface StageWait {
        void await(List<String> names) throws IOException, InterruptedException;
    }

    private final ApiClient api;
    private final Function<ServiceTarget, String> reference;
    private final @Nullable Integer graceSeconds;
    private final boolean dryRun;

    /**
     * @param reference a service's name or ID for the requests, which the audit log shows as given
     * @param graceSeconds replaces the services' stop grace period
     */
    public ServiceLifecycle(
            ApiClient api, Function<ServiceTarget, String> reference, @Nullable Integer graceSeconds, boolean dryRun) {
        this.api = api;
        this.reference = reference;
        this.graceSeconds = graceSeconds;
        this.dryRun = dryRun;
    }

    /** Starts services and their stopped dependencies, and returns all their names. Each task waits for its turn. */
    List<String> start(List<ServiceTarget> services, List<ServiceTarget> all) throws IOException {
        // The request names the dependencies too, so that each has its entry in the audit log.
        List<ServiceTarget> ordered = ServiceOrder.stages(ServiceOrder.withStoppedDependencies(services, all)).stream()
                .flatMap(List::stream)
                .toList();
        return submit(Action.START, ordered).stream().flatMap(List::stream).toList();
    }

    /** Stops services, each before those that it depends on. A dry run only passes the names to the wait. */
    public void stop(List<ServiceTarget> services, StageWait wait) throws IOException, InterruptedException {
        end(Action.STOP, services, wait);
    }

    public void takeDown(List<ServiceTarget> services, StageWait wait) throws IOException, InterruptedException {
        end(Action.DOWN, services, wait);
    }

    private void end(Action action, List<ServiceTarget> services, StageWait wait)
            throws IOException, InterruptedException {
        List<List<ServiceTarget>> stages = ServiceOrder.stages(services).reversed();
        for (List<String> stage :
                submit(action, stages.stream().flatMap(List::stream).toList())) {
            wait.await(stage);
        }
    }

    private List<List<String>> submit(Action action, List<ServiceTarget> services) throws IOException {
        if (services.isEmpty()) {
            return List.of();
        }
        ServiceChange change = new ServiceChange(
                services.stream().map(reference).toList(),
                action,
                graceSeconds == null ? null : graceSeconds.longValue(),
                dryRun);
        return api.call(ServiceRoutes.CHANGE.at().withBody(change)).stages().stream()
                .map(ServiceChange.Stage::services)
                .toList();
    }
}
