package io.skep.simulation.invariants;

import io.skep.common.text.DurationText;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Handover;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Rebalance;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Checks that drains and rebalances move tasks without an outage, and that a rebalance evens them out. */
public final class HandoverRules {
    private static final String DRAIN = "start-first drain";
    private static final String REBALANCE = "rebalance";

    /** Longer than the workload's longest delay of an automatic rebalance. */
    private static final long AUTOMATIC_NANOS = 4_000_000_000L;

    private final ViolationRecorder verdict;
    private final VirtualTime time;
    private final Set<String> withdrawn = new HashSet<>();
    private long lastChangeNanos;

    HandoverRules(ViolationRecorder verdict, VirtualTime time) {
        this.verdict = verdict;
        this.time = time;
    }

    static boolean isRebalancing(Task task) {
        return task.getHandover().getReason() == Handover.Reason.REBALANCE;
    }

    /** Returns whether a task may keep running on a drained node while it waits for its replacement. */
    static boolean awaitsReplacement(ClusterState state, Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return task.getHandover().getReason() == Handover.Reason.DRAIN
                && node != null
                && node.getStatus().getState() != NodeStatus.State.DOWN;
    }

    /** Returns whether another task of the same slot is moving to this one. */
    static boolean takesOver(ClusterState state, Service service, Task task) {
        return TaskPredicates.inSlot(state, service, task).stream()
                .anyMatch(other -> other.hasHandover()
                        && TaskPredicates.isWanted(other)
                        && !other.getId().equals(task.getId()));
    }

    /** Returns whether a task is the second one of its slot because of a rebalance, whatever the update order. */
    boolean isExtra(Task task) {
        return isRebalancing(task) || withdrawn.contains(task.getId());
    }

    void check(CommittedChange change) {
        Rebalance before = rebalance(change.before());
        Rebalance after = rebalance(change.after());
        if (!change.tasks().isEmpty()
                || change.before().nodes() != change.after().nodes()
                || !Objects.equals(change.before().cluster(), change.after().cluster())) {
            lastChangeNanos = time.nanos();
        }
        if (before.hasCurrent()
                && !TaskPredicates.isLive(
                        change.after().tasks().get(before.getCurrent().getReplacementId()))) {
            withdrawn.add(before.getCurrent().getReplacementId());
        }
        change.forEachService((service, tasks) -> tasks.forEach(each -> {
            Task earlier = each.before();
            Task task = each.after();
            if (earlier == null || task == null) {
                return;
            }
            if (isRebalancing(task) && !isRebalancing(earlier)) {
                checkMove(change.after(), task);
            }
            if (task.hasHandover() && !task.getHandover().equals(earlier.getHandover()) && !isRebalancing(task)) {
                require(
                        deadline(task).equals(change.at().plus(drainTimeout(service))),
                        DRAIN,
                        task,
                        "has the wrong deadline");
            }
            if (runs(earlier)
                    && TaskPredicates.is(task, TaskState.RUNNING)
                    && task.getDesiredState() == TaskState.SHUTDOWN) {
                checkStop(change, service, earlier, task);
            }
        }));
        if (after.getState() == Rebalance.State.COMPLETED
                && !after.equals(before)
                && after.getFailuresCount() == 0
                && change.tasks().values().stream()
                        .flatMap(List::stream)
                        .allMatch(each -> !TaskPredicates.isLive(each.after()))) {
            change.after().services().values().forEach(service -> checkEven(change, service));
        }
    }

    static Rebalance rebalance(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? Rebalance.getDefaultInstance() : cluster.getRebalance();
    }

    private static boolean runs(Task task) {
        return TaskPredicates.isWanted(task) && TaskPredicates.is(task, TaskState.RUNNING);
    }

    private static Instant deadline(Task task) {
        return TaskPredicates.instant(task.getHandover().getDeadline());
    }

    private static Duration drainTimeout(Service service) {
        return DurationText.parse(service.getSpec().getAnnotations().getLabelsOrDefault("io.skep.drain-timeout", "5m"));
    }

    private static boolean isRestarted(Task task) {
        return !task.getSpec().hasRestart()
                || task.getSpec().getRestart().getCondition() != RestartPolicy.RestartCondition.NONE;
    }

    private void checkMove(ClusterState state, Task task) {
        require(
                task.getVolumeClaimsList().stream().allMatch(claim -> claim.getKind() == VolumeRecord.Kind.SHARED)
                        && task.getSpec().getContainer().getMountsList().stream()
                                .allMatch(Mount::getReadonly),
                REBALANCE,
                task,
                "is moved away from its data");
        require(
                state.tasks().values().stream()
                                .filter(other -> isRebalancing(other) && runs(other))
                                .count()
                        <= 1,
                REBALANCE,
                task,
                "is moved while another task is");
    }

