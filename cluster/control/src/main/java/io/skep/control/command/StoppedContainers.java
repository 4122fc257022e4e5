package io.skep.control.command;

import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.util.List;

/**
 * Keeps a service stopped for as long as a user has stopped all its containers. Status, dependents, updates and
 * operations on data then treat it as after {@code skep stop}, and nothing gives it a new task by itself.
 */
final class StoppedContainers {
    private StoppedContainers() {}

    /** Follows a node's report on a task, which is already stored. */
    static void onReport(Transaction transaction, Task before, TaskStatus reported) {
        boolean stopped = reported.getContainer().getStoppedByUser();
        if (stopped == before.getStatus().getContainer().getStoppedByUser() || !TaskStates.isDesired(before)) {
            return;
        }
        ClusterState state = transaction.state();
        Service service = state.services().get(before.getServiceId());
        if (service != null && service.getStopped() != stopped && (!stopped || becomesStopped(state, service))) {
            transaction.put(
                    Kind.SERVICE, service.toBuilder().setStopped(stopped).build());
        }
    }

    /** A safe update does not judge a stopped service, and so would succeed without having seen it work. */
    private static boolean becomesStopped(ClusterState state, Service service) {
        return !StackUpdates.isolates(state, StackUpdates.stackOf(service))
                && state.tasksOfService(service.getId()).stream()
                        .filter(TaskStates::isDesired)
                        .allMatch(task -> task.getStatus().getContainer().getStoppedByUser());
    }

    /** Ends the tasks of stopped containers, because a command now decides whether their service runs. */
    static void endTasks(Transaction transaction, Service service) {
        for (Task task : List.copyOf(transaction.state().tasksOfService(service.getId()))) {
            if (TaskStates.isStoppedByUser(task)) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
            }
        }
    }
}
