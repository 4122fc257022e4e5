package io.skep.cli.compose;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceLifecycle;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.TaskProgress;
import io.skep.cli.service.TaskWaitOptions;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployedService;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Stops a project's services or takes them down, and sends the other changes of their state. */
final class ProjectLifecycle {
    private final ComposeSession session;
    private final @Nullable Integer graceSeconds;

    /** @param graceSeconds replaces the services' stop grace period; negative for no limit */
    ProjectLifecycle(ComposeSession session, @Nullable Integer graceSeconds) {
        this.session = session;
        this.graceSeconds = graceSeconds != null && graceSeconds < 0 ? Integer.valueOf(999_999) : graceSeconds;
    }

    /** Stops services, each before those that it depends on. */
    void stop(List<ServiceTarget> services) throws IOException, InterruptedException {
        lifecycle().stop(services, stage -> await("stop", stage, name -> TaskProgress.ofStop(session.api(), name)));
    }

    void takeDown(List<ServiceTarget> services) throws IOException, InterruptedException {
        if (!session.dryRun()) {
            session.api()
                    .confirmRemoval(
                            services.stream().map(ServiceTarget::service).toList());
        }
        lifecycle()
                .takeDown(
                        services, stage -> await("take down", stage, name -> TaskProgress.ofDown(session.api(), name)));
    }

    private ServiceLifecycle lifecycle() {
        return new ServiceLifecycle(session.api(), ServiceTarget::id, graceSeconds, session.dryRun());
    }

    void send(ApiRoute<ServiceRoutes.StateQuery, ?, ?> route, String action, ServiceTarget service) throws IOException {
        if (session.dryRun()) {
            session.progress("Would " + action + " " + service.name());
        } else {
            session.api()
                    .call(route.at(service.id())
                            .withQuery(new ServiceRoutes.StateQuery(Objects.toString(graceSeconds, ""))));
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
        if (!session.dryRun()) {
            await(
                    "stop",
                    services.stream().map(ServiceTarget::name).toList(),
                    name -> TaskProgress.ofStop(session.api(), name));
        }
    }

    /** Waits for the services, or lists them in a dry run. */
    private void await(String action, List<String> services, TaskWaitOptions.Probe probe)
            throws IOException, InterruptedException {
        if (session.dryRun()) {
            services.forEach(service -> session.progress("Would " + action + " " + service));
        } else {
            new TaskWaitOptions(0).await(session.terminal(), session::progress, services, "stopping", probe);
        }
    }
}
