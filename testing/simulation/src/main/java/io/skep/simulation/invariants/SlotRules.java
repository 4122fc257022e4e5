package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks the tasks of each slot over time: none is stopped without a reason, a restart waits for its delay, a job runs
 * at its configured concurrency, and after convergence every slot has a live task or no restart attempts left.
 */
public final class SlotRules {
    private static final String STOPS = "justified task stops";
    private static final String RESTARTS = "restart policy";
    private static final String JOBS = "job execution";

    private record Series(String serviceId, String slot, Version version, Version iteration) {
        static Series of(Service service, Task task) {
            return new Series(
                    service.getId(), TaskPredicates.slot(service, task), task.getSpecVersion(), task.getJobIteration());
        }
    }

    private record Restart(Task ended, Instant due) {}

    private final ViolationRecorder verdict;
    private final Map<Series, Integer> ends = new HashMap<>();

    /** Replacements that wait for their restart delay. */
    private final Map<String, Restart> restarts = new HashMap<>();

    SlotRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change, Service service, List<CommittedChange.OfTask> tasks) {
        for (CommittedChange.OfTask each : tasks) {
            Task before = each.before();
            Task after = each.after();
            if (after != null
                    && TaskPredicates.endedByItself(after)
                    && (before == null || !TaskPredicates.isTerminal(before))) {
                ends.merge(Series.of(service, after), 1, Integer::sum);
                checkEnforced(change, after);
            }
            if (before != null
                    && TaskPredicates.isLive(before)
                    && after != null
                    && !TaskPredicates.isWanted(after)
                    && !change.rolledBack(service)) {
                checkStop(change, service, before, after);
            }
            if (after != null) {
                checkDelay(change, service, before == null, after);
            }
        }
        checkWaiting(change, service);
        if (TaskPredicates.isJob(service)) {
            checkJob(change, service);
        }
    }

    /** A replacement waits only for tasks that are stopping, and for the restart delay after one that ended. */
    private void checkWaiting(CommittedChange change, Service service) {
        for (Task task : change.after().tasksOfService(service.getId())) {
            if (task.getDesiredState() != TaskState.READY) {
                continue;
            }
            boolean delayed =
                    change.at().isBefore(TaskPredicates.createdAt(task).plus(delay(task)));
            boolean reason = TaskPredicates.inSlot(change.after(), service, task).stream()
                    .filter(other -> !other.getId().equals(task.getId()))
                    .anyMatch(other -> (!TaskPredicates.isTerminal(other)
                                    && other.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE)
                            || (delayed && Series.of(service, other).equals(Series.of(service, task))));
            if (!reason) {
                throw verdict.violation(RESTARTS, Invariants.describe(task) + " waits without a reason");
            }
        }
    }

    private static Duration delay(Task task) {
        RestartPolicy policy = task.getSpec().getRestart();
        return policy.hasDelay() ? TaskPredicates.duration(policy.getDelay()) : Duration.ofSeconds(5);
    }

    private void checkEnforced(CommittedChange change, Task task) {
        if (task.getStatus().getMessage().equals(TaskPredicates.ENFORCED)
                && TaskPredicates.meets(change.after(), task, task.getSpec().getPlacement())) {
            throw verdict.violation(
                    STOPS, Invariants.describe(task) + " is rejected although its node meets its constraints");
        }
    }

    private void checkStop(CommittedChange change, Service service, Task before, Task task) {
        boolean ended =
                TaskPredicates.isTerminal(task) && before.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE;
        if (ended || change.lostNode(task) || VolumePredicates.evict(change, task)) {
            return;
        }
        List<Task> others = TaskPredicates.inSlot(change.after(), service, task).stream()
                .filter(other -> !other.getId().equals(task.getId()))
                .toList();
        boolean reason;
        if (TaskPredicates.isJob(service)) {
            reason = !TaskPredicates.isCurrentIteration(service, task)
                    || ScheduleRules.isIdle(service)
                    || others.stream()
                            .anyMatch(other -> TaskPredicates.is(other, TaskState.COMPLETE)
                                    && TaskPredicates.isCurrentIteration(service, other));
        } else if (task.getDesiredState() == TaskState.REMOVE) {
            reason = filled(change.after(), service).size()
                            >= service.getSpec().getReplicated().getReplicas()
                    && TaskPredicates.slots(change.before(), service).size()
                            > service.getSpec().getReplicated().getReplicas();
        } else if (TaskPredicates.isGlobal(service)
                && !TaskPredicates.meets(
                        change.after(), task, service.getSpec().getTask().getPlacement())) {
            reason = true;
        } else {
            reason = TaskPredicates.isOutdated(change.after(), service, before)
                    || servesElsewhere(service, before)
                    || servesElsewhere(change.earlier(service), before)
                    || others.stream()
                            .anyMatch(other -> TaskPredicates.isLive(
                                    change.before().tasks().get(other.getId())));
            if (service.getSpec().getUpdate().getOrder() == UpdateOrder.START_FIRST
                    && !VolumePredicates.stopsFirst(change.after(), task)
                    && TaskPredicates.is(task, TaskState.RUNNING)
                    && others.stream().noneMatch(other -> TaskPredicates.is(other, TaskState.RUNNING))) {
                throw verdict.violation(STOPS, Invariants.describe(task) + " is stopped before its replacement runs");
            }
        }
        if (!reason) {
            throw verdict.violation(STOPS, Invariants.describe(task) + " is stopped without a reason");
        }
    }

    private static boolean servesElsewhere(Service service, Task task) {
        return !TaskPredicates.is(task, TaskState.NEW) && !task.getEndpoint().equals(service.getEndpoint());
    }

    private void checkDelay(CommittedChange change, Service service, boolean isNew, Task task) {
        // If one step creates two tasks, a new leader cannot tell which one replaces the terminated task.
        if (isNew
                && !change.rolledBack(service)
                && change.earlier(service).getSpec().equals(service.getSpec())) {
            List<Task> slot = TaskPredicates.inSlot(change.before(), service, task);
            // Beside an older task that is still wanted, the new one may be another attempt of an update.
            for (Task earlier : slot) {
                Task ended = change.after().tasks().get(earlier.getId());
                if (TaskPredicates.isWanted(earlier)
                        && ended != null
                        && TaskPredicates.endedByItself(ended)
                        && !change.lostNode(ended)
                        && Series.of(service, ended).equals(Series.of(service, task))
                        && slot.stream()
                                .allMatch(other -> other.equals(earlier)
                                        || (!TaskPredicates.isWanted(other)
                                                && TaskPredicates.createdAt(other)
                                                        .isBefore(TaskPredicates.createdAt(earlier))))) {
                    restarts.put(task.getId(), new Restart(ended, change.at().plus(delay(task))));
                }
            }
        }
        Restart restart = task.getDesiredState() == TaskState.READY ? null : restarts.remove(task.getId());
        if (restart != null
                && TaskPredicates.isWanted(task)
                && change.at().isBefore(restart.due())
                && !change.lostNode(restart.ended())) {
            throw verdict.violation(
                    RESTARTS, Invariants.describe(task) + " is started before its restart delay has passed");
        }
    }

    private void checkJob(CommittedChange change, Service job) {
        String name = TaskPredicates.name(job);
        Service earlier = change.earlier(job);
        if (!ScheduleRules.isScheduled(job)
                && !earlier.getSpec().equals(job.getSpec())
                && !RotationRules.rotates(change, job)
                && earlier.getJobStatus().equals(job.getJobStatus())) {
            throw verdict.violation(JOBS, name + " was updated but did not start a new iteration");
        }
        Set<Long> used = new HashSet<>();
        Set<Long> underWay = new HashSet<>();
        ReplicatedJob asked = job.getSpec().getReplicatedJob();
        for (Task task : change.after().tasksOfService(job.getId())) {
            if (!TaskPredicates.isCurrentIteration(job, task) || ScheduleRules.isIdle(job)) {
                if (TaskPredicates.isLive(task)) {
                    throw verdict.violation(JOBS, Invariants.describe(task) + " belongs to an earlier iteration");
                }
            } else if (job.getSpec().hasReplicatedJob()) {
                used.add(task.getSlot());
                if (TaskPredicates.isWanted(task) && !TaskPredicates.is(task, TaskState.COMPLETE)) {
                    underWay.add(task.getSlot());
                }
            }
        }
        boolean idles = !ScheduleRules.isIdle(job)
                && underWay.size() < asked.getMaxConcurrent()
                && used.size() < asked.getTotalCompletions();
        if (idles || underWay.size() > asked.getMaxConcurrent() || used.size() > asked.getTotalCompletions()) {
            throw verdict.violation(
                    JOBS,
                    name + " has started " + used.size() + " of " + asked.getTotalCompletions() + " slots and runs "
                            + underWay.size() + " of " + asked.getMaxConcurrent() + " concurrently");
        }
    }

    /** Returns the slots that have tasks which are not to be removed. */
    private static Map<String, List<Task>> filled(ClusterState state, Service service) {
        Map<String, List<Task>> slots = TaskPredicates.slots(state, service);
        slots.values().forEach(tasks -> tasks.removeIf(task -> task.getDesiredState() == TaskState.REMOVE));
        slots.values().removeIf(List::isEmpty);
        return slots;
    }

    /** Describes why the slots of a service have not converged, or returns null. */
    @Nullable
    public String missing(ClusterState state, Service service) {
        if (ScheduleRules.isIdle(service)) {
            return null;
        }
        Map<String, List<Task>> slots = filled(state, service);
        if (service.getSpec().hasReplicated()
                && slots.size() != service.getSpec().getReplicated().getReplicas()) {
            return TaskPredicates.name(service) + " has " + slots.size() + " slots of "
                    + service.getSpec().getReplicated().getReplicas();
        }
        if (TaskPredicates.isGlobal(service)) {
            Map<String, List<Task>> all = slots;
            slots = new TreeMap<>();
            for (Node node : state.nodes().values()) {
                if (TaskPredicates.fits(node, service)) {
                    slots.put(node.getId(), all.getOrDefault(node.getId(), List.of()));
                }
            }
        }
        for (Map.Entry<String, List<Task>> slot : slots.entrySet()) {
            List<Task> tasks = slot.getValue().stream()
                    .filter(task -> TaskPredicates.isCurrentIteration(service, task))
                    .toList();
            boolean unused = tasks.isEmpty() && service.getSpec().hasReplicatedJob();
            if (!unused && tasks.stream().noneMatch(task -> TaskPredicates.isLive(task) || isLast(service, task))) {
                return "slot " + slot.getKey() + " of " + TaskPredicates.name(service)
                        + " has no live task although it may be restarted";
            }
        }
        return null;
    }

    /** Returns whether the restart policy may forbid replacing this task. */
    private boolean isLast(Service service, Task task) {
        RestartPolicy policy = task.getSpec().getRestart();
        RestartCondition condition = task.getSpec().hasRestart() ? policy.getCondition() : RestartCondition.ANY;
        return condition == RestartCondition.NONE
                || (TaskPredicates.is(task, TaskState.COMPLETE)
                        && (condition != RestartCondition.ANY || TaskPredicates.isJob(service)))
                || (policy.getMaxAttempts() > 0
                        && ends.getOrDefault(Series.of(service, task), 0) > policy.getMaxAttempts());
    }
}
