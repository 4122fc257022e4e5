package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Checks the task history of each slot: the newest tasks are kept, up to the retention limit. */
public final class HistoryRules {
    private static final String RULE = "task history";

    private HistoryRules() {}

    /** Returns how many tasks a slot keeps, or a negative number for all. */
    private static long limit(ClusterState state, Service service) {
        long attempts = service.getSpec().getTask().getRestart().getMaxAttempts();
        Cluster cluster = Objects.requireNonNull(state.cluster());
        return attempts > 0
                ? attempts + 1
                : cluster.getSpec().getOrchestration().getTaskHistoryRetentionLimit();
    }

    static void check(
            ViolationRecorder verdict, CommittedChange change, Service service, List<CommittedChange.OfTask> tasks) {
        for (CommittedChange.OfTask each : tasks) {
            if (each.after() == null && !change.rolledBack(service) && !ScheduleRules.isScheduled(service)) {
                String wrong = wrongRemoval(change, service, each.task());
                if (wrong != null) {
                    throw verdict.violation(RULE, Invariants.describe(each.task()) + " is removed " + wrong);
                }
            }
        }
    }

    private static @Nullable String wrongRemoval(CommittedChange change, Service service, Task removed) {
        if (TaskPredicates.isJob(service)
                && TaskPredicates.is(removed, TaskState.COMPLETE)
                && TaskPredicates.isCurrentIteration(service, removed)
                && removed.getDesiredState() != TaskState.REMOVE) {
            return "although it records a completion of the current job iteration";
        }
        List<Task> before = TaskPredicates.inSlot(change.before(), service, removed);
        List<Task> after = TaskPredicates.inSlot(change.after(), service, removed);
        List<Task> stay = after.stream()
                .filter(task -> task.getDesiredState() != TaskState.REMOVE
                        && change.before().tasks().get(task.getId()) != null)
                .toList();
        // Otherwise the task is removed with its slot, or is a replacement that a job no longer needs.
        boolean trimmed = !stay.isEmpty()
                && removed.getDesiredState() != TaskState.REMOVE
                && removed.getDesiredState() != TaskState.READY;
        if (!trimmed) {
            return null;
        }
        long limit = limit(change.after(), service);
        long alsoGone = before.stream()
                .filter(task -> task.getDesiredState() == TaskState.REMOVE || task.getDesiredState() == TaskState.READY)
                .filter(task -> change.after().tasks().get(task.getId()) == null)
                .count();
        if (limit < 0 || after.size() + alsoGone < limit) {
            return "and leaves " + after.size() + " tasks, with a limit of " + limit;
        }
        boolean settled = after.stream().anyMatch(TaskPredicates::isLive)
                && Stream.concat(before.stream(), after.stream())
                        .noneMatch(task -> task.getDesiredState() == TaskState.READY);
        for (Task task : stay) {
            if (settled
                    && isPlainHistory(service, task)
                    && TaskPredicates.createdAt(task).isBefore(TaskPredicates.createdAt(removed))) {
                return "before the older " + Invariants.describe(task);
            }
        }
        return null;
    }

    /** Returns whether a terminated task is needed neither to record a job's completion nor to count restarts. */
    private static boolean isPlainHistory(Service service, Task task) {
        boolean done = TaskPredicates.isJob(service)
                && TaskPredicates.is(task, TaskState.COMPLETE)
                && TaskPredicates.isCurrentIteration(service, task);
        boolean counted = task.getSpec().getRestart().getMaxAttempts() > 0 && TaskPredicates.endedByItself(task);
        return TaskPredicates.isTerminal(task) && !done && !counted;
    }

    /** Describes task history that should have been removed by convergence, or returns null. */
    public static @Nullable String missing(ClusterState state, Service service) {
        long limit = ScheduleRules.isScheduled(service) ? -1 : limit(state, service);
        for (List<Task> slot : TaskPredicates.slots(state, service).values()) {
            Instant newest = slot.stream()
                    .map(TaskPredicates::createdAt)
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
            // The newest task may record a failed update, and one more that the slot must not be restarted.
            long spare = slot.stream()
                            .filter(task -> isPlainHistory(service, task)
                                    && TaskPredicates.createdAt(task).isBefore(newest))
                            .count()
                    - (slot.stream().anyMatch(TaskPredicates::isLive) ? 0 : 1);
            if (limit >= 0 && slot.size() > limit && spare > 0) {
                return "the slot of " + Invariants.describe(slot.getFirst()) + " has " + slot.size()
                        + " tasks, with a limit of " + limit;
            }
            for (Task task : slot) {
                if (task.getDesiredState() == TaskState.REMOVE
                        && (TaskPredicates.isTerminal(task) || task.getNodeId().isEmpty())) {
                    return Invariants.describe(task) + " is not removed";
                }
            }
        }
        return null;
    }
}
