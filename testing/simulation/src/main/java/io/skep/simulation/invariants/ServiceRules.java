package io.skep.simulation.invariants;

import io.skep.control.orchestrator.TaskFreshness;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks each slot of a service version or job iteration: a slot that has finished is not restarted, and an update
 * completes only when all its slots are done.
 *
 * <p>It keeps its own record of task outcomes, because the cluster trims its task history.
 */
final class ServiceRules {
    private static final String RESTARTS = "restart policy";
    private static final String UPDATES = "update completion";

    private record SlotVersion(String serviceId, long slot, String nodeId, long version, long iteration) {}

    /** The task outcomes of one slot. */
    private static final class SlotHistory {
        /** When tasks ended by themselves. */
        final List<Instant> ends = new ArrayList<>();

        boolean completed;
        boolean tried;
        /** Whether a task of a global service was stopped for its node, and has no replacement yet. */
        boolean interrupted;
    }

    private final ViolationRecorder verdict;
    private final Map<String, Map<SlotVersion, SlotHistory>> byService = new HashMap<>();

    ServiceRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void committed(Commit commit) {
        Set<String> tasks = new LinkedHashSet<>();
        Set<String> services = new LinkedHashSet<>();
        for (Event<?> event : commit.events()) {
            if (event.kind() == Kind.TASK) {
                tasks.add(event.id());
            } else if (event.kind() == Kind.SERVICE) {
                services.add(event.id());
            }
        }
        for (String id : services) {
            Service before = commit.before().services().get(id);
            Service after = commit.after().services().get(id);
            if (after == null || (before != null && !before.getSpecVersion().equals(after.getSpecVersion()))) {
                byService.remove(id);
            }
        }
        tasks.forEach(id -> noteEnd(commit, id));
        tasks.forEach(id -> checkBeginning(commit, id));
        services.forEach(id -> checkUpdate(commit, id));
    }

    private SlotHistory past(Service service, Task task) {
        boolean global = service.getSpec().hasGlobal() || service.getSpec().hasGlobalJob();
        SlotVersion part = new SlotVersion(
                service.getId(),
                task.getSlot(),
                global ? task.getNodeId() : "",
                task.getSpecVersion().getIndex(),
                task.getJobIteration().getIndex());
        return byService
                .computeIfAbsent(service.getId(), id -> new HashMap<>())
                .computeIfAbsent(part, key -> new SlotHistory());
    }

    private void noteEnd(Commit commit, String id) {
        Task before = commit.before().tasks().get(id);
        Task after = commit.after().tasks().get(id);
        Task task = after == null ? before : after;
        Service service = task == null ? null : commit.after().services().get(task.getServiceId());
        if (task == null || service == null) {
            return;
        }
        if (after == null) {
            if (TaskPredicates.is(task, TaskState.RUNNING)) {
                // It was removed with its node.
                countForUpdate(commit, service, task);
            }
            return;
        }
        SlotHistory past = past(service, after);
        if (after.getDesiredState() == TaskState.REMOVE) {
            // The service was made smaller, and may be made larger again.
            past.ends.clear();
            past.completed = false;
            return;
        }
        if (after.getStatus().getStateValue() >= TaskState.RUNNING_VALUE
                || after.getDesiredStateValue() > TaskState.COMPLETE_VALUE) {
            past.tried = true;
            if (before != null) {
                countForUpdate(commit, service, before);
            }
        }
        past.interrupted |= service.getSpec().hasGlobal()
                && TaskPredicates.isLive(before)
                && !TaskPredicates.isWanted(after)
                && !hasEndedByItself(after)
                && TaskPredicates.inSlot(commit.after(), service, after).stream()
                        .noneMatch(TaskPredicates::isWanted);
        if (hasEndedByItself(after)
                && before != null
                && before.getStatus().getStateValue() <= TaskState.RUNNING_VALUE
                && before.getDesiredStateValue() <= TaskState.COMPLETE_VALUE) {
            past.ends.add(TaskPredicates.instant(after.getMeta().getUpdatedAt()));
            past.completed |= after.getStatus().getState() == TaskState.COMPLETE
                    && !HandoverRules.takesOver(commit.before(), service, after)
                    && !hasSuccessor(commit, service, after);
        }
    }

