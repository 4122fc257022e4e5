package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Handover;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Task state queries shared by the control loops. */
public final class TaskStates {
    private TaskStates() {}

    public static boolean isTerminal(Task task) {
        return task.getStatus().getStateValue() > TaskState.RUNNING_VALUE;
    }

    /** Returns whether the task completed, failed or was rejected, rather than being shut down. */
    public static boolean terminatedOnItsOwn(Task task) {
        return switch (task.getStatus().getState()) {
            case COMPLETE, FAILED, REJECTED -> true;
            default -> false;
        };
    }

    /** Returns the ID of the service whose spec a task runs, also for a one-off task. */
    public static String specServiceId(Task task) {
        return task.hasOneOff() ? task.getOneOff().getServiceId() : task.getServiceId();
    }

    /** Returns whether the desired state is at most COMPLETE, that is, the task is not being shut down. */
    public static boolean isDesired(Task task) {
        return task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE;
    }

    /** Returns whether a task counts as stopped: it is terminal or unassigned, or its node is down or removed. */
    public static boolean isStopped(ClusterState state, Task task) {
        if (isTerminal(task)
                || task.getNodeId().isEmpty()
                || task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE) {
            return true;
        }
        return Nodes.isLost(state, task.getNodeId());
    }

    /** Returns whether a node must not keep its tasks: it is gone, down or drained. */
    public static boolean evictsTasks(@Nullable Node node) {
        return node == null || Nodes.isDown(node) || node.getSpec().getAvailability() == Availability.DRAIN;
    }

    /**
     * Returns whether an assigned task must leave its node. On a drained node it may wait for its replacement, or for
     * the move of a volume of any task in its network namespace.
     */
    public static boolean isEvicted(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        if (task.getNodeId().isEmpty() || !evictsTasks(node)) {
            return false;
        }
        return node == null
                || Nodes.isDown(node)
                || (!outlastsDrain(task)
                        && NetworkModes.inNamespace(state, task).stream()
                                .flatMap(member -> member.getVolumeClaimsList().stream())
                                .map(claim -> state.volumes().get(claim.getName()))
                                .noneMatch(volume -> volume != null && keepsTasksDespiteDrain(volume)));
    }

    /** Returns whether a task stays on its drained node until its replacement runs. */
    public static boolean outlastsDrain(Task task) {
        return task.getHandover().getReason() == Handover.Reason.DRAIN;
    }

    /** Returns whether a task runs and is not being shut down. */
    public static boolean isServing(Task task) {
        return isDesired(task) && task.getStatus().getState() == TaskState.RUNNING && !isStoppedByUser(task);
    }

    /** Returns whether a task goes on without a process, until a user starts the container that they have stopped. */
    public static boolean isStoppedByUser(Task task) {
        return isStoppedByUser(task.getStatus());
    }

    public static boolean isStoppedByUser(TaskStatus status) {
        return status.getContainer().getStoppedByUser() && status.getStateValue() <= TaskState.RUNNING_VALUE;
    }

    /** Returns whether the restart policy gives a task a replacement when it has to leave its node. */
    public static boolean isReplacedWhenEvicted(Task task) {
        return !task.getSpec().hasRestart()
                || task.getSpec().getRestart().getCondition() != RestartPolicy.RestartCondition.NONE;
    }

    /** Returns whether a volume's tasks may run on its owner although that is drained, because of a move. */
    public static boolean keepsTasksDespiteDrain(VolumeRecord volume) {
        return volume.getMove().getTasksStay() && volume.getMove().getSourceId().equals(volume.getNodeId());
    }

    /** Returns when the task reached its current status, by the managers' clock if they recorded the time. */
    public static Instant statusTime(Task task) {
        return ProtoTimes.instant(
                task.getStatus().hasAppliedAt()
                        ? task.getStatus().getAppliedAt()
                        : task.getStatus().getTimestamp());
    }

    public static Instant createdAt(Task task) {
        return ProtoTimes.instant(task.getMeta().getCreatedAt());
    }

    /** Returns whether tasks are of the same version of their service, and of the same run of a job. */
    public static boolean sameVersion(Task a, Task b) {
        return a.getSpecVersion().equals(b.getSpecVersion())
                && a.getJobIteration().equals(b.getJobIteration());
    }

    public static boolean isGlobal(Service service) {
        return service.getSpec().hasGlobal() || service.getSpec().hasGlobalJob();
    }

    public static boolean isJob(Service service) {
        return service.getSpec().hasReplicatedJob() || service.getSpec().hasGlobalJob();
    }

    /** Raises the task's desired state; it is never lowered. */
    public static void raiseDesiredState(Transaction transaction, Task task, TaskState desired) {
        Task current = transaction.state().tasks().get(task.getId());
        if (current != null && current.getDesiredStateValue() < desired.getNumber()) {
            transaction.put(
                    Kind.TASK, current.toBuilder().setDesiredState(desired).build());
        }
    }

    /** Returns whether a task's container was started, so that its volumes exist. */
    public static boolean hasRun(Task task) {
        return switch (task.getStatus().getState()) {
            case RUNNING, COMPLETE -> true;
            case FAILED -> task.getStatus().getContainer().getExitCode() != 0;
            default -> false;
        };
    }
}
