package io.skep.control.service.balance;

import io.skep.common.text.HumanDuration;
import io.skep.control.data.activity.Activities;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.balance.RebalancePlan.PlannedMove;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.control.service.orchestrator.Updater;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Handover;
import io.skep.wire.Node;
import io.skep.wire.NodePolicy;
import io.skep.wire.Rebalance;
import io.skep.wire.Rebalance.TaskMove;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs a rebalance, one move at a time, and starts automatic ones.
 *
 * <p>A move creates the replacement on its target, and stops the old task when the replacement has run for the
 * service's update monitoring period. If the replacement fails or does not start, the old task stays, and so do the
 * other tasks of its service. The state has the move in progress. The plan is only cached: it is made again when a node
 * or service changes, by a new leader, and at its end, until it is empty.
 */
public final class Rebalancer implements Loop {
    static final Duration START_TIMEOUT = Duration.ofMinutes(10);
    private static final Duration STOP_TIMEOUT = Duration.ofMinutes(1);

    /** The maximum number of times that an automatic rebalance rechecks tasks that were starting or being updated. */
    private static final int RECHECKS_MAX = 10;
    /** Bounds the list of failures in the cluster object. This many failures mean that the targets are broken. */
    private static final int FAILURES_MAX = 20;

    private static final int ERROR_LENGTH_MAX = 500;

    private final Slots slots;
    private final List<PlannedMove> plan = new ArrayList<>();
    private Rebalance run;
    private NodePolicy policy;
    private boolean changed = true;
    /** A new leader does not know whether a node has just become available. */
    private boolean nodeAppeared = true;

    private int rechecksLeft;
    private @Nullable Instant automaticAt;
    private @Nullable Instant moveWake;

