package io.skep.simulation;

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
final class HistoryRules {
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

    static void check(Verdict verdict, Change change, Service service, List<Change.OfTask> tasks) {
        for (Change.OfTask each : tasks) {
            if (each.after() == null && !change.rolledBack(service)) {
                String wrong = wrongRemoval(change, service, each.task());
                if (wrong != null) {
                    throw verdict.broken(RULE, Invariants.describe(each.task()) + " is removed " + wrong);
                }
            }
        }
    }

    private static @Nullable String wrongRemoval(Change change, Service service, Task removed) {
        if (Tasks.isJob(service)
                && Tasks.is(removed, TaskState.COMPLETE)
                && Tasks.isOfThisRun(service, removed)
                && removed.getDesiredState() != TaskState.REMOVE) {
            return "although it records a completion of the current job iteration";
        }
        List<Task> before = Tasks.inSlot(change.before(), service, removed);
        List<Task> after = Tasks.inSlot(change.after(), service, removed);
        List<Task> stay = after.stream()
                .filter(task -> task.getDesiredState() != TaskState.REMOVE
                        && change.before().tasks().get(task.getId()) != null)
                .toList();
        // Otherwise the task goes with its slot, or is a replacement that a job does not need any more.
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
        boolean settled = after.stream().anyMatch(Tasks::isLive)
                && Stream.concat(before.stream(), after.stream())
                        .noneMatch(task -> task.getDesiredState() == TaskState.READY);
        for (Task task : stay) {
            if (settled
                    && isPlainHistory(service, task)
                    && Tasks.createdAt(task).isBefore(Tasks.createdAt(removed))) {
                return "before the older " + Invariants.describe(task);
            }
        }
        return null;
    }

    /** Returns whether a task has ended and tells neither that a job's work is done nor how many restarts are left. */
    private static boolean isPlainHistory(Service service, Task task) {
        boolean done = Tasks.isJob(service) && Tasks.is(task, TaskState.COMPLETE) && Tasks.isOfThisRun(service, task);
        boolean counted = task.getSpec().getRestart().getMaxAttempts() > 0 && Tasks.endedByItself(task);
        return Tasks.isTerminal(task) && !done && !counted;
    }

    /** Returns what is kept too long at rest, or null. */
    static @Nullable String missing(ClusterState state, Service service) {
        long limit = limit(state, service);
        for (List<Task> slot : Tasks.slots(state, service).values()) {
            Instant newest = slot.stream()
                    .map(Tasks::createdAt)
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
            // The newest may tell that an update failed, and one more that the slot must not be restarted.
            long spare = slot.stream()
                            .filter(task -> isPlainHistory(service, task)
                                    && Tasks.createdAt(task).isBefore(newest))
                            .count()
                    - (slot.stream().anyMatch(Tasks::isLive) ? 0 : 1);
            if (limit >= 0 && slot.size() > limit && spare > 0) {
                return "the slot of " + Invariants.describe(slot.getFirst()) + " has " + slot.size()
                        + " tasks, with a limit of " + limit;
            }
            for (Task task : slot) {
                if (task.getDesiredState() == TaskState.REMOVE
                        && (Tasks.isTerminal(task) || task.getNodeId().isEmpty())) {
                    return Invariants.describe(task) + " is not removed";
                }
            }
        }
        return null;
    }
}
