package io.skep.simulation.cluster;

import io.skep.simulation.consensus.SimulatedConsensus;
import io.skep.simulation.invariants.AddressRules;
import io.skep.simulation.invariants.AllocationRules;
import io.skep.simulation.invariants.HistoryRules;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.PendingTaskCheck;
import io.skep.simulation.invariants.RotationRules;
import io.skep.simulation.invariants.ScheduleRules;
import io.skep.simulation.invariants.StartOrderRules;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Checks that the cluster has converged to its desired state after all faults and operations have ended. */
final class ConvergenceCheck {
    private final SimulatedCluster world;
    private final Set<String> waitedForOptional = new HashSet<>();

    ConvergenceCheck(SimulatedCluster world) {
        this.world = world;
    }

    /** Describes the first deviation from the desired state, or returns null if the cluster has converged. */
    @Nullable
    String missing() {
        ClusterState state = world.invariants().state();
        String found = managers(state);
        found = found == null ? nodes(state) : found;
        for (Service service : state.services().values()) {
            found = found == null ? service(state, service) : found;
            found = found == null ? world.invariants().slots().missing(state, service) : found;
            found = found == null ? HistoryRules.missing(state, service) : found;
            found = found == null
                    ? AllocationRules.missing(state, service, world.invariants().taken())
                    : found;
        }
        found = found == null ? AllocationRules.missing(state) : found;
        found = found == null ? RotationRules.missing(state) : found;
        found = found == null ? world.invariants().handovers().missing(state) : found;
        return found == null ? tasks(state) : found;
    }

    /**
     * Returns whether a service is seen waiting for an optional dependency for the first time. Such a wait lasts a
     * minute, and along a chain of dependencies one follows another.
     */
    boolean beganOptionalWait() {
        ClusterState state = world.invariants().state();
        boolean began = false;
        for (Service service : state.services().values()) {
            if (service.getOrdered() && StartOrderRules.awaitsOptional(state, service)) {
                began |= waitedForOptional.add(service.getId());
            }
        }
        return began;
    }

    /** Returns the tasks that have not terminated, including stopping ones. The set is constant in a stable cluster. */
    Set<String> liveTasks() {
        Set<String> found = new TreeSet<>();
        for (Task task : world.invariants().state().tasks().values()) {
            if (task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                found.add(task.getId() + " on " + task.getNodeId() + " desired " + task.getDesiredState());
            }
        }
        return found;
    }

    private @Nullable String managers(ClusterState state) {
        SimulatedConsensus leader = world.quorum().leader();
        if (leader == null || !leader.leadership().ready()) {
            return "there is no leader";
        }
        for (SimulatedNode machine : world.nodes()) {
            SimulatedNode.ManagerProcess manager = machine.manager();
            if (machine.nodeId != null && state.nodes().get(machine.nodeId) == null) {
                // A removed node receives no more updates.
                continue;
            }
            boolean should = machine.nodeId != null
                    && !machine.isDown()
                    && isManager(state.nodes().get(machine.nodeId));
            if (machine.nodeId != null && knowsNoManager(machine)) {
                // The node never learned of its promotion or demotion.
                continue;
            }
            if (should != (manager != null)) {
                return machine + (should ? " is not a manager yet" : " is still a manager");
            }
            if (manager != null) {
                if (manager.store.state().version() != state.version()) {
                    return machine + " is at version " + manager.store.state().version() + " of " + state.version();
                }
                if (!Objects.equals(manager.consensus.leadership().leaderId(), leader.selfId())) {
                    return machine + " does not follow the leader";
                }
            }
        }
        Set<String> voters = new HashSet<>();
        leader.members().stream().filter(each -> each.voter()).forEach(each -> voters.add(each.nodeId()));
        for (Node node : state.nodes().values()) {
            SimulatedNode machine = world.nodeById(node.getId());
            boolean comes = machine != null && !machine.isDown() && !knowsNoManager(machine);
            if (comes && isManager(node) != voters.contains(node.getId())) {
                return node.getId() + (isManager(node) ? " is not a voter" : " is still a voter");
            }
        }
        return null;
    }

    private static boolean isManager(@Nullable Node node) {
        return node != null && node.getSpec().getDesiredRole() == io.skep.wire.NodeRole.MANAGER;
    }

