package io.skep.control.service.oneoff;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Removes the one-off tasks whose client has not renewed them for {@link #LEASE}, and stops those that must not go on.
 * A detached task needs no renewals while it runs. A new leader restarts all leases.
 */
public final class OneOffSupervisor implements Loop {
    public static final Duration LEASE = Duration.ofMinutes(1);

    private static final Duration KEPT = Duration.ofDays(1);

    private final Set<String> renewed = new TreeSet<>();
    private final Map<String, Instant> deadlines = new TreeMap<>();

    public OneOffSupervisor(ClusterState state) {
        state.tasks().values().stream().filter(Task::hasOneOff).forEach(task -> renewed.add(task.getId()));
    }

    /** Returns why a one-off task must stop, or null. */
    public static @Nullable String stopReason(ClusterState state, Task task) {
        Service service = state.services().get(task.getOneOff().getServiceId());
        if (service == null) {
            return "its service was removed";
        }
        // Updates wait for a command that has a node. This one had none yet.
        if (StackUpdates.activeSafe(state, service) != null) {
            return "a safe update of its stack has begun";
        }
        return TaskStates.isEvicted(state, task) ? "its node is down or drained" : overtaken(state, task);
    }

    /** A command that waits for a node locks nothing, so it must not start in the middle of what has begun since. */
    private static @Nullable String overtaken(ClusterState state, Task task) {
        if (task.getStatus().getStateValue() > TaskState.ASSIGNED_VALUE) {
            return null;
        }
        ActivityConflict conflict = new Activities(state).conflict(RecordedActivities.run(task));
        // The first task on a new replicated volume begins the conversion, and waits for it.
        boolean awaitsReplica = task.getVolumeClaimsList().stream()
                .anyMatch(claim -> claim.getData() == VolumeRecord.Data.NEW
                        && !claim.getReplicaId().isEmpty());
        return conflict == null || awaitsReplica ? null : conflict.blocker().title() + " has begun";
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof Task task
                && task.hasOneOff()
                && !(event.before() instanceof Task before && before.getOneOff().equals(task.getOneOff()))) {
            renewed.add(task.getId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        renewed.forEach(id -> deadlines.put(id, now.plus(LEASE)));
        renewed.clear();
        for (var leases = deadlines.entrySet().iterator(); leases.hasNext() && !transaction.isFull(); ) {
            Map.Entry<String, Instant> lease = leases.next();
            Task task = transaction.state().tasks().get(lease.getKey());
            if (task != null && !now.isBefore(lease.getValue()) && outlastsClient(task, now)) {
                lease.setValue(now.plus(LEASE));
            }
            if (task == null) {
                leases.remove();
            } else if (!now.isBefore(lease.getValue()) || isOrphan(transaction.state(), task)) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.REMOVE);
                leases.remove();
            } else if (stopReason(transaction.state(), task) != null) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
            }
        }
    }

    private static boolean isOrphan(ClusterState state, Task task) {
        return task.getOneOff().getDetached()
                && state.services().get(task.getOneOff().getServiceId()) == null;
    }

    private static boolean outlastsClient(Task task, Instant now) {
        return task.getOneOff().getDetached()
                && task.getDesiredState() == TaskState.RUNNING
                && (!TaskStates.isTerminal(task)
                        || (task.getOneOff().getKept()
                                && now.isBefore(TaskStates.statusTime(task).plus(KEPT))));
    }

    @Override
    public @Nullable Instant nextWake() {
        return deadlines.isEmpty() ? null : Collections.min(deadlines.values());
    }
}
