package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.JobRun;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/** Checks that a task is assigned only while its required dependencies are met, also after a power cut. */
public final class StartOrderRules {
    private static final String RULE = "start order";

    private final ViolationRecorder verdict;
    /** The tasks that a power cut killed, with the last term before it: later leaders must not rely on them. */
    private final Map<String, Long> killed = new HashMap<>();

    StartOrderRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    /** Records the tasks whose containers were killed by a cluster-wide power loss. */
    public void onPowerCut(Set<String> taskIds, long term) {
        taskIds.forEach(id -> killed.putIfAbsent(id, term));
    }

    void check(CommittedChange change, Service service, List<CommittedChange.OfTask> tasks) {
        Predicate<Task> alive = task -> killed.getOrDefault(task.getId(), Long.MAX_VALUE) >= change.term();
        for (CommittedChange.OfTask each : tasks) {
            if (isAssigned(each)
                    && !change.rolledBack(service)
                    && isBlocked(change.after(), service, alive, hasStarted(change.before(), service))
                    && (change.before().services().get(service.getId()) == null
                            || isBlocked(change.before(), service, alive, hasStarted(change.before(), service)))) {
                throw verdict.violation(
                        RULE, Invariants.describe(each.task()) + " is assigned without " + entries(service));
            }
        }
    }

    private static boolean isAssigned(CommittedChange.OfTask change) {
        Task before = change.before();
        return TaskPredicates.is(change.task(), TaskState.ASSIGNED)
                && (before == null || before.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE);
    }

    /** Returns whether a required dependency of a service is unmet. One that a rollback made cyclic is ignored. */
    static boolean isBlocked(ClusterState state, Service service, Predicate<Task> alive) {
        return isBlocked(state, service, alive, hasStarted(state, service));
    }

    /** Returns whether a service is rolled back to its version, or a task of that version had been assigned. */
    private static boolean hasStarted(ClusterState state, Service service) {
        return !TaskPredicates.isJob(service)
                && (service.getUpdateStatus().getState().name().startsWith("ROLLBACK")
                        || state.tasksOfService(service.getId()).stream()
                                .anyMatch(task -> !task.getHeld()
                                        && !task.getNodeId().isEmpty()
                                        && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                                        && entries(task.getServiceAnnotations()).equals(entries(service))
                                        && version(task.getSpec())
                                                .equals(version(
                                                        service.getSpec().getTask()))));
    }

    private static TaskSpec version(TaskSpec spec) {
        return spec.toBuilder().clearForceUpdate().clearPlacement().build();
    }

    private static boolean isBlocked(ClusterState state, Service service, Predicate<Task> alive, boolean started) {
        for (String entry : entries(service)) {
            Service other = state.services().byName(name(entry));
            boolean met = other != null
                    && (hasCompleted(state, other)
                            || (started && entry.contains("completed") && TaskPredicates.isJob(other))
                            || (!entry.contains("completed") && runs(state, other, alive))
                            || (service.getUpdateStatus().getState().name().startsWith("ROLLBACK")
                                    && reaches(state, other, TaskPredicates.name(service), new HashSet<>())));
            if (!met && !entry.endsWith("?")) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether a task that is due is held although the required dependencies of its service are met. */
    public static boolean awaitsOptional(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> task.getHeld()
                                && TaskPredicates.isLive(task)
                                && task.getDesiredState() != TaskState.READY)
                && !isBlocked(state, service, _ -> true);
    }

    static List<String> entries(Service service) {
        return entries(service.getSpec().getAnnotations());
    }

    private static List<String> entries(Annotations annotations) {
        String label = annotations.getLabelsOrDefault("io.skep.depends-on", "");
        return label.isEmpty() ? List.of() : Arrays.asList(label.split(",", -1));
    }

    private static String name(String entry) {
        return entry.split(":", 2)[0];
    }

    private static boolean reaches(ClusterState state, Service from, String target, Set<String> seen) {
        return entries(from).stream().map(StartOrderRules::name).anyMatch(name -> {
            Service next = state.services().byName(name);
            return name.equals(target) || (next != null && seen.add(name) && reaches(state, next, target, seen));
        });
    }

    private static boolean runs(ClusterState state, Service service, Predicate<Task> alive) {
        return state.tasksOfService(service.getId()).stream().anyMatch(task -> {
            Node node = state.nodes().get(task.getNodeId());
            return TaskPredicates.isLive(task)
                    && TaskPredicates.is(task, TaskState.RUNNING)
                    && node != null
                    && node.getStatus().getState() == NodeStatus.State.READY
                    && alive.test(task);
        });
    }

    private static boolean hasCompleted(ClusterState state, Service service) {
        if (ScheduleRules.isScheduled(service)) {
            List<JobRun> runs = service.getSchedule().getRunsList();
            return !runs.isEmpty() && runs.getLast().getState() == JobRun.State.SUCCEEDED;
        }
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(task -> task.getDesiredState() != TaskState.REMOVE)
                .filter(task -> TaskPredicates.isCurrentIteration(service, task))
                .toList();
        if (TaskPredicates.isJob(service)) {
            return tasks.stream().noneMatch(TaskPredicates::isLive) && ScheduleRules.isComplete(service, tasks);
        }
        Map<String, Task> newest = new HashMap<>();
        tasks.stream()
                .sorted(Comparator.comparing(TaskPredicates::createdAt).thenComparing(Task::getId))
                .forEach(task -> newest.put(TaskPredicates.slot(service, task), task));
        return !tasks.isEmpty()
                && tasks.stream().noneMatch(TaskPredicates::isWanted)
                && newest.values().stream().allMatch(task -> TaskPredicates.is(task, TaskState.COMPLETE));
    }
}
