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
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Derives the deployment phase of one service from successive observations. */
final class ServiceWatch {
    private static final int FAILURES_MAX = 3;
    private static final Duration MONITOR_DEFAULT = Duration.ofSeconds(5);
    private static final Pattern WAITING = Pattern.compile(": waiting for (?:the dependencies of )?service ([\\w-]+)");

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
    private JsonView lastFailure = JsonView.EMPTY;
    private Phase phase = Phase.STARTING;
    private String status = "";
    private boolean lacksRestartPolicy;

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

    /** Returns the service that the tasks wait for, or the empty string. */
    String awaitedService() {
        Matcher waiting = WAITING.matcher(status);
        return phase != Phase.FAILED && waiting.find() ? waiting.group(1) : "";
    }

    /** Whether the status already names the fix, so that the generic restart hints would mislead. */
    boolean isSelfExplanatory() {
        return lacksRestartPolicy;
    }

    /** Resets the failure counts, because tasks may have failed only while another service was not up yet. */
    void forgiveFailures() {
        if (phase == Phase.FAILED && !failuresBySlot.isEmpty() && !lacksRestartPolicy) {
            phase = Phase.STARTING;
        }
        failuresBySlot.clear();
    }

    void removed() {
        set(Phase.FAILED, "the service was removed");
    }

    void observe(DeployedService service, Instant now) {
        String restart = service.spec().text(SpecEdits.TASK, "RestartPolicy", "Condition");
        for (JsonView task : service.tasks()) {
            // A stopped task has the state "shutdown", not "complete". Ignore outdated tasks, which may just have
            // exited.
            boolean exited = state(task).equals("complete")
                    && !service.isJob()
                    && !restart.matches("none|on-failure")
                    && service.upToDate().contains(task.text("ID"));
            if ((hasFailed(task) || exited)
                    && !earlierTasks.contains(task.text("ID"))
                    && failedTasks.add(task.text("ID"))) {
                if (exited && restart.isEmpty()) {
                    lacksRestartPolicy = true;
                }
                failuresBySlot.merge(service.slot(task), 1, Integer::sum);
                lastFailure = task;
            }
        }
        String update = service.updateState();
        if (service.isScheduled()) {
            set(Phase.READY, service.idleState());
        } else if (lacksRestartPolicy) {
            set(
                    Phase.FAILED,
                    "it exited with 0, and is restarted for ever because it has no restart policy; add restart: \"no\""
                            + " if it should run once, or restart: always");
        } else if (update.endsWith("paused") || (changed && update.equals("rollback_completed"))) {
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
        if (state(lastFailure).equals("complete")) {
            return "; it exited with 0, and its restart policy restarts it";
        }
        return lastFailure.value() == null ? "" : "; last error: " + lastFailure.text("Status", "Err");
    }

    private void set(Phase next, String text) {
        phase = next;
        status = text;
    }
}