    private @Nullable String nodes(ClusterState state) {
        for (Node node : state.nodes().values()) {
            if (node.getRole() != node.getSpec().getDesiredRole()) {
                return node.getId() + " does not have its desired role";
            }
            SimulatedNode machine = world.nodeById(node.getId());
            if (machine != null && knowsNoManager(machine)) {
                // All its known managers left while it was offline, so it needs to be given a new address.
                continue;
            }
            boolean there = machine != null && !machine.isDown();
            NodeStatus.State wanted = there ? NodeStatus.State.READY : NodeStatus.State.DOWN;
            if (node.getStatus().getState() != wanted && (there || node.hasDescription())) {
                return node.getId() + " is " + node.getStatus().getState() + ", not " + wanted;
            }
        }
        return null;
    }

    /** Returns whether none of a node's known managers, including itself, is still an active manager. */
    private boolean knowsNoManager(SimulatedNode machine) {
        Set<String> known = new HashSet<>();
        machine.known.all().forEach(peer -> known.add(peer.getAddr()));
        SimulatedNode.ManagerProcess manager = machine.manager();
        if (manager != null) {
            manager.consensus.members().forEach(member -> known.add(member.address()));
        }
        return world.nodes().stream().noneMatch(each -> isActiveManager(each) && known.contains(each.managerAddress()));
    }

    /** Returns whether the cluster considers a node a manager. It may have been removed during a partition. */
    private boolean isActiveManager(SimulatedNode machine) {
        String nodeId = machine.nodeId;
        SimulatedConsensus leader = world.quorum().leader();
        return nodeId != null
                && leader != null
                && machine.manager() != null
                && leader.members().stream().anyMatch(member -> member.nodeId().equals(nodeId))
                && isManager(world.invariants().state().nodes().get(nodeId));
    }

    private @Nullable String service(ClusterState state, Service service) {
        String name = service.getSpec().getAnnotations().getName();
        List<Task> wanted = state.tasksOfService(service.getId()).stream()
                .filter(task -> task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE
                        && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE)
                .toList();
        boolean pending = false;
        for (Task task : wanted) {
            TaskState now = task.getStatus().getState();
            if (now == TaskState.NEW || now == TaskState.PENDING) {
                pending = true;
                if (task.getStatus().getErr().isEmpty()) {
                    return "task " + task.getId() + " of " + name + " is " + now + " without a reason";
                }
                String missing = new PendingTaskCheck(state, world.invariants().taken()).missing(service, task);
                if (missing != null) {
                    return missing;
                }
            } else if (world.invariants().awaitsMissingVolume(task)) {
                pending = true;
            } else if (now != TaskState.RUNNING || task.getDesiredState() != TaskState.RUNNING) {
                return "task " + task.getId() + " of " + name + " on " + task.getNodeId() + " is " + now + ", desired "
                        + task.getDesiredState();
            }
        }
        UpdateState update = service.getUpdateStatus().getState();
        boolean paused = update == UpdateState.PAUSED || update == UpdateState.ROLLBACK_PAUSED;
        if (!pending && (update == UpdateState.UPDATING || update == UpdateState.ROLLBACK_STARTED)) {
            return "the update of " + name + " does not complete";
        }
        boolean restarts = !service.getSpec().getTask().hasRestart()
                || (service.getSpec().getTask().getRestart().getCondition() == RestartCondition.ANY
                        && service.getSpec().getTask().getRestart().getMaxAttempts() == 0);
        if (ScheduleRules.isScheduled(service)) {
            return ScheduleRules.missing(state, service, pending);
        }
        if (service.getSpec().hasReplicatedJob() || service.getSpec().hasGlobalJob()) {
            return pending ? null : job(state, service, name);
        }
        if (paused || pending || !restarts) {
            return null;
        }
        List<Task> replaceable = new ArrayList<>();
        for (Task task : wanted) {
            Node node = state.nodes().get(task.getNodeId());
            if (node != null
                    && node.getSpec().getAvailability() == Availability.PAUSE
                    && service.getSpec().hasGlobal()) {
                // No replacement can start on that node.
                continue;
            }
            replaceable.add(task);
            if (TaskPredicates.isOutdated(state, service, task)) {
                return Invariants.describe(task) + " is outdated";
            }
        }
        String unlike = AddressRules.missing(state, service, replaceable);
        if (unlike != null) {
            return unlike;
        }
        if (service.getSpec().hasReplicated()) {
            long count = service.getSpec().getReplicated().getReplicas();
            return wanted.size() == count ? null : name + " has " + wanted.size() + " tasks of " + count;
        }
        // A paused node keeps its tasks but gets no new ones.
        long count = wanted.stream()
                .map(task -> state.nodes().get(task.getNodeId()))
                .filter(node -> node != null && node.getSpec().getAvailability() == Availability.ACTIVE)
                .count();
        return count == fitting(state, service)
                ? null
                : name + " has " + count + " tasks on " + fitting(state, service) + " nodes";
    }

