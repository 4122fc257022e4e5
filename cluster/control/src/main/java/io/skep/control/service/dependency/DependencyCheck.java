package io.skep.control.service.dependency;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.dependency.Dependency.Condition;
import io.skep.control.service.job.EarlierStart;
import io.skep.control.service.job.JobRuns;
import io.skep.store.ClusterState;
import io.skep.wire.JobRun;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the dependency that keeps the tasks of a service from starting.
 *
 * <p>A service that has completed meets every condition. It does not run again after a power cut, so it passes its own
 * dependencies on as optional ones: an app that waits only for its migration still starts after the database.
 */
public final class DependencyCheck {
    /**
     * An unmet dependency.
     *
     * @param dependency an entry of the waiting service's label
     * @param inherited whether that service has completed, and one of its own dependencies is unmet
     */
    public record Obstacle(Dependency dependency, boolean inherited) {
        public boolean required() {
            return dependency.required() && !inherited;
        }

        public TaskWait asWait() {
            return inherited
                    ? new TaskWait(
                            WaitingReason.INHERITED_DEPENDENCY,
                            "waiting for the dependencies of service " + dependency.service())
                    : dependency.asWait();
        }
    }

    private final ClusterState state;
    private final Predicate<Task> isStatusCurrent;
    private final Set<String> consulted = new HashSet<>();

    /** @param isStatusCurrent whether the stored status of an assigned task is known to be true now */
    public DependencyCheck(ClusterState state, Predicate<Task> isStatusCurrent) {
        this.state = state;
        this.isStatusCurrent = isStatusCurrent;
    }

    /** Returns the first unmet dependency of a service, required ones first, or null. */
    public @Nullable Obstacle obstacle(Service service) {
        Obstacle optional = null;
        for (Dependency dependency : Dependency.of(service)) {
            Obstacle obstacle = obstacle(service, dependency);
            if (obstacle == null || DependencyGraph.isCyclicSinceRollback(state, service, List.of(dependency))) {
                continue;
            }
            if (obstacle.required()) {
                return obstacle;
            }
            optional = optional == null ? obstacle : optional;
        }
        return optional;
    }

    private @Nullable Obstacle obstacle(Service dependent, Dependency dependency) {
        Service service = consult(dependency);
        // A later run of a migration must not hold restarts of a version that has already started.
        if (service != null
                && (hasCompleted(service)
                        || (dependency.condition() == Condition.SERVICE_COMPLETED_SUCCESSFULLY
                                && TaskStates.isJob(service)
                                && EarlierStart.exists(state, dependent, SkepLabel.DEPENDS_ON.key())))) {
            return awaitsInherited(service) ? new Obstacle(dependency, true) : null;
        }
        // Waiting for a stopped service would keep its dependents down after a reboot or a safe update.
        boolean met = service != null
                && (isUp(service, dependency.condition())
                        || (service.getStopped()
                                && dependency.condition() != Condition.SERVICE_COMPLETED_SUCCESSFULLY));
        boolean awaited = dependency.required() || (service != null && hasLiveTask(service));
        return !met && awaited ? new Obstacle(dependency, false) : null;
    }

    private boolean awaitsInherited(Service completed) {
        Set<String> seen = new HashSet<>();
        ArrayDeque<Dependency> open = new ArrayDeque<>(Dependency.of(completed));
        while (!open.isEmpty()) {
            Dependency dependency = open.remove();
            Service service = consult(dependency);
            if (service == null) {
                continue;
            }
            if (!hasCompleted(service)) {
                if (!isUp(service, dependency.condition()) && hasLiveTask(service)) {
                    return true;
                }
            } else if (seen.add(service.getId())) {
                open.addAll(Dependency.of(service));
            }
        }
        return false;
    }

    private @Nullable Service consult(Dependency dependency) {
        consulted.add(dependency.service().toLowerCase(Locale.ROOT));
        return state.services().byName(dependency.service());
    }

    /** Returns the names, in lower case, of the services that the results so far depend on. */
    public Set<String> consulted() {
        return consulted;
    }

    private boolean hasLiveTask(Service service) {
        return state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task));
    }

    /** Returns whether one task of a service meets a condition, so that one lost node does not block dependents. */
    public boolean isUp(Service service, Condition condition) {
        return condition != Condition.SERVICE_COMPLETED_SUCCESSFULLY
                && state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> TaskStates.isDesired(task)
                                && (!TaskStates.isJob(service) || JobRuns.isCurrent(service, task))
                                && hasReached(task, condition)
                                && !TaskStates.isStoppedByUser(task)
                                && isStatusCurrent.test(task));
    }

    /** A task with a health check is STARTING until the check passes. */
    private static boolean hasReached(Task task, Condition condition) {
        List<String> test = task.getSpec().getContainer().getHealthcheck().getTestList();
        String error = task.getStatus().getErr();
        return task.getStatus().getState() == TaskState.RUNNING
                || (condition == Condition.SERVICE_STARTED
                        && task.getStatus().getState() == TaskState.STARTING
                        && (TaskWaits.waitsFor(task, WaitingReason.HEALTH_CHECK)
                                || TaskWaits.waitsFor(task, WaitingReason.HEALTH_CHECK_MISSING)
                                || (error.isEmpty()
                                        && !test.isEmpty()
                                        && !test.getFirst().equals("NONE"))));
    }

    /** Returns whether a job's last run succeeded, or every replica of another service has exited for good with 0. */
    private boolean hasCompleted(Service service) {
        if (TaskStates.isJob(service)) {
            List<JobRun> runs = JobRuns.of(state, service);
            return !runs.isEmpty() && runs.getLast().getState() == JobRun.State.SUCCEEDED;
        }
        Map<String, Task> newest = new HashMap<>();
        Comparator<Task> byAge = Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId);
        for (Task task : state.tasksOfService(service.getId())) {
            if (TaskStates.isDesired(task)) {
                return false;
            }
            if (task.getDesiredState() != TaskState.REMOVE) {
                String slot = TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
                newest.merge(slot, task, (one, other) -> byAge.compare(one, other) > 0 ? one : other);
            }
        }
        return !newest.isEmpty()
                && newest.values().stream().allMatch(task -> task.getStatus().getState() == TaskState.COMPLETE);
    }
}
