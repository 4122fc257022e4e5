package io.skep.simulation.invariants;

import io.skep.control.service.orchestrator.TaskFreshness;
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
        /** The times at which tasks completed, failed or were rejected. */
        final List<Instant> ends = new ArrayList<>();

        boolean completed;
        boolean tried;
    }

    /** Why a slot is owed a task. */
    private enum Cause {
        /** The cluster stopped its task, for example because the node was lost. */
        STOPPED,
        /** Its task exited or was deleted, which counts only against restarts of the same version. */
        ENDED,
        /** Its global task was stopped without a replacement. Only this cause outlasts its commit. */
        SUSPENDED,
        /** Its task started to move. An earlier move may have finished in the same commit. */
        MOVING,
        /** A rebalance started to move its task and aborted the move in the same commit. */
        MOVE_ABORTED
    }

    /** Records that the slot of {@code predecessor} is owed a task, to which the restart policy does not apply. */
    private record OwedTask(Cause cause, Task predecessor) {
        boolean isSettledBy(Service service, Task created) {
            boolean sameVersion = predecessor.getSpecVersion().equals(created.getSpecVersion());
            return predecessor.getServiceId().equals(service.getId())
                    && isSameSlot(service, predecessor, created)
                    && switch (cause) {
                        case STOPPED, MOVING -> true;
                        case ENDED -> !sameVersion;
                        case SUSPENDED -> sameVersion;
                        case MOVE_ABORTED -> created.getDesiredState() == TaskState.SHUTDOWN;
                    };
        }

        boolean isMove() {
            return cause == Cause.MOVING || cause == Cause.MOVE_ABORTED;
        }

        boolean outlastsCommit() {
            return cause == Cause.SUSPENDED;
        }
    }

    private final ViolationRecorder verdict;
    private final Map<String, Map<SlotVersion, SlotHistory>> byService = new HashMap<>();
    private final List<OwedTask> owed = new ArrayList<>();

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
                owed.removeIf(task -> task.predecessor().getServiceId().equals(id));
            }
        }
        tasks.forEach(id -> noteChange(commit, id));
        tasks.forEach(id -> checkCreation(commit, id));
        owed.removeIf(task -> !task.outlastsCommit());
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

    private void noteChange(Commit commit, String id) {
        Task before = commit.before().tasks().get(id);
        Task after = commit.after().tasks().get(id);
        Task task = after == null ? before : after;
        Service service = task == null ? null : commit.after().services().get(task.getServiceId());
        if (task == null || service == null) {
            return;
        }
        if (before != null) {
            noteOwed(commit, service, before, after);
        }
        if (after != null) {
            noteOutcome(commit, service, before, after);
        } else if (TaskPredicates.is(task, TaskState.RUNNING)) {
            // It was removed with its node.
            countForUpdate(commit, service, task);
        }
    }

    private void noteOwed(Commit commit, Service service, Task before, @Nullable Task after) {
        if (after != null && TaskPredicates.isWanted(after)) {
            if (after.hasHandover() && !after.getHandover().equals(before.getHandover())) {
                owed.add(new OwedTask(Cause.MOVING, after));
            } else if (TaskPredicates.is(after, TaskState.RUNNING)
                    && !HandoverRules.rebalance(commit.before()).equals(HandoverRules.rebalance(commit.after()))) {
                owed.add(new OwedTask(Cause.MOVE_ABORTED, after));
            }
            return;
        }
        if (!TaskPredicates.isWanted(before)) {
            return;
        }
        if (after == null || hasEndedByItself(after)) {
            owed.add(new OwedTask(Cause.ENDED, before));
            return;
        }
        owed.add(new OwedTask(Cause.STOPPED, before));
        if (service.getSpec().hasGlobal()
                && TaskPredicates.isLive(before)
                && after.getDesiredState() != TaskState.REMOVE
                && TaskPredicates.inSlot(commit.after(), service, after).stream()
                        .noneMatch(TaskPredicates::isWanted)) {
            owed.add(new OwedTask(Cause.SUSPENDED, after));
        }
    }

    private void noteOutcome(Commit commit, Service service, @Nullable Task before, Task after) {
        SlotHistory past = past(service, after);
        if (after.getDesiredState() == TaskState.REMOVE) {
            // The service was scaled down, and may be scaled up again.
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

    /** An up-to-date task of any spec version counts as the update of its slot; its successor is a restart. */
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

    private void checkCreation(Commit commit, String id) {
        Task created = commit.after().tasks().get(id);
        Service service = created == null ? null : commit.after().services().get(created.getServiceId());
        if (created == null || service == null || commit.before().tasks().get(id) != null) {
            return;
        }
        SlotHistory past = past(service, created);
        List<OwedTask> settled =
                owed.stream().filter(task -> task.isSettledBy(service, created)).toList();
        if (!settled.isEmpty()) {
            owed.removeIf(task -> task.outlastsCommit() && settled.contains(task));
            if (!settled.stream().allMatch(OwedTask::isMove)) {
                // It continues a task that did not complete, such as the old one beside a start-first task that did.
                past.completed &= TaskPredicates.isJob(service);
            }
            return;
        }
        if (isRolledBack(service)) {
            past.ends.clear();
            past.completed = false;
            return;
        }
        RestartPolicy policy = created.getSpec().getRestart();
        RestartCondition condition = created.getSpec().hasRestart() ? policy.getCondition() : RestartCondition.ANY;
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
                    "slot " + created.getSlot() + " of "
                            + service.getSpec().getAnnotations().getName() + " was restarted by task " + id + " after "
                            + ended + " tasks ended" + (past.completed ? " and it completed" : "")
                            + "; restart condition " + condition + ", max attempts " + policy.getMaxAttempts());
        }
    }

    /** Returns whether a rollback is unfinished. It creates tasks regardless of how their predecessors exited. */
    private static boolean isRolledBack(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case ROLLBACK_STARTED, ROLLBACK_PAUSED -> true;
            default -> false;
        };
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

    /** Returns whether a replacement could start. That of a global task needs an active node that is not down. */
    private static boolean mayBeReplaced(Service service, @Nullable Node node) {
        return !service.getSpec().hasGlobal()
                || (node != null
                        && node.getSpec().getAvailability() == Availability.ACTIVE
                        && node.getStatus().getState() != NodeStatus.State.DOWN);
    }

    /** Returns whether old tasks keep running for as long as their replacements fail. */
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
