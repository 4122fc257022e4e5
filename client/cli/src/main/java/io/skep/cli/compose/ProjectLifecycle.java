package io.skep.cli.compose;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceOrder;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.TaskProgress;
import io.skep.cli.service.TaskWaitOptions;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployedService;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Stops a project's services or takes them down, and sends the other changes of their state. */
final class ProjectLifecycle {
    private final ComposeSession session;
    private final ServiceRoutes.StateQuery query;

    /** @param graceSeconds replaces the services' stop grace period; negative for no limit */
    ProjectLifecycle(ComposeSession session, @Nullable Integer graceSeconds) {
        this.session = session;
        this.query = new ServiceRoutes.StateQuery(
                graceSeconds == null ? "" : graceSeconds < 0 ? "999999" : graceSeconds.toString());
    }

    /** Stops services, each before those that it depends on. */
    void stop(List<ServiceTarget> services) throws IOException, InterruptedException {
        end(ServiceRoutes.STOP, "stop", services, name -> TaskProgress.ofStop(session.api(), name));
    }

    void takeDown(List<ServiceTarget> services) throws IOException, InterruptedException {
        if (!services.isEmpty() && !session.api().features().allDeployments()) {
            throw new IOException(
                    "removing a service's containers needs feature level 7 on all managers; upgrade Skep on them, or run skep compose stop, which keeps the ports");
        }
        if (!session.dryRun()) {
            session.api()
                    .confirmRemoval(
                            services.stream().map(ServiceTarget::service).toList());
        }
        end(ServiceRoutes.DOWN, "take down", services, name -> TaskProgress.ofDown(session.api(), name));
    }

    private void end(
            ApiRoute<ServiceRoutes.StateQuery, ?, ?> route,
            String action,
            List<ServiceTarget> services,
            TaskWaitOptions.Probe probe)
            throws IOException, InterruptedException {
        // A restricted path goes last, or the route of a shorter one would get its requests in the meantime.
        List<ServiceTarget> deferred = new ArrayList<>();
        for (List<ServiceTarget> stage : ServiceOrder.stages(services).reversed()) {
            for (ServiceTarget service : stage) {
                if (session.dryRun()) {
                    send(route, action, service);
                } else if (!session.api()
                        .sendUnlessWidening(ApiRequest.of(route.at(service.id()).withQuery(query)))) {
                    deferred.add(service);
                }
            }
            await(stage.stream().filter(service -> !deferred.contains(service)).toList(), probe);
        }
        for (ServiceTarget service : deferred) {
            send(route, action, service);
            await(List.of(service), probe);
        }
    }

    void send(ApiRoute<ServiceRoutes.StateQuery, ?, ?> route, String action, ServiceTarget service) throws IOException {
        if (session.dryRun()) {
            session.progress("Would " + action + " " + service.name());
        } else {
            session.api().call(route.at(service.id()).withQuery(query));
        }
    }

    /** Returns whether all of a service's containers have ended, and nothing is going to start another. */
    static boolean hasExited(ServiceTarget service, List<ListedContainer> containers) {
        List<ListedContainer> own = replicas(containers, service.name());
        return !own.isEmpty()
                && !isScheduled(service)
                && own.stream().allMatch(each -> !each.replaced() && DeployedService.hasEnded(each.task()));
    }

    private static boolean isScheduled(ServiceTarget service) {
        return !service.service()
                .text("Spec", "Labels", SkepLabel.SCHEDULE.key())
                .isBlank();
    }

    static List<ListedContainer> replicas(List<ListedContainer> containers, String service) {
        return containers.stream()
                .filter(each -> !each.isOneOff() && each.owner().name().equals(service))
                .toList();
    }

    void awaitStopped(List<ServiceTarget> services) throws IOException, InterruptedException {
        await(services, name -> TaskProgress.ofStop(session.api(), name));
    }

    private void await(List<ServiceTarget> services, TaskWaitOptions.Probe probe)
            throws IOException, InterruptedException {
        if (!session.dryRun()) {
            new TaskWaitOptions(0)
                    .await(
                            session.terminal(),
                            session::progress,
                            services.stream().map(ServiceTarget::name).toList(),
                            "stopping",
                            probe);
        }
    }
}