    /** A task of any version that asks for the same counts for the update; what follows it is a restart. */
    private void countForUpdate(Commit commit, Service service, Task task) {
        if (!TaskFreshness.isDirty(commit.before(), service, task)) {
            Task asWanted =
                    task.toBuilder().setSpecVersion(service.getSpecVersion()).build();
            past(service, asWanted).tried = true;
        }
    }

    /** Whether a task that was moving leaves its slot to a replacement, whose own end decides about restarts. */
    private static boolean hasSuccessor(Commit commit, Service service, Task moving) {
        return commit.before().tasksOfService(service.getId()).stream()
                .filter(task ->
                        isSameSlot(service, moving, task) && HandoverRules.takesOver(commit.before(), service, task))
                .map(task -> commit.after().tasks().get(task.getId()))
                .anyMatch(task -> task != null && task.getDesiredStateValue() <= TaskState.RUNNING_VALUE);
    }

    private static boolean hasEndedByItself(Task task) {
        return switch (task.getStatus().getState()) {
            case COMPLETE, FAILED, REJECTED -> true;
            default -> false;
        };
    }

    private void checkBeginning(Commit commit, String id) {
        Task made = commit.after().tasks().get(id);
        Service service = made == null ? null : commit.after().services().get(made.getServiceId());
        if (made == null || service == null || commit.before().tasks().get(id) != null) {
            return;
        }
        SlotHistory past = past(service, made);
        if (past.interrupted || standsForAnother(commit, service, made)) {
            past.interrupted = false;
            // It continues a task that did not complete, such as the old one beside a start-first task that did.
            past.completed &= TaskPredicates.isJob(service);
            return;
        }
        if (beginsMove(commit, service, made) || isWithdrawnAtOnce(commit, service, made)) {
            // The first replacement of a task that moves is no restart.
            return;
        }
        if (isRolledBack(service)) {
            past.ends.clear();
            past.completed = false;
            return;
        }
        RestartPolicy policy = made.getSpec().getRestart();
        RestartCondition condition = made.getSpec().hasRestart() ? policy.getCondition() : RestartCondition.ANY;
        Duration window = TaskPredicates.duration(policy.getWindow());
        long ended = past.ends.stream()
                .filter(end ->
                        window.isZero() || end.isAfter(past.ends.getLast().minus(window)))
                .count();
        boolean over = (past.completed && (condition != RestartCondition.ANY || TaskPredicates.isJob(service)))
                || (ended > 0 && condition == RestartCondition.NONE)
                || (policy.getMaxAttempts() > 0 && ended > policy.getMaxAttempts());
        if (over) {
            throw verdict.violation(
                    RESTARTS,
                    "slot " + made.getSlot() + " of "
                            + service.getSpec().getAnnotations().getName() + " was restarted by task " + id + " after "
                            + ended + " tasks ended" + (past.completed ? " and it completed" : "")
                            + "; restart condition " + condition + ", max attempts " + policy.getMaxAttempts());
        }
    }

    /** Whether another task of the slot has just begun to move. An earlier move may have ended in the same step. */
    private static boolean beginsMove(Commit commit, Service service, Task made) {
        return TaskPredicates.inSlot(commit.after(), service, made).stream().anyMatch(task -> {
            Task before = commit.before().tasks().get(task.getId());
            return before != null
                    && task.hasHandover()
                    && TaskPredicates.isWanted(task)
                    && !task.getHandover().equals(before.getHandover());
        });
    }

    /** Whether a new task is that of a rebalance's move which began and was aborted in one step. */
    private static boolean isWithdrawnAtOnce(Commit commit, Service service, Task made) {
        return made.getDesiredState() == TaskState.SHUTDOWN
                && !HandoverRules.rebalance(commit.before()).equals(HandoverRules.rebalance(commit.after()))
                && TaskPredicates.inSlot(commit.after(), service, made).stream()
                        .anyMatch(task -> TaskPredicates.isLive(task) && TaskPredicates.is(task, TaskState.RUNNING));
    }

