package io.skep.control.service.scheduler;

import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Runs the {@link Scheduler} in a transaction that is never committed, so that previews need no rules of their own. */
public final class TrialPlacement {
    /** A round places one link of a chain of services that share a network namespace. */
    private static final int ROUNDS_MAX = 100;

    private final Transaction trial;
    private final Scheduler scheduler;

    /** The ID of each replacement, by the ID of the task that it replaces. */
    private final Map<String, String> replacements = new HashMap<>();

    private Instant time;
    private int observed;

    /** The node of a task's replacement, or else the empty string and the reason. */
    public record Result(String nodeId, String reason) {}

    public TrialPlacement(Transaction trial, Instant now) {
        this.trial = trial;
        this.scheduler = new Scheduler(trial.state(), now);
        this.time = now;
        this.observed = trial.events().size();
    }

    /** Returns the tasks of services that a node would lose, by name. */
    public static List<Task> tasksOn(ClusterState state, String nodeId) {
        return state.tasksOfNode(nodeId).stream()
                .filter(task -> TaskStates.isDesired(task)
                        && Scheduler.usesNodeResources(task)
                        && state.services().get(task.getServiceId()) != null)
                .sorted(Comparator.comparing(
                                (Task task) -> task.getServiceAnnotations().getName())
                        .thenComparingLong(Task::getSlot)
                        .thenComparing(Task::getId))
                .toList();
    }

    /** Gives a volume to another node, as a completed move does. */
    public void handOver(VolumeRecord volume, String nodeId) {
        DataUsers.activeTasks(trial.state(), volume.getName()).forEach(this::stop);
        trial.put(
                Kind.VOLUME,
                volume.toBuilder()
                        .setNodeId(nodeId)
                        .clearMove()
                        .clearHold()
                        .clearStaleCopies()
                        .clearReplication()
                        .build());
    }

    /** Stops tasks, and schedules the replacements that they get. */
    public void replace(List<Task> tasks) {
        replace(tasks, true);
    }

    private void replace(List<Task> tasks, boolean planned) {
        tasks.forEach(this::stop);
        for (Task task : tasks) {
            Service service = service(task);
            boolean moved = planned
                    && !VolumePlacement.of(trial.state(), task).ownerId().isEmpty();
            if (!TaskStates.isGlobal(service)
                    && (moved || TaskStates.isReplacedWhenEvicted(task) || NetworkModes.isCompanion(task.getSpec()))) {
                replacements.put(task.getId(), replacement(service, task).getId());
            }
        }
        for (int round = 0;
                round < ROUNDS_MAX && (observed < trial.events().size() || scheduler.nextWake() != null);
                round++) {
            while (observed < trial.events().size()) {
                scheduler.observe(trial.events().get(observed++), trial.state());
            }
            time = Objects.requireNonNullElse(scheduler.nextWake(), time);
            scheduler.act(trial, time);
        }
    }

    /** Does the same for the tasks of a lost node, to which their restart policy applies despite their volumes. */
    public void replaceLost(List<Task> tasks) {
        replace(tasks, false);
    }

    /** Lets the replacement of a task run. */
    public void start(Task task) {
        Task.Builder next =
                Objects.requireNonNull(trial.state().tasks().get(replacements.getOrDefault(task.getId(), "")))
                        .toBuilder();
        next.getStatusBuilder().setState(TaskState.RUNNING);
        trial.put(Kind.TASK, next.build());
    }

    private void stop(Task task) {
        trial.put(
                Kind.TASK,
                task.toBuilder()
                        .setDesiredState(TaskState.SHUTDOWN)
                        .setStatus(task.getStatus().toBuilder().setState(TaskState.SHUTDOWN))
                        .build());
    }

    /** A start-first drain or a rebalance may have created it already. */
    private Task replacement(Service service, Task task) {
        for (Task other : task.hasHandover() ? trial.state().tasksOfService(service.getId()) : List.<Task>of()) {
            if (other.getSlot() == task.getSlot() && TaskStates.isDesired(other) && !TaskStates.isTerminal(other)) {
                return other;
            }
        }
        return trial.put(
                Kind.TASK,
                task.toBuilder()
                        .setId(task.getId() + ".next")
                        .setSpec(service.getSpec().getTask())
                        .setSpecVersion(service.getSpecVersion())
                        .setServiceAnnotations(ProtectedMounts.annotations(service))
                        .setStatus(TaskStatus.newBuilder().setState(TaskState.PENDING))
                        .clearNodeId()
                        .clearHeld()
                        .clearHandover()
                        .clearVolumeClaims()
                        .clearNetworkTaskId()
                        .clearAssignedGenericResources()
                        .build());
    }

    public boolean isReplaced(Task task) {
        return replacements.containsKey(task.getId());
    }

    /** Returns what has become of a task that was passed to {@link #replace}. */
    public Result result(Task task) {
        Task next = trial.state().tasks().get(replacements.getOrDefault(task.getId(), ""));
        if (next == null) {
            return new Result(
                    "",
                    TaskStates.isGlobal(service(task))
                            ? "a global service has no replacement on another node"
                            : "its restart condition is none");
        }
        return new Result(next.getNodeId(), next.getNodeId().isEmpty() ? scheduler.cause(trial.state(), next) : "");
    }

    private Service service(Task task) {
        return Objects.requireNonNull(trial.state().services().get(task.getServiceId()));
    }
}