    public Rebalancer(ClusterState state, Slots slots) {
        this.slots = slots;
        Cluster cluster = Objects.requireNonNullElse(state.cluster(), Cluster.getDefaultInstance());
        run = cluster.getRebalance();
        policy = cluster.getNodePolicy();
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof Cluster cluster) {
            nodeAppeared |= !policy.equals(cluster.getNodePolicy());
            changed |= !run.equals(cluster.getRebalance());
            policy = cluster.getNodePolicy();
            run = cluster.getRebalance();
        }
        if (!policy.getAutoRebalance() && !isActive(run)) {
            return;
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node != null && Nodes.affectsPlacement(node)) {
            nodeAppeared |= Nodes.isAvailable(node.after()) && !Nodes.isAvailable(node.before());
            plan.clear();
            changed = true;
        } else if (event.kind() == Kind.SERVICE) {
            plan.clear();
            changed = true;
        } else if (event.object() instanceof Task task) {
            changed |= task.getServiceId().equals(run.getCurrent().getServiceId());
        }
    }

    private static boolean isActive(Rebalance run) {
        return run.getState() == Rebalance.State.RUNNING || run.hasCurrent();
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Cluster cluster = transaction.state().cluster();
        if (cluster == null) {
            return;
        }
        boolean due = isAutomaticDue(now);
        boolean woken = changed || (moveWake != null && !moveWake.isAfter(now));
        changed = false;
        if (!due && !(woken && isActive(run))) {
            return;
        }
        moveWake = null;
        Rebalance.Builder next = run.toBuilder();
        if (due) {
            startAutomatically(transaction.state(), now, next);
        }
        if (next.hasCurrent()) {
            supervise(transaction, now, next);
        }
        if (next.getState() != Rebalance.State.RUNNING) {
            plan.clear();
        } else if (!next.hasCurrent() && !run.hasCurrent()) {
            // After a move it waits for the next round, in which the other loops have seen the end of that move.
            startMove(transaction, now, next);
        }
        if (!next.build().equals(run)) {
            transaction.put(Kind.CLUSTER, cluster.toBuilder().setRebalance(next).build());
        }
    }

    private boolean isAutomaticDue(Instant now) {
        if (nodeAppeared) {
            nodeAppeared = false;
            rechecksLeft = RECHECKS_MAX;
            automaticAt = policy.getAutoRebalance() ? now.plus(BalanceCommands.rebalanceDelay(policy)) : null;
        }
        return automaticAt != null && !automaticAt.isAfter(now);
    }

    private void startAutomatically(ClusterState state, Instant now, Rebalance.Builder next) {
        // A recheck does not repeat the moves that failed a moment ago.
        boolean recheck = rechecksLeft < RECHECKS_MAX;
        RebalancePlan planned = RebalancePlanner.plan(state, recheck ? failedServices(next) : Set.of());
        automaticAt =
                planned.unsettled() && rechecksLeft-- > 0 ? now.plus(BalanceCommands.rebalanceDelay(policy)) : null;
        if (!planned.moves().isEmpty() && next.getState() != Rebalance.State.RUNNING) {
            BalanceCommands.start(next, now).setAutomatic(true);
        }
    }

    private static Set<String> failedServices(Rebalance.Builder run) {
        return run.getFailuresList().stream()
                .map(Rebalance.Failure::getServiceId)
                .collect(Collectors.toSet());
    }

    private void startMove(Transaction transaction, Instant now, Rebalance.Builder next) {
        ClusterState state = transaction.state();
        PlannedMove move = takePossibleMove(state);
        if (move == null) {
            plan.clear();
            plan.addAll(RebalancePlanner.plan(state, failedServices(next)).moves());
            move = takePossibleMove(state);
        }
        // No plan moves a task twice. The limit ends a rebalance of a cluster that keeps changing.
        if (move == null
                || next.getFailuresCount() >= FAILURES_MAX
                || next.getMoved() >= 2 * state.tasks().size()) {
            next.setState(Rebalance.State.COMPLETED);
            plan.clear();
            return;
        }
        Task task = Objects.requireNonNull(state.tasks().get(move.task().getId()));
        Service service = Objects.requireNonNull(state.services().get(task.getServiceId()));
        transaction.put(
                Kind.TASK,
                task.toBuilder()
                        .setHandover(Handover.newBuilder()
                                .setReason(Handover.Reason.REBALANCE)
                                .setDeadline(ProtoTimes.timestamp(now.plus(START_TIMEOUT))))
                        .build());
        Task replacement = new TaskReplacer(slots).startBeside(transaction, now, service, task, move.targetId());
        next.setCurrent(TaskMove.newBuilder()
                .setTaskId(task.getId())
                .setReplacementId(replacement.getId())
                .setServiceId(service.getId())
                .setSlot(task.getSlot())
                .setSourceId(task.getNodeId())
                .setTargetId(move.targetId()));
    }

    /** A move of the plan may have to wait for the resources that a later one frees. */
    private @Nullable PlannedMove takePossibleMove(ClusterState state) {
        for (int i = 0; i < plan.size(); i++) {
            if (isPossible(state, plan.get(i))) {
                return plan.remove(i);
            }
        }
        return null;
    }

    private boolean isPossible(ClusterState state, PlannedMove move) {
        Task task = state.tasks().get(move.task().getId());
        Service service = state.services().get(move.task().getServiceId());
        Node target = state.nodes().get(move.targetId());
        return task != null
                && service != null
                && target != null
                && MoveRules.isSettled(state, service, task)
                && MoveRules.obstacle(state, service, task) == null
                && MoveRules.busy(state, new Activities(state), task) == null
                && slots.tasks(state, SlotKey.of(service, task)).stream()
                                .filter(TaskStates::isDesired)
                                .count()
                        == 1
                && NodeFit.rejection(state, List.of(move.task()), target) == null;
    }

    private void supervise(Transaction transaction, Instant now, Rebalance.Builder next) {
        ClusterState state = transaction.state();
        TaskMove move = next.getCurrent();
        Task task = state.tasks().get(move.getTaskId());
        Task replacement = state.tasks().get(move.getReplacementId());
        Service service = state.services().get(move.getServiceId());
        if (move.hasStopDeadline()) {
            Instant deadline = ProtoTimes.instant(move.getStopDeadline());
            if (task == null || TaskStates.isStopped(state, task) || !deadline.isAfter(now)) {
                next.clearCurrent();
            } else {
                moveWake = deadline;
            }
        } else if (service == null
                || task == null
                || !TaskStates.isServing(task)
                || task.getHandover().getReason() != Handover.Reason.REBALANCE) {
            // The replacement is the slot's task now, and must not wait for a node that may never take it.
            if (replacement != null
                    && TaskStates.isDesired(replacement)
                    && replacement.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE) {
                new TaskReplacer(slots).replace(transaction, now, replacement);
            }
            endWithoutMove(next);
        } else if (next.getState() != Rebalance.State.RUNNING || TaskFreshness.isDirty(state, service, task)) {
            abort(transaction, task, replacement, next);
        } else {
            awaitReplacement(transaction, now, service, task, next);
        }
    }

    private void awaitReplacement(
            Transaction transaction, Instant now, Service service, Task task, Rebalance.Builder next) {
        ClusterState state = transaction.state();
        Task replacement = state.tasks().get(next.getCurrent().getReplacementId());
        Instant deadline = ProtoTimes.instant(task.getHandover().getDeadline());
        String failure = failure(state, replacement, !deadline.isAfter(now));
        if (failure != null) {
            String target = Nodes.name(state, next.getCurrent().getTargetId());
            String error = "the replacement of task " + DisplayFormat.name(task) + " on node " + target + " " + failure;
            next.addFailuresBuilder()
                    .setServiceId(service.getId())
                    .setError(error.substring(0, Math.min(error.length(), ERROR_LENGTH_MAX)));
            abort(transaction, task, replacement, next);
            return;
        }
        Instant provenAt = replacement != null && TaskStates.isServing(replacement)
                ? TaskStates.statusTime(replacement)
                        .plus(Updater.monitorPeriod(service.getSpec().getUpdate()))
                : deadline;
        if (provenAt.isAfter(now)) {
            moveWake = provenAt;
        } else {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
            next.setMoved(next.getMoved() + 1)
                    .getCurrentBuilder()
                    .setStopDeadline(ProtoTimes.timestamp(now.plus(STOP_TIMEOUT)));
        }
    }

    /** Returns what went wrong with a replacement, or null. */
    private static @Nullable String failure(ClusterState state, @Nullable Task replacement, boolean overdue) {
        if (replacement == null) {
            return "ended";
        }
        String error = replacement.getStatus().getErr();
        String cause = error.isEmpty() ? "" : ": " + error;
        if (TaskStates.terminatedOnItsOwn(replacement)) {
            return (replacement.getStatus().getState() == TaskState.COMPLETE ? "exited" : "failed") + cause;
        } else if (!TaskStates.isDesired(replacement)
                || TaskStates.isTerminal(replacement)
                || TaskStates.evictsTasks(state.nodes().get(replacement.getNodeId()))) {
            return "was stopped";
        } else if (replacement.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE && !error.isEmpty()) {
            return "cannot be scheduled" + cause;
        }
        return overdue && !TaskStates.isServing(replacement)
                ? "did not start within " + HumanDuration.format(START_TIMEOUT) + cause
                : null;
    }

    private void abort(Transaction transaction, Task task, @Nullable Task replacement, Rebalance.Builder next) {
        transaction.put(Kind.TASK, task.toBuilder().clearHandover().build());
        if (replacement != null) {
            TaskStates.raiseDesiredState(transaction, replacement, TaskState.SHUTDOWN);
        }
        endWithoutMove(next);
    }

    private void endWithoutMove(Rebalance.Builder next) {
        next.clearCurrent();
        plan.clear();
    }

    @Override
    public @Nullable Instant nextWake() {
        return moveWake == null || (automaticAt != null && automaticAt.isBefore(moveWake)) ? automaticAt : moveWake;
    }
}