    /** Whether tasks of a service are begun to get an earlier version back, whatever became of those before. */
    private static boolean isRolledBack(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case ROLLBACK_STARTED, ROLLBACK_PAUSED -> true;
            default -> false;
        };
    }

    /**
     * Returns whether a task takes the place of one that had to go now, and whose end does not count for it: one of
     * another version, or one that did not end by itself, as when its node was lost.
     */
    private static boolean standsForAnother(Commit commit, Service service, Task made) {
        return commit.before().tasksOfService(service.getId()).stream()
                .filter(task ->
                        isSameSlot(service, task, made) && task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE)
                .anyMatch(task -> {
                    Task now = commit.after().tasks().get(task.getId());
                    boolean goes = now == null || now.getDesiredStateValue() > TaskState.COMPLETE_VALUE;
                    boolean counts = task.getSpecVersion().equals(made.getSpecVersion())
                            && (now == null || hasEndedByItself(now));
                    return goes && !counts;
                });
    }

    private void checkUpdate(Commit commit, String id) {
        Service before = commit.before().services().get(id);
        Service service = commit.after().services().get(id);
        if (before == null || service == null || !isOver(service) || isOver(before)) {
            return;
        }
        String name = service.getSpec().getAnnotations().getName();
        for (Task task : commit.after().tasksOfService(id)) {
            if (task.getDesiredStateValue() > TaskState.RUNNING_VALUE
                    || task.getStatus().getStateValue() > TaskState.RUNNING_VALUE) {
                continue;
            }
            if (TaskFreshness.isDirty(commit.after(), service, task)
                    && !startsFirst(service)
                    && mayBeReplaced(service, commit.after().nodes().get(task.getNodeId()))) {
                throw verdict.violation(
                        UPDATES, "the update of " + name + " completed with outdated task " + task.getId());
            }
            if (task.getStatus().getState() != TaskState.RUNNING
                    && task.getSpecVersion().equals(service.getSpecVersion())
                    && !past(service, task).tried
                    && commit.after().tasksOfService(id).stream()
                                    .filter(other -> isSameSlot(service, task, other))
                                    .count()
                            > 1
                    && replacesOlder(commit, service, task)) {
                throw verdict.violation(
                        UPDATES,
                        "the update of " + name + " completed while task " + task.getId() + " is "
                                + task.getStatus().getState());
            }
        }
    }

    private static boolean isOver(Service service) {
        UpdateState state = service.getUpdateStatus().getState();
        return state == UpdateState.COMPLETED || state == UpdateState.ROLLBACK_COMPLETED;
    }

    /** Returns whether a new task could begin in the place of one: not on a node that is paused. */
    private static boolean mayBeReplaced(Service service, @Nullable Node node) {
        return !service.getSpec().hasGlobal()
                || (node != null
                        && node.getSpec().getAvailability() == Availability.ACTIVE
                        && node.getStatus().getState() != NodeStatus.State.DOWN);
    }

    /** Returns whether tasks of before go on as long as those that were made for the update fail. */
    private static boolean startsFirst(Service service) {
        UpdateConfig config = service.getUpdateStatus().getState() == UpdateState.ROLLBACK_COMPLETED
                ? service.getSpec().getRollback()
                : service.getSpec().getUpdate();
        return config.getOrder() == UpdateOrder.START_FIRST;
    }

    private static boolean isSameSlot(Service service, Task task, Task other) {
        return other.getSlot() == task.getSlot()
                && (service.getSpec().hasReplicated() || other.getNodeId().equals(task.getNodeId()));
    }

    private static boolean replacesOlder(Commit commit, Service service, Task task) {
        return commit.after().tasksOfService(service.getId()).stream()
                .filter(other ->
                        isSameSlot(service, task, other) && !other.getId().equals(task.getId()))
                .allMatch(other -> TaskFreshness.isDirty(commit.after(), service, other));
    }
}
