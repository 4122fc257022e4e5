package io.skep.simulation.invariants;

import com.google.protobuf.Timestamp;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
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

/** Predicates on tasks, services and nodes for the invariants, written independently of the code under test. */
public final class TaskPredicates {
    /** The message of a task that the leader rejected because its node no longer fits. */
    static final String ENFORCED = "task rejected by constraint enforcer";

    private TaskPredicates() {}

    public static boolean isWanted(Task task) {
        return task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE;
    }

    static boolean isTerminal(Task task) {
        return task.getStatus().getStateValue() > TaskState.RUNNING_VALUE;
    }

    /** Returns whether a task is meant to run and has not terminated. */
    public static boolean isLive(@Nullable Task task) {
        return task != null && isWanted(task) && !isTerminal(task);
    }

    public static boolean is(Task task, TaskState state) {
        return task.getStatus().getState() == state;
    }

    public static boolean endedByItself(Task task) {
        return is(task, TaskState.COMPLETE) || is(task, TaskState.FAILED) || is(task, TaskState.REJECTED);
    }

    static boolean isGlobal(Service service) {
        return service.getSpec().hasGlobal() || service.getSpec().hasGlobalJob();
    }

    public static boolean isUpdating(Service service) {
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
    static boolean isCurrentIteration(Service service, Task task) {
        return task.getJobIteration().equals(service.getJobStatus().getJobIteration());
    }

    /** Returns the name of a task's slot within its service: its number, or its node. */
    static String slot(Service service, Task task) {
        return isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
    }

    /** Returns the tasks of a service by their slots. */
    public static Map<String, List<Task>> slots(ClusterState state, Service service) {
        Map<String, List<Task>> slots = new TreeMap<>();
        for (Task task : state.tasksOfService(service.getId())) {
            slots.computeIfAbsent(slot(service, task), key -> new ArrayList<>()).add(task);
        }
        return slots;
    }

    /** Returns all tasks in the same slot as this task. */
    static List<Task> inSlot(ClusterState state, Service service, Task task) {
        return state.tasksOfService(service.getId()).stream()
                .filter(other -> isGlobal(service)
                        ? other.getNodeId().equals(task.getNodeId())
                        : other.getSlot() == task.getSlot())
                .toList();
    }

    /** Returns whether a task has a node that is gone, down or drained. */
    static boolean lostNode(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return !task.getNodeId().isEmpty()
                && (node == null
                        || node.getStatus().getState() == NodeStatus.State.DOWN
                        || node.getSpec().getAvailability() == Availability.DRAIN);
    }

    /** Returns whether the node of a task meets constraints. */
    static boolean meets(ClusterState state, Task task, Placement placement) {
        Node node = state.nodes().get(task.getNodeId());
        return node != null && placement.getConstraintsList().stream().allMatch(each -> matches(each, node));
    }

    /** Returns whether a task differs from its service's spec, ignoring placement changes that its node satisfies. */
    public static boolean isOutdated(ClusterState state, Service service, Task task) {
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

    public static Instant createdAt(Task task) {
        return instant(task.getMeta().getCreatedAt());
    }

    static Duration duration(com.google.protobuf.Duration duration) {
        return Duration.ofSeconds(duration.getSeconds(), duration.getNanos());
    }

    public static boolean isJob(Service service) {
        return service.getSpec().hasReplicatedJob() || service.getSpec().hasGlobalJob();
    }

    /** Returns whether a node satisfies a constraint. Supports only the constraints that the workload uses. */
    static boolean matches(String constraint, Node node) {
        boolean equal = constraint.contains("==");
        String[] parts = constraint.split("[=!]=", 2);
        String actual = switch (parts[0]) {
            case "node.labels.zone" -> node.getSpec().getAnnotations().getLabelsOrDefault("zone", "");
            case "node.role" -> node.getRole() == NodeRole.MANAGER ? "manager" : "worker";
            case "node.hostname" -> node.getDescription().getHostname();
            default -> throw new IllegalArgumentException("unknown constraint: " + constraint);
        };
        return actual.equalsIgnoreCase(parts[1]) == equal;
    }

    /** Returns whether a global service may start a task on a node. */
    public static boolean fits(Node node, Service service) {
        return node.getStatus().getState() == NodeStatus.State.READY
                && node.getSpec().getAvailability() == Availability.ACTIVE
                && fits(node, service.getSpec().getTask().getPlacement());
    }

    /** Returns whether a node satisfies the constraints and platforms of a placement. */
    static boolean fits(Node node, Placement placement) {
        var platform = node.getDescription().getPlatform();
        return placement.getConstraintsList().stream().allMatch(each -> matches(each, node))
                && (placement.getPlatformsCount() == 0
                        || placement.getPlatformsList().stream()
                                .anyMatch(each -> each.getOs().equals(platform.getOs())
                                        && each.getArchitecture().equals(platform.getArchitecture())));
    }
}
