package io.skep.cli.compose;

import io.skep.cli.ps.ContainerListing;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceOrder;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.TaskProgress;
import io.skep.cli.service.TaskProgress.Outcome;
import io.skep.cli.service.TaskWaitOptions;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployedService;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Tells whether a service's containers have started, which is earlier than its tasks count as running. */
final class ContainerStartProbe implements TaskWaitOptions.Probe {
    private final ComposeSession session;
    private final Set<String> earlier;
    private final boolean untilHealthy;

    /** @param earlier the containers that have to be replaced */
    ContainerStartProbe(ComposeSession session, List<ListedContainer> earlier, boolean untilHealthy) {
        this.session = session;
        this.earlier = earlier.stream().map(each -> each.task().text("ID")).collect(Collectors.toSet());
        this.untilHealthy = untilHealthy;
    }

    @Override
    public TaskProgress read(String name) throws IOException {
        List<ListedContainer> all = ContainerListing.ofStack(session.api(), session.name());
        for (ListedContainer container : ProjectLifecycle.replicas(all, name)) {
            if (container.service().flag("Stopped")) {
                return new TaskProgress(Outcome.FAILED, "another command has stopped it");
            }
            if (ProjectLifecycle.isScheduled(container.owner())) {
                return new TaskProgress(Outcome.DONE, "scheduled");
            }
            String failure = failure(container, untilHealthy);
            if (!failure.isEmpty()) {
                return new TaskProgress(Outcome.FAILED, failure);
            }
            if (!hasStarted(container)) {
                return waiting(container, all);
            }
        }
        return new TaskProgress(Outcome.DONE, "started");
    }

    private boolean hasStarted(ListedContainer container) {
        String state = DeployedService.state(container.task());
        boolean ready = untilHealthy
                ? state.equals("running")
                        && !container.service().has("JobStatus")
                        && !container.health().equals("starting")
                : state.matches("running|failed") || !container.health().isEmpty();
        return !isEarlier(container) && (ready || state.equals("complete"));
    }

    private TaskProgress waiting(ListedContainer container, List<ListedContainer> all) {
        if (isEarlier(container)
                && container.service().text("UpdateStatus", "State").endsWith("paused")) {
            return new TaskProgress(Outcome.FAILED, container.service().text("UpdateStatus", "Message"));
        }
        List<ServiceTarget> needed = ServiceOrder.withDependencies(
                List.of(container.owner()),
                all.stream().map(ListedContainer::owner).distinct().toList());
        for (ListedContainer other : all) {
            // The leader holds the task for as long as such a dependency fails.
            if (!other.isOneOff()
                    && !other.replaced()
                    && !other.service().flag("Stopped")
                    && !failure(other, true).isEmpty()
                    && needed.stream().anyMatch(each -> awaitsSuccess(each, other.owner()))) {
                return new TaskProgress(Outcome.FAILED, "dependency " + other.name() + " " + failure(other, true));
            }
        }
        String reason = isEarlier(container) ? "" : container.task().text("Status", "Err");
        return new TaskProgress(Outcome.PENDING, reason.isEmpty() ? "starting" : reason);
    }

    private static boolean awaitsSuccess(ServiceTarget service, ServiceTarget other) {
        return Stream.of(service.service()
                        .text("Spec", "Labels", SkepLabel.DEPENDS_ON.key())
                        .split(",", -1))
                .anyMatch(entry -> entry.startsWith(other.name() + ":") && !entry.endsWith("?"));
    }

    /** Returns why a container has failed, or an empty string. */
    private String failure(ListedContainer container, boolean needsHealth) {
        if (isEarlier(container)) {
            return "";
        }
        if (DeployedService.hasFailed(container.task())
                && (needsHealth || container.state().equals("created"))) {
            return "failed: " + container.task().text("Status", "Err");
        }
        return needsHealth && container.health().equals("unhealthy") ? "is unhealthy" : "";
    }

    private boolean isEarlier(ListedContainer container) {
        return earlier.contains(container.task().text("ID"));
    }
}
