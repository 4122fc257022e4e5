package io.skep.compose.deploy;

import static io.skep.compose.deploy.DeployedService.hasEnded;
import static io.skep.compose.deploy.DeployedService.hasFailed;
import static io.skep.compose.deploy.DeployedService.state;

import io.skep.common.JsonView;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Judges one service of a deployment from successive observations. */
final class ServiceWatch {
    private static final int FAILURES_MAX = 3;
    private static final Duration MONITOR_DEFAULT = Duration.ofSeconds(5);

    enum Phase {
        STARTING,
        READY,
        /** Its remaining tasks cannot be scheduled now. */
        BLOCKED,
        FAILED
    }

    private final boolean changed;
    private final Set<String> earlierTasks;
    private final Map<String, Instant> runningSince = new HashMap<>();
    private final Set<String> failedTasks = new HashSet<>();
    private final Map<String, Integer> failuresBySlot = new HashMap<>();
    private JsonView lastFailure = new JsonView(null);
    private Phase phase = Phase.STARTING;
    private String status = "";

    /** @param changed whether this deployment updated the service, so that a rollback means that it failed */
    ServiceWatch(boolean changed, Set<String> earlierTasks) {
        this.changed = changed;
        this.earlierTasks = earlierTasks;
    }

    Phase phase() {
        return phase;
    }

    /** Returns a line for the user. */
    String status() {
        return status;
    }

    /** Returns the task that failed last, or an empty view. */
    JsonView lastFailure() {
        return lastFailure;
    }

    /** Tasks may have failed only because another service was not up yet. */
    void forgiveFailures() {
        if (phase == Phase.FAILED && !failuresBySlot.isEmpty()) {
            phase = Phase.STARTING;
        }
        failuresBySlot.clear();
    }

    void removed() {
        set(Phase.FAILED, "the service was removed");
    }

    void observe(DeployedService service, Instant now) {
        for (JsonView task : service.tasks()) {
            if (hasFailed(task) && !earlierTasks.contains(task.text("ID")) && failedTasks.add(task.text("ID"))) {
                failuresBySlot.merge(service.slot(task), 1, Integer::sum);
                lastFailure = task;
            }
        }
        String update = service.updateState();
        if (service.isScheduled()) {
            set(Phase.READY, "scheduled");
        } else if (update.equals("paused") || (changed && update.matches("rollback_(completed|paused)"))) {
            set(
                    Phase.FAILED,
                    update.equals("rollback_completed")
                            ? "the update failed, and was rolled back"
                            : service.service().text("UpdateStatus", "Message"));
        } else if (service.hasGivenUp()) {
            set(Phase.FAILED, "a task failed, and is not restarted" + failure());
        } else {
            judgeTasks(service, now);
        }
    }

    private void judgeTasks(DeployedService service, Instant now) {
        List<JsonView> tasks = service.newestTasks().stream()
                .filter(task -> service.upToDate().contains(task.text("ID")))
                .toList();
        String mode = DeployedService.mode(service.spec());
        boolean mayComplete = service.isJob()
                || service.spec()
                        .text(SpecEdits.TASK, "RestartPolicy", "Condition")
                        .matches("none|on-failure");
        long completed = mayComplete
                ? tasks.stream().filter(task -> state(task).equals("complete")).count()
                : 0;
        List<JsonView> running = service.isJob()
                ? List.of()
                : tasks.stream()
                        .filter(task -> state(task).equals("running")
                                && task.text("DesiredState").equals("running"))
                        .toList();
        // The task counts of the API leave out a node whose task waits for its restart delay.
        long desired = mode.startsWith("Global")
                ? service.newestTasks().stream()
                        .filter(task -> !task.text("DesiredState").equals("shutdown")
                                || (mayComplete && state(task).equals("complete")))
                        .count()
                : service.spec().number("Mode", mode, service.isJob() ? "TotalCompletions" : "Replicas");
        long monitorNanos = service.spec().number("UpdateConfig", "Monitor");
        Instant stableBefore = now.minus(monitorNanos > 0 ? Duration.ofNanos(monitorNanos) : MONITOR_DEFAULT);
        running.forEach(task ->
                runningSince.putIfAbsent(task.text("ID"), earlierTasks.contains(task.text("ID")) ? Instant.MIN : now));
        boolean stable = running.stream()
                .allMatch(
                        task -> runningSince.getOrDefault(task.text("ID"), now).isBefore(stableBefore));
        boolean updating = service.updateState().matches("updating|rollback_started");
        String counts = service.isJob() || (completed > 0 && running.isEmpty())
                ? completed + "/" + desired + " completed"
                : running.size() + "/" + desired + " running";
        String obstacle = tasks.stream()
                .filter(task -> !hasEnded(task))
                .map(task -> task.text("Status", "Err"))
                .filter(error -> !error.isEmpty())
                .sorted()
                .findFirst()
                .orElse("");
        if (running.size() + completed >= desired) {
            set(
                    stable && !updating ? Phase.READY : Phase.STARTING,
                    counts + (stable && !updating ? "" : ", verifying"));
        } else if (service.updateState().equals("rollback_started")) {
            set(Phase.STARTING, "rolling back" + failure());
        } else if (failuresBySlot.values().stream().anyMatch(count -> count >= FAILURES_MAX)) {
            set(Phase.FAILED, "a task failed " + FAILURES_MAX + " times" + failure());
        } else if (!obstacle.isEmpty()) {
            set(
                    service.tasks().stream().anyMatch(task -> isInTransit(service, task))
                            ? Phase.STARTING
                            : Phase.BLOCKED,
                    counts + ": " + obstacle);
        } else {
            set(Phase.STARTING, counts + failure());
        }
    }

    /** Whether a node is starting or stopping the task, or running it as part of a job. */
    private static boolean isInTransit(DeployedService service, JsonView task) {
        boolean settled =
                state(task).equals("running") && task.text("DesiredState").equals("running") && !service.isJob();
        return !hasEnded(task) && !settled && !state(task).equals("pending");
    }

    private String failure() {
        return lastFailure.value() == null ? "" : "; last error: " + lastFailure.text("Status", "Err");
    }

    private void set(Phase next, String text) {
        phase = next;
        status = text;
    }
}
