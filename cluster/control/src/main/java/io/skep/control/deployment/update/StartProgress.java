package io.skep.control.deployment.update;

import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.RunProgress;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The two stages before a service's verdict at which {@code skep compose up} may return. Neither waits for any time.
 */
final class StartProgress {
    private final ClusterState state;
    private final StackHealth health;

    StartProgress(ClusterState state, StackHealth health) {
        this.state = state;
        this.health = health;
    }

    /** Returns whether each task has the present spec, and has completed or passed its health check. */
    boolean isReady(Service service) {
        return health.isUp(service) && !hasOutdatedTask(service);
    }

    /** Returns whether each slot has started a container with the present spec, even if that has exited since. */
    boolean hasStarted(Service service) {
        List<Task> tasks = TaskStates.isJob(service)
                ? RunProgress.tasks(state, service)
                : state.tasksOfService(service.getId()).stream()
                        .filter(task -> !TaskFreshness.isDirty(state, service, task))
                        .toList();
        Set<String> started = tasks.stream()
                .filter(task -> hasRun(service, task))
                .map(task -> slot(service, task))
                .collect(Collectors.toSet());
        return isReady(service)
                || (!hasOutdatedTask(service)
                        && started.size()
                                >= Math.max(1, service.getSpec().getReplicated().getReplicas())
                        && tasks.stream()
                                .filter(TaskStates::isDesired)
                                .allMatch(task -> started.contains(slot(service, task))));
    }

    private boolean hasOutdatedTask(Service service) {
        return !TaskStates.isJob(service)
                && state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> TaskStates.isDesired(task)
                                && !TaskStates.isTerminal(task)
                                && TaskFreshness.isDirty(state, service, task));
    }

    private static boolean hasRun(Service service, Task task) {
        if (!TaskStates.isTerminal(task)) {
            return TaskStates.isServing(task)
                    || (TaskStates.isDesired(task)
                            && task.getStatus().getContainer().getPid() != 0);
        }
        return TaskStates.terminatedOnItsOwn(task)
                && task.getStatus().getState() != TaskState.REJECTED
                && !TaskStates.createdAt(task).isBefore(ProtoTimes.instant(service.getStartedAt()));
    }

    private static String slot(Service service, Task task) {
        return TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
    }
}
