package io.skep.control.deployment.update;

import io.skep.control.data.DataUsers;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** Stops and restarts the tasks of a stack. Their replacements are held for as long as the update's phase says. */
final class StackTasks {
    private final Slots slots;
    private final TaskReplacer replacer;

    StackTasks(Slots slots) {
        this.slots = slots;
        this.replacer = new TaskReplacer(slots);
    }

    /**
     * Stops the tasks, and returns whether all have stopped. A service outlives those that depend on it, so that they
     * can save what they have acknowledged.
     */
    boolean stop(Transaction transaction, Instant now, StackUpdate update) {
        ClusterState state = transaction.state();
        List<Service> live = StackUpdates.services(state, update.getStack()).stream()
                .filter(service -> StackUpdates.stops(update, service)
                        && tasks(state, service).anyMatch(task -> mayRun(task) || !TaskStates.isStopped(state, task)))
                .toList();
        List<String> needed = live.stream()
                .flatMap(service -> Dependency.of(service).stream())
                .map(Dependency::service)
                .toList();
        List<Service> unneeded = live.stream()
                .filter(service -> !needed.contains(DisplayFormat.serviceName(service)))
                .toList();
        for (Service service : unneeded.isEmpty() ? live : unneeded) {
            for (Task task : tasks(state, service).filter(StackTasks::mayRun).toList()) {
                if (!transaction.isFull()) {
                    replacer.replace(transaction, now, task);
                }
            }
        }
        return live.isEmpty()
                && (!update.getProtectsData()
                        || update.getNodesList().stream()
                                .allMatch(work -> DataUsers.haveStopped(
                                        state,
                                        work.getVolumesList().stream()
                                                .map(VolumeClaim::getName)
                                                .toList(),
                                        work.getNodeId())));
    }

    private static boolean mayRun(Task task) {
        return TaskStates.isDesired(task) && !TaskStates.isTerminal(task) && !task.getHeld();
    }

    private Stream<Task> tasks(ClusterState state, Service service) {
        return slots.of(service.getId()).stream().flatMap(key -> slots.tasks(state, key).stream());
    }

    /**
     * Gives all slots of a stopped stack a task with the current spec. A rolling update would let the held tasks of the
     * other version start in the meantime.
     */
    void renew(Transaction transaction, Instant now, StackUpdate update) {
        ClusterState state = transaction.state();
        for (Service service : StackUpdates.services(state, update.getStack())) {
            if (!StackUpdates.stops(update, service)) {
                continue;
            }
            for (SlotKey key : slots.of(service.getId())) {
                List<Task> slot = slots.tasks(state, key);
                for (Task task : slot) {
                    if (task.getHeld()
                            && TaskStates.isDesired(task)
                            && !task.getSpecVersion().equals(service.getSpecVersion())) {
                        TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
                        replacer.replace(transaction, now, task);
                    }
                }
                if (!slot.isEmpty() && !TaskStates.isJob(service) && gaveUpDuring(state, update, slot.getLast())) {
                    replacer.replace(transaction, now, slot.getLast());
                }
            }
        }
    }

    /** The new version may have used up the restart attempts of a service that did not change. */
    private static boolean gaveUpDuring(ClusterState state, StackUpdate update, Task last) {
        return last.getDesiredState() == TaskState.SHUTDOWN
                && last.getStatus().getState() == TaskState.FAILED
                && !TaskStates.isEvicted(state, last)
                && !TaskStates.statusTime(last)
                        .isBefore(ProtoTimes.instant(update.getMeta().getCreatedAt()));
    }
}
