package io.skep.provision.recover;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.http.ApiClient;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Waits until the apps of a recovered cluster answer.
 *
 * @param stacks selects stacks and single services by name
 * @param projects selects projects by name
 * @param restoredProjects those that a node has to report
 */
record AppAnswers(ApiClient api, Predicate<String> stacks, Predicate<String> projects, Set<String> restoredProjects) {
    private static final Duration POLL_PERIOD = Duration.ofMillis(500);

    /** Fails unless the restored node has registered in time. */
    static void awaitReady(ApiClient api, String nodeId, Duration timeout) throws IOException, InterruptedException {
        var _ = PollLoop.every(POLL_PERIOD).until(attempt -> {
            if (api.get("/nodes/" + nodeId).text("Status", "State").equals("ready")) {
                return Optional.of(true);
            } else if (POLL_PERIOD.multipliedBy(attempt).compareTo(timeout) > 0) {
                throw new IOException(
                        "the cluster is restored, but this node is not ready; see \"skep status\", and run this command again");
            }
            return Optional.empty();
        });
    }

    /** Returns why apps do not answer, by name. */
    Map<String, String> await(Duration timeout) throws IOException, InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        return PollLoop.every(POLL_PERIOD).until(_ -> {
            Map<String, String> silent = silent();
            return silent.isEmpty() || System.nanoTime() - end >= 0 ? Optional.of(silent) : Optional.empty();
        });
    }

    private Map<String, String> silent() throws IOException {
        Set<String> waiting = api.list("/services?status=true").stream()
                .filter(service -> !service.has("JobStatus")
                        && service.number("ServiceStatus", "RunningTasks")
                                < service.number("ServiceStatus", "DesiredTasks"))
                .map(service -> service.text("Spec", "Name"))
                .collect(Collectors.toSet());
        Map<String, String> silent = new TreeMap<>();
        for (AppSummary app : api.call(AppRoutes.LIST.at())) {
            AppSummary.Health health = app.health();
            if (health != null
                    && stacks.test(app.name())
                    && (isFailing(health)
                            || (health.state() == AppAvailability.State.PLANNED
                                    && app.services().stream().anyMatch(waiting::contains)))) {
                silent.put(
                        app.name(),
                        (health.cause().isEmpty() ? "it is still starting" : health.cause()) + "; see: skep why "
                                + app.name());
            }
        }
        List<ProjectSummary> reported = api.call(AppRoutes.PROJECTS.at());
        restoredProjects.stream()
                .filter(name ->
                        reported.stream().noneMatch(project -> project.name().equals(name)))
                .forEach(name -> silent.put(name, "its node has not reported it yet"));
        for (ProjectSummary project : reported) {
            boolean starting = project.containers().stream()
                    .anyMatch(container -> container.state() == ProjectSummary.MemberState.STARTING);
            if (projects.test(project.name()) && (starting || isFailing(project.health()))) {
                silent.put(
                        project.name(),
                        (starting ? "it is still starting" : project.health().cause()) + "; see: skep why "
                                + project.reference());
            }
        }
        return silent;
    }

    /** An app that runs again need not wait for the end of its incident. */
    private static boolean isFailing(AppSummary.Health health) {
        CurrentState current = health.current();
        return (current == null || current.recoveringSince() == null)
                && health.state() != AppAvailability.State.UP
                && health.state() != AppAvailability.State.PLANNED;
    }
}
