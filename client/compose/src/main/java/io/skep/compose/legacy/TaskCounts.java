package io.skep.compose.legacy;

import static io.skep.compose.deploy.DeployedService.state;

import io.skep.apitypes.stack.DeploymentProgress;
import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.ServiceWaiter;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Stands in for the progress report of managers that have none, by counting the tasks of services. */
final class TaskCounts implements ServiceWaiter.Source {
    private static final int FAILURES_MAX = 3;
    private static final Duration MONITOR_DEFAULT = Duration.ofSeconds(5);

    private final StackApi api;
    private final String stack;
    private final boolean forward;
    /** The tasks whose state says nothing about the changes. */
    private final Set<String> settled;

    private final Map<String, Instant> runningSince = new HashMap<>();
    private final Set<String> forgivenTasks = new HashSet<>();
    private final Set<String> cameUp = new HashSet<>();

    /** @param forward whether a service that has rolled back counts as failed */
    TaskCounts(StackApi api, String stack, Map<String, DeployedService> before, boolean forward) {
        this.forward = forward;
        this.api = api;
        this.stack = stack;
        this.settled = settledTasks(before);
    }

    /** Returns the IDs of running and terminated tasks, whose state cannot be attributed to a later change. */
    private static Set<String> settledTasks(Map<String, DeployedService> services) {
        return services.values().stream()
                .flatMap(service -> service.tasks().stream())
                .filter(task -> DeployedService.hasEnded(task) || state(task).equals("running"))
                .map(task -> task.text("ID"))
                .collect(Collectors.toSet());
    }

    @Override
    public DeploymentProgress report(List<String> names, String since) throws IOException {
        Map<String, DeployedService> services = DeployedService.list(api, stack);
        List<ServiceState> entries = new ArrayList<>();
        for (String name : names) {
            DeployedService service = services.get(name);
            if (service != null) {
                entries.add(describe(name, service));
            }
        }
        // A task may fail only because another service is not up yet.
        boolean forgiven = entries.stream()
                .anyMatch(entry -> !entry.problem().isEmpty()
                        && !entry.failed()
                        && !entry.blocked()
                        && entry.failedTask().isEmpty());
        if (cameUp.addAll(entries.stream()
                .filter(entry -> entry.problem().isEmpty())
                .map(entry -> entry.name())
                .toList())) {
            forgiven = true;
            services.values().stream()
                    .flatMap(service -> service.tasks().stream())
                    .filter(DeployedService::hasEnded)
                    .forEach(task -> forgivenTasks.add(task.text("ID")));
        }
        if (forgiven) {
            entries.replaceAll(entry -> new ServiceState(
                    entry.name(),
                    entry.status(),
                    entry.problem(),
                    null,
                    false,
                    entry.blocked(),
                    entry.failedTask(),
                    entry.started(),
                    entry.ready(),
                    entry.portConflicts()));
        }
        return new DeploymentProgress("", "", entries);
    }

    private ServiceState describe(String name, DeployedService service) {
        String restart = service.spec().text(SpecEdits.TASK, "RestartPolicy", "Condition");
        boolean mayComplete = service.isJob()
                || restart.matches("none|on-failure")
                || (restart.isEmpty()
                        && service.spec()
                                .text("Labels", SkepLabel.COMPOSE.key())
                                .equals("true"));
        List<JsonView> failed = service.tasks().stream()
                .filter(task -> !settled.contains(task.text("ID"))
                        && (DeployedService.hasFailed(task)
                                || (!mayComplete && state(task).equals("complete"))))
                .toList();
        List<JsonView> tasks = service.newestTasks().stream()
                .filter(task -> service.upToDate().contains(task.text("ID")))
                .toList();
        List<JsonView> up = tasks.stream()
                .filter(task -> (mayComplete && state(task).equals("complete"))
                        || (!service.isJob()
                                && state(task).equals("running")
                                && task.text("DesiredState").equals("running")))
                .toList();
        String mode = DeployedService.mode(service.spec());
        long wanted = mode.startsWith("Global")
                ? service.newestTasks().stream()
                        .filter(task ->
                                up.contains(task) || !task.text("DesiredState").equals("shutdown"))
                        .count()
                : service.spec().number("Mode", mode, service.isJob() ? "TotalCompletions" : "Replicas");
        String obstacle = tasks.stream()
                .filter(task -> state(task).equals("pending"))
                .map(task -> task.text("Status", "Err"))
                .findFirst()
                .orElse("");
        String update = service.updateState();
        boolean reverted = forward && update.equals("rollback_completed") && !failed.isEmpty();
        boolean gaveUp = update.endsWith("paused") || reverted || service.hasGivenUp();
        boolean stable = up.stream().filter(task -> !isStable(service, task)).count() == 0;
        boolean healthy = service.isScheduled()
                || (up.size() >= wanted && stable && !gaveUp && !update.matches("updating|rollback_started"));
        String status = service.isScheduled()
                ? service.idleState()
                : up.size() + "/" + wanted + (service.isJob() ? " completed" : " running")
                        + (obstacle.isEmpty() ? "" : ": " + obstacle);
        long crashes = failed.stream()
                .filter(task -> !forgivenTasks.contains(task.text("ID")))
                .count();
        JsonView last = failed.isEmpty() ? JsonView.EMPTY : failed.getLast();
        String error = state(last).equals("complete") ? "it exited with 0" : last.text("Status", "Err");
        return new ServiceState(
                name,
                status,
                healthy ? "" : failed.isEmpty() ? status : "failed: " + error,
                null,
                gaveUp || (up.size() < wanted && crashes >= FAILURES_MAX * (wanted - up.size())),
                obstacle.startsWith("waiting for"),
                last.text("ID"),
                healthy,
                healthy,
                List.of());
    }

    private boolean isStable(DeployedService service, JsonView task) {
        long monitorNanos = service.spec().number("UpdateConfig", "Monitor");
        Instant now = Instant.now();
        return state(task).equals("complete")
                || settled.contains(task.text("ID"))
                || runningSince
                        .computeIfAbsent(task.text("ID"), _ -> now)
                        .plus(monitorNanos > 0 ? Duration.ofNanos(monitorNanos) : MONITOR_DEFAULT)
                        .isBefore(now);
    }
}
