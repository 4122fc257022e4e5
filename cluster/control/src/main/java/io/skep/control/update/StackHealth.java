package io.skep.control.update;

import io.skep.control.job.RunProgress;
import io.skep.control.model.Constraints;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.orchestrator.TaskFreshness;
import io.skep.control.orchestrator.Updater;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.JobRun;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Placement;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Judges whether the services of a stack have become healthy, or never will. */
final class StackHealth {
    private static final int CRASHES_MAX = 3;
    private static final int ERROR_LENGTH_MAX = 500;
    private static final Duration UNCHANGED_MONITOR = Duration.ofSeconds(1);
    private static final Duration UNSCHEDULABLE_MAX = Duration.ofMinutes(1);

    /**
     * Why a service is not healthy.
     *
     * @param fatal whether waiting is pointless
     * @param taskId empty if no task has failed
     */
    record Problem(boolean fatal, String service, String text, String taskId) {}

    private final ClusterState state;
    private final StackUpdate update;
    private final Instant now;
    private final Predicate<Task> isStatusCurrent;

    StackHealth(ClusterState state, StackUpdate update, Instant now, Predicate<Task> isStatusCurrent) {
        this.state = state;
        this.update = update;
        this.now = now;
        this.isStatusCurrent = isStatusCurrent;
    }

    /** Returns the most telling problem of these services, or null if all are healthy. */
    @Nullable
    Problem problem(List<Service> services) {
        List<Service> unhealthy = new ArrayList<>();
        Instant began = ProtoTimes.instant(update.getSince());
        // A service may crash until one that it needs has started, so only later crashes count.
        Instant progress = began;
        for (Service service : services) {
            if (isHealthy(service)) {
                for (Task task : newest(service)) {
                    progress = TaskStates.statusTime(task).isAfter(progress) ? TaskStates.statusTime(task) : progress;
                }
            } else {
                unhealthy.add(service);
                progress = crashes(service, began).isEmpty() && isStarting(service) ? Instant.MAX : progress;
            }
        }
        Instant countedSince = progress;
        return unhealthy.stream()
                .sorted(Comparator.comparing(service -> newest(service).stream().anyMatch(Task::getHeld)))
                .map(service -> problem(service, countedSince))
                .min(Comparator.comparing((Problem problem) -> !problem.fatal())
                        .thenComparing(problem -> problem.taskId().isEmpty()))
                .orElse(null);
    }

    private boolean isStarting(Service service) {
        return newest(service).stream().anyMatch(task -> !TaskStates.isStopped(state, task));
    }

    /** Returns whether each task runs or has completed, however briefly. */
    boolean isUp(Service service) {
        if (TaskStates.isJob(service)) {
            return service.hasSchedule() || RunProgress.of(state, service).state() == JobRun.State.SUCCEEDED;
        }
        List<Task> tasks = newest(service);
        return tasks.size() >= service.getSpec().getReplicated().getReplicas()
                && tasks.stream().allMatch(task -> TaskStates.isServing(task) || hasCompleted(task));
    }

    boolean isHealthy(Service service) {
        // While a service is updating, its own failure action could still roll it back without its data.
        return isUp(service)
                && !hasFailedUpdate(service)
                && service.getUpdateStatus().getState() != UpdateState.UPDATING
                && (TaskStates.isJob(service) || newest(service).stream().allMatch(task -> isVerified(service, task)));
    }

    private boolean isVerified(Service service, Task task) {
        return !TaskFreshness.isDirty(state, service, task)
                && (hasCompleted(task)
                        || (isStatusCurrent.test(task)
                                && !TaskStates.statusTime(task)
                                        .plus(monitor(service))
                                        .isAfter(now)));
    }

    /** A task with a health check runs only once that has passed. Any other has to stay up for a while. */
    private Duration monitor(Service service) {
        List<String> test =
                service.getSpec().getTask().getContainer().getHealthcheck().getTestList();
        boolean checked = !test.isEmpty() && !test.getFirst().equals("NONE");
        if (!isOnTrial(service)) {
            return checked ? Duration.ZERO : UNCHANGED_MONITOR;
        }
        return checked
                ? ProtoTimes.duration(service.getSpec().getUpdate().getMonitor())
                : Updater.monitorPeriod(service.getSpec().getUpdate());
    }