    private void checkStop(CommittedChange change, Service service, Task earlier, Task task) {
        Node node = change.after().nodes().get(task.getNodeId());
        boolean served = Stream.of(change.before(), change.after())
                .flatMap(state -> TaskPredicates.inSlot(state, service, task).stream())
                .anyMatch(other -> !other.getId().equals(task.getId()) && TaskPredicates.is(other, TaskState.RUNNING));
        if (served
                || VolumePredicates.evict(change, task)
                || node == null
                || node.getStatus().getState() == NodeStatus.State.DOWN
                || !service.getSpec().equals(change.earlier(service).getSpec())) {
            return;
        }
        if (node.getSpec().getAvailability() != NodeSpec.Availability.DRAIN) {
            require(!isRebalancing(task), REBALANCE, task, "is stopped before its replacement runs");
        } else if (service.getSpec().hasReplicated()
                && service.getSpec().getUpdate().getOrder() == UpdateConfig.UpdateOrder.START_FIRST
                && task.getSpec().getContainer().getMountsCount() == 0
                && isRestarted(task)
                && !drainTimeout(service).isZero()) {
            require(
                    awaitsReplacement(change.before(), earlier) && !change.at().isBefore(deadline(earlier)),
                    DRAIN,
                    task,
                    "is stopped before its replacement runs or its deadline");
        }
    }

    /** A command that follows the end of the rebalance in the same step may make the cluster uneven. */
    private void checkEven(CommittedChange change, Service service) {
        String missed = missedMove(change.after(), service);
        if (missed != null && missedMove(change.before(), change.earlier(service)) != null) {
            throw verdict.violation(REBALANCE, missed);
        }
    }

    /** Describes a move that would balance a stable service whose tasks are freely movable, or returns null. */
    private static @Nullable String missedMove(ClusterState state, Service service) {
        List<Task> live = state.tasksOfService(service.getId()).stream()
                .filter(TaskPredicates::isLive)
                .toList();
        ServiceSpec spec = service.getSpec();
        if (!spec.hasReplicated()
                || TaskPredicates.isUpdating(service)
                || TaskPredicates.isPaused(service)
                || spec.getTask().getContainer().getMountsCount() > 0
                || spec.getTask().getPlacement().getPreferencesCount() > 0
                || spec.getEndpoint().getPortsCount() > 0
                || live.size() != spec.getReplicated().getReplicas()
                || !live.stream()
                        .allMatch(task -> runs(task)
                                && isRestarted(task)
                                && task.getSpec().equals(spec.getTask())
                                && !TaskPredicates.isOutdated(state, service, task))) {
            return null;
        }
        for (Task task : live) {
            Node source = state.nodes().get(task.getNodeId());
            // A node whose runtime hangs could not stop the task that moves.
            if (source == null
                    || !TaskPredicates.fits(source, service)
                    || source.getDescription().getConditionsCount() > 0) {
                continue;
            }
            for (Node node : state.nodes().values()) {
                long ofService = count(live, source) - count(live, node);
                long all = count(state.tasks().values(), source)
                        - count(state.tasks().values(), node);
                if ((ofService > 1 || (ofService == 1 && all > 1))
                        && PendingTaskCheck.canRun(state, node, task)
                        && !isReservedForPendingTask(state, node)) {
                    return Invariants.describe(task) + " stays although " + node.getId() + " has fewer tasks";
                }
            }
        }
        return null;
    }

    /** A move must not take the resources that a pending global task needs on that node. */
    private static boolean isReservedForPendingTask(ClusterState state, Node node) {
        return state.tasksOfNode(node.getId()).stream()
                .anyMatch(task -> task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE
                        && task.getSpec().getResources().hasReservations());
    }

    private static long count(Collection<Task> tasks, Node node) {
        return tasks.stream()
                .filter(task -> task.getNodeId().equals(node.getId())
                        && TaskPredicates.isLive(task)
                        && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE)
                .count();
    }

    private void require(boolean holds, String rule, Task task, String otherwise) {
        if (!holds) {
            throw verdict.violation(rule, Invariants.describe(task) + " " + otherwise);
        }
    }

    /** Describes a rebalance or move that prevents convergence, or returns null. */
    public @Nullable String missing(ClusterState state) {
        Cluster cluster = Objects.requireNonNull(state.cluster());
        if (cluster.getRebalance().getState() == Rebalance.State.RUNNING
                || cluster.getRebalance().hasCurrent()) {
            return "the rebalance does not end";
        }
        if (cluster.getNodePolicy().getAutoRebalance() && time.nanos() - lastChangeNanos < AUTOMATIC_NANOS) {
            return "an automatic rebalance may be due";
        }
        return state.tasks().values().stream()
                .filter(task -> task.hasHandover() && TaskPredicates.isLive(task))
                .findFirst()
                .map(task -> Invariants.describe(task) + " is still waiting for its replacement")
                .orElse(null);
    }
}
