package io.skep.simulation;

import com.google.protobuf.Timestamp;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Placement;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** What the rules ask about tasks and services. None of it uses the code that the rules check. */
final class Tasks {
    /** The message of a task that the leader rejected because its node no longer fits. */
    static final String ENFORCED = "task rejected by constraint enforcer";

    private Tasks() {}

    static boolean isWanted(Task task) {
        return task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE;
    }

    static boolean isTerminal(Task task) {
        return task.getStatus().getStateValue() > TaskState.RUNNING_VALUE;
    }

    /** Returns whether a task runs or is on its way there. */
    static boolean isLive(@Nullable Task task) {
        return task != null && isWanted(task) && !isTerminal(task);
    }

    static boolean is(Task task, TaskState state) {
        return task.getStatus().getState() == state;
    }

    static boolean endedByItself(Task task) {
        return is(task, TaskState.COMPLETE) || is(task, TaskState.FAILED) || is(task, TaskState.REJECTED);
    }

    static boolean isGlobal(Service service) {
        return service.getSpec().hasGlobal() || service.getSpec().hasGlobalJob();
    }

    static boolean isUpdating(Service service) {
        UpdateState state = service.getUpdateStatus().getState();
        return state == UpdateState.UPDATING || state == UpdateState.ROLLBACK_STARTED;
    }

    static boolean isPaused(Service service) {
        UpdateState state = service.getUpdateStatus().getState();
        return state == UpdateState.PAUSED || state == UpdateState.ROLLBACK_PAUSED;
    }

    static String name(Service service) {
        return service.getSpec().getAnnotations().getName();
    }

    /** Returns whether a task is of the current run of its job; always true for other services. */
    static boolean isOfThisRun(Service service, Task task) {
        return task.getJobIteration().equals(service.getJobStatus().getJobIteration());
    }

    /** Returns the name of a task's slot within its service: its number, or its node. */
    static String slot(Service service, Task task) {
        return isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
    }

    /** Returns the tasks of a service by their slots. */
    static Map<String, List<Task>> slots(ClusterState state, Service service) {
        Map<String, List<Task>> slots = new TreeMap<>();
        for (Task task : state.tasksOfService(service.getId())) {
            slots.computeIfAbsent(slot(service, task), key -> new ArrayList<>()).add(task);
        }
        return slots;
    }

    /** Returns all tasks in the slot of one. */
    static List<Task> inSlot(ClusterState state, Service service, Task task) {
        return state.tasksOfService(service.getId()).stream()
                .filter(other -> isGlobal(service)
                        ? other.getNodeId().equals(task.getNodeId())
                        : other.getSlot() == task.getSlot())
                .toList();
    }

    /** Returns whether a task has a node that is gone, down or drained. */
    static boolean lostItsNode(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return !task.getNodeId().isEmpty()
                && (node == null
                        || node.getStatus().getState() == NodeStatus.State.DOWN
                        || node.getSpec().getAvailability() == Availability.DRAIN);
    }

    /** Returns whether the node of a task meets constraints. */
    static boolean meets(ClusterState state, Task task, Placement placement) {
        Node node = state.nodes().get(task.getNodeId());
        return node != null && placement.getConstraintsList().stream().allMatch(each -> Operators.matches(each, node));
    }

    /**
     * Returns whether a task differs from what its service asks for; a placement that its node meets does not count.
     */
    static boolean isOutdated(ClusterState state, Service service, Task task) {
        TaskSpec wanted = service.getSpec().getTask();
        TaskSpec has = task.getSpec();
        if (!task.getEndpoint().getSpec().equals(service.getSpec().getEndpoint())) {
            return true;
        }
        if (wanted.equals(has)) {
            return false;
        }
        return !wanted.toBuilder()
                        .clearPlacement()
                        .build()
                        .equals(has.toBuilder().clearPlacement().build())
                || (!wanted.getPlacement().equals(has.getPlacement()) && !meets(state, task, wanted.getPlacement()));
    }

    static Instant instant(Timestamp time) {
        return Instant.ofEpochSecond(time.getSeconds(), time.getNanos());
    }

    static Instant createdAt(Task task) {
        return instant(task.getMeta().getCreatedAt());
    }

    static Duration duration(com.google.protobuf.Duration duration) {
        return Duration.ofSeconds(duration.getSeconds(), duration.getNanos());
    }
}