    private boolean isOnTrial(Service service) {
        return update.getPhase() == Phase.STARTING
                && update.getAppliedList().contains(DisplayFormat.serviceName(service));
    }

    private boolean hasFailedUpdate(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case PAUSED, ROLLBACK_STARTED, ROLLBACK_PAUSED, ROLLBACK_COMPLETED -> isOnTrial(service);
            default -> false;
        };
    }

    private static boolean hasCompleted(Task task) {
        return task.getStatus().getState() == TaskState.COMPLETE
                && task.getSpec().hasRestart()
                && task.getSpec().getRestart().getCondition() != RestartPolicy.RestartCondition.ANY;
    }

    /** Returns the deciding task of each slot. A global service has no slot on a node that takes no tasks. */
    private List<Task> newest(Service service) {
        Map<String, Task> newest = new TreeMap<>();
        Comparator<Task> order = Comparator.comparing(TaskStates::isDesired)
                .thenComparing(TaskStates::createdAt)
                .thenComparing(Task::getId);
        for (Task task : state.tasksOfService(service.getId())) {
            if (task.getDesiredState() != TaskState.REMOVE) {
                newest.merge(slot(service, task), task, BinaryOperator.maxBy(order));
            }
        }
        return newest.values().stream()
                .filter(task -> !TaskStates.isGlobal(service) || isOnEligibleNode(service, task))
                .toList();
    }

    private boolean isOnEligibleNode(Service service, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        Placement placement = service.getSpec().getTask().getPlacement();
        return node != null
                && !TaskStates.evictsTasks(node)
                && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                && Constraints.match(Constraints.of(placement), node)
                && PlatformMatcher.match(
                        placement.getPlatformsList(), node.getDescription().getPlatform());
    }

    private static String slot(Service service, Task task) {
        return TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
    }

    private List<Task> crashes(Service service, Instant since) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.terminatedOnItsOwn(task)
                        && TaskStates.statusTime(task).compareTo(since) >= 0)
                .filter(task -> task.getStatus().getState() != TaskState.COMPLETE
                        || !(TaskStates.isJob(service) || hasCompleted(task)))
                .sorted(Comparator.comparing(TaskStates::statusTime).thenComparing(Task::getId))
                .toList();
    }

    private Problem problem(Service service, Instant countedSince) {
        String name = DisplayFormat.serviceName(service);
        List<Task> crashes = crashes(service, ProtoTimes.instant(update.getSince()));
        boolean failed = hasFailedUpdate(service) || hasGivenUp(service);
        if (!crashes.isEmpty()) {
            Task last = crashes.getLast();
            long count = crashes(service, countedSince).stream()
                    .filter(task -> slot(service, task).equals(slot(service, last)))
                    .count();
            String cause = last.getStatus().getState() == TaskState.COMPLETE ? "it exited with 0" : error(last);
            return new Problem(failed || count >= CRASHES_MAX, name, "failed: " + cause, last.getId());
        }
        for (Task task : newest(service)) {
            if (!error(task).isEmpty()) {
                boolean stuck = task.getStatus().getState() == TaskState.PENDING
                        && !task.getHeld()
                        && state.tasksOfService(service.getId()).stream()
                                .allMatch(other -> TaskStates.isDesired(other) || TaskStates.isStopped(state, other))
                        && TaskStates.statusTime(task).plus(UNSCHEDULABLE_MAX).isBefore(now);
                return new Problem(failed || stuck, name, "did not start: " + error(task), "");
            }
        }
        return new Problem(failed, name, TaskStates.isJob(service) ? "did not complete" : "did not become healthy", "");
    }

    private boolean hasGivenUp(Service service) {
        return TaskStates.isJob(service)
                ? RunProgress.of(state, service).state() == JobRun.State.FAILED
                : newest(service).stream()
                        .anyMatch(task -> !TaskStates.isDesired(task)
                                && TaskStates.terminatedOnItsOwn(task)
                                && !hasCompleted(task)
                                && !TaskFreshness.isDirty(state, service, task));
    }

    private static String error(Task task) {
        String error = task.getStatus().getErr();
        return error.length() > ERROR_LENGTH_MAX ? error.substring(0, ERROR_LENGTH_MAX) + "..." : error;
    }
}
