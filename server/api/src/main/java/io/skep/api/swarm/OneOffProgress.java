package io.skep.api.swarm;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.service.OneOffReport;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.oneoff.OneOffSupervisor;
import io.skep.store.ClusterState;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Describes a one-off task to its client, and decides when it has waited long enough. Not thread-safe. */
final class OneOffProgress {
    /** For an obstacle that needs a user's action. A crashing service releases its volumes within this time. */
    private static final Duration BLOCKED_MAX = Duration.ofSeconds(5);

    private static final Duration WAITING_MAX = Duration.ofMinutes(2);

    private static final Pattern PLAIN_EXIT = Pattern.compile("(task: non-zero exit \\(\\d+\\))?");

    private final String taskId;
    private String obstacle = "";
    private long obstacleSinceNanos;
    private String error = "";

    OneOffProgress(String taskId) {
        this.taskId = taskId;
    }

    boolean hasFailed() {
        return !error.isEmpty();
    }

    OneOffReport describe(ClusterState state, long nowNanos) {
        Task task = state.tasks().get(taskId);
        TaskStatus status = task == null ? TaskStatus.getDefaultInstance() : task.getStatus();
        if (!status.getErr().equals(obstacle)) {
            obstacle = status.getErr();
            obstacleSinceNanos = nowNanos;
        }
        Duration waited = Duration.ofNanos(nowNanos - obstacleSinceNanos);
        error = error(state, task, waited);
        boolean exited = task != null && TaskStates.terminatedOnItsOwn(task);
        boolean waiting = !exited && error.isEmpty() && !obstacle.isEmpty() && waited.compareTo(BLOCKED_MAX) > 0;
        return new OneOffReport(
                taskId,
                status.getState().name().toLowerCase(Locale.ROOT),
                status.getContainer().getContainerId(),
                error,
                exited ? status.getContainer().getExitCode() : null,
                waiting ? obstacle : "",
                waiting ? TaskWaits.of(status).reason() : null);
    }

    private String error(ClusterState state, @Nullable Task task, Duration waited) {
        if (task == null || task.getDesiredState() == TaskState.REMOVE) {
            return "the command was stopped, because its client was silent for " + OneOffSupervisor.LEASE.toSeconds()
                    + " s or lost its access";
        }
        if (TaskStates.terminatedOnItsOwn(task)) {
            return PLAIN_EXIT.matcher(obstacle).matches() ? "" : obstacle;
        }
        if (!TaskStates.isDesired(task)) {
            return "the command was stopped, because "
                    + Objects.requireNonNullElse(
                            OneOffSupervisor.stopReason(state, task),
                            "one of its volumes or its network namespace was taken out of use");
        }
        if (TaskStates.isTerminal(task)) {
            return "the command was stopped by its node: " + task.getStatus().getMessage();
        }
        TaskWait wait = TaskWaits.of(task.getStatus());
        boolean occupied =
                wait.reason() == WaitingReason.OTHER_WRITER || wait.reason() == WaitingReason.PREDECESSOR_WRITES;
        if (obstacle.isEmpty() || waited.compareTo(wait.isTemporary() ? WAITING_MAX : BLOCKED_MAX) < 0) {
            return "";
        }
        return "the command cannot start: "
                + (occupied
                        ? wait.cause() + "; use skep exec, or stop the writer first, as in: skep stop "
                                + task.getServiceAnnotations().getName()
                        : obstacle);
    }
}