    private static long fitting(ClusterState state, Service service) {
        return state.nodes().values().stream()
                .filter(node -> TaskPredicates.fits(node, service))
                .count();
    }

    private @Nullable String job(ClusterState state, Service service, String name) {
        Set<Long> slots = new HashSet<>();
        Set<Long> slotsInSight = new HashSet<>();
        Set<String> nodes = new HashSet<>();
        for (Task task : state.tasksOfService(service.getId())) {
            if (!task.getJobIteration().equals(service.getJobStatus().getJobIteration())) {
                continue;
            }
            if (task.getStatus().getState() == TaskState.COMPLETE) {
                slots.add(task.getSlot());
                nodes.add(task.getNodeId());
                // A task that was abandoned with its lost node may still complete there.
                if (service.getSpec().hasReplicatedJob()
                        && !world.invariants().isAbandoned(task.getId())
                        && !slotsInSight.add(task.getSlot())) {
                    return "job " + name + " completed slot " + task.getSlot() + " twice";
                }
            } else if (isGivenUp(task)) {
                slots.add(task.getSlot());
                nodes.add(task.getNodeId());
            }
        }
        if (service.getSpec().hasReplicatedJob()) {
            long count = service.getSpec().getReplicatedJob().getTotalCompletions();
            return slots.size() == count
                    ? null
                    : "job " + name + " completed " + slots.size() + " of " + count + " slots";
        }
        for (Node node : state.nodes().values()) {
            if (TaskPredicates.fits(node, service) && !nodes.contains(node.getId())) {
                return "job " + name + " did not run on " + node.getId();
            }
        }
        return null;
    }

    /** Returns whether this unsuccessful task may be the last of its job slot, because restarts are limited. */
    private static boolean isGivenUp(Task task) {
        RestartPolicy policy = task.getSpec().getRestart();
        boolean over = task.getStatus().getStateValue() > TaskState.COMPLETE_VALUE
                || task.getDesiredStateValue() > TaskState.COMPLETE_VALUE;
        return over && (policy.getCondition() == RestartCondition.NONE || policy.getMaxAttempts() > 0);
    }

    /** Compares the tasks, secrets and configs on the nodes with the cluster state. */
    private @Nullable String tasks(ClusterState state) {
        for (Task task : state.tasks().values()) {
            Node node = state.nodes().get(task.getNodeId());
            boolean lost = node != null && node.getStatus().getState() == NodeStatus.State.DOWN;
            if (!lost && !task.getServiceId().isEmpty() && state.services().get(task.getServiceId()) == null) {
                return "task " + task.getId() + " of a removed service still exists";
            }
        }
        for (SimulatedNode machine : world.nodes()) {
            SimulatedNode.AgentProcess agent = machine.agent();
            String nodeId = machine.nodeId;
            if (agent == null || nodeId == null || state.nodes().get(nodeId) == null || knowsNoManager(machine)) {
                continue;
            }
            String lacking = AddressRules.missing(
                    state,
                    Objects.requireNonNull(state.nodes().get(nodeId)),
                    world.invariants().taken());
            if (lacking != null) {
                return lacking;
            }
            if (!agent.runner
                    .networkKeys()
                    .equals(Objects.requireNonNull(state.cluster()).getNetworkBootstrapKeysList())) {
                return machine + " does not have the current network keys";
            }
            Set<String> told = new HashSet<>();
            Set<String> runs = new HashSet<>();
            Set<String> needed = new HashSet<>();
            Set<String> used = new HashSet<>();
            for (Task task : state.tasksOfNode(nodeId)) {
                if (task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE) {
                    told.add(task.getId());
                }
                if (task.getStatus().getState() == TaskState.RUNNING) {
                    runs.add(task.getId());
                }
                if (task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                        && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                    needed.addAll(world.invariants().needed(task));
                    used.addAll(Invariants.used(task));
                }
            }
            if (!runs.equals(world.invariants().running(nodeId))) {
                return machine + " runs " + world.invariants().running(nodeId) + " and should run " + runs;
            }
            if (!told.equals(new HashSet<>(agent.runner.tasks()))) {
                return machine + " knows tasks " + agent.runner.tasks() + " and should know " + told;
            }
            Set<String> has = new HashSet<>(agent.runner.dependencies());
            // A removed secret or config stays on the node as long as a task that uses it.
            if (!has.containsAll(needed) || !used.containsAll(has)) {
                return machine + " has secrets and configs " + has + " and needs " + needed;
            }
        }
        return null;
    }
}
