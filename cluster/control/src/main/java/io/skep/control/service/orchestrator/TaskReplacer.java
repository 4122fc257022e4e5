package io.skep.control.service.orchestrator;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;
import java.util.List;

/** Replaces a healthy task on behalf of another control loop. That is not a restart, so no restart policy applies. */
public final class TaskReplacer {
    private final Slots slots;

    public TaskReplacer(Slots slots) {
        this.slots = slots;
    }

    /** Returns the tasks of a task's slot that have not terminated and are not being shut down, oldest first. */
    public List<Task> desiredInSlot(ClusterState state, Task task) {
        Service service = state.services().get(task.getServiceId());
        return service == null
                ? List.of()
                : slots.tasks(state, SlotKey.of(service, task)).stream()
                        .filter(other -> TaskStates.isDesired(other) && !TaskStates.isTerminal(other))
                        .toList();
    }

    /** Creates a task's replacement on a node. The caller stops one of the two later. */
    public Task startBeside(Transaction transaction, Instant now, Service service, Task task, String nodeId) {
        return slots.create(transaction, now, service, SlotKey.of(service, task), TaskState.RUNNING, nodeId);
    }

    /** Replaces a task with one that can run only on the same node. */
    public void replaceInPlace(Transaction transaction, Instant now, Task task) {
        replace(transaction, now, task, true);
    }

    /** Stops a task, and creates its replacement unless its slot has another task to run. */
    public void replace(Transaction transaction, Instant now, Task task) {
        replace(transaction, now, task, false);
    }

    private void replace(Transaction transaction, Instant now, Task task, boolean inPlace) {
        TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        Service service = transaction.state().services().get(task.getServiceId());
        if (service == null
                || service.getStopped()
                || !task.getJobIteration().equals(service.getJobStatus().getJobIteration())) {
            return;
        }
        if (desiredInSlot(transaction.state(), task).isEmpty()) {
            SlotKey slot = SlotKey.of(service, task);
            slots.create(transaction, now, service, slot, TaskState.READY, inPlace ? task.getNodeId() : slot.nodeId());
        }
    }
}
