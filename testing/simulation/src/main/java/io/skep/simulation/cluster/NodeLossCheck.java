package io.skep.simulation.cluster;

import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Checks failure detection in a converged cluster: a node that is unreachable for three seconds keeps its tasks, a dead
 * node loses them soon, and no other node does. This is checked for a worker, for a manager that the quorum can spare,
 * and for the leader.
 */
final class NodeLossCheck {
    private static final long SECOND = 1_000_000_000L;
    private static final long INTERRUPTION_NANOS = 3 * SECOND;

    /** The time limit for marking a dead node as down and rescheduling its tasks. */
    private static final long NOTICED_NANOS = 5 * SECOND;

    /** The time limit for electing a new leader. */
    private static final long ELECTION_NANOS = SECOND;

    /** The further time in which a node that lost its manager could wrongly be marked down too. */
    private static final long OTHERS_NANOS = 15 * SECOND;

    /** How long a new leader waits for a node that no manager reports. */
    private static final long FIRST_GRACE_NANOS = 30 * SECOND;

    /** Within the first grace period, with time to reconnect, but beyond the timeout of an already reported node. */
    private static final long LATE_NANOS = 18 * SECOND;

    private static final String RULE = "failure detection";

    private final SimulatedCluster world;
    private final Random random;

    NodeLossCheck(SimulatedCluster world) {
        this.world = world;
        this.random = new Random(world.plan().seed());
    }

    void check() {
        List<SimulatedNode> ready = ready();
        List<SimulatedNode> managers =
                ready.stream().filter(machine -> machine.manager() != null).toList();
        SimulatedNode worker = anyOf(
                ready.stream().filter(machine -> machine.manager() == null).toList());
        SimulatedNode manager = anyOf(managers);
        if (worker != null) {
            interrupt(worker);
        }
        if (manager != null) {
            interrupt(manager);
        }
        if (worker != null) {
            // A new leader's patience with nodes that it has not heard of must end with the report of a loss.
            if (managers.size() > 2 && random.nextBoolean()) {
                world.trace().log("fault", "", () -> "the leader hands over");
                world.quorum().depose();
                pass(ELECTION_NANOS + random.nextLong(NOTICED_NANOS));
            }
            lose(worker);
        }
        if (manager != null && managers.size() > 2) {
            lose(manager);
        }
    }

    /**
     * Restarts all managers at the moment when one worker dies and another one's daemon stops for a while. No manager
     * has seen either session end. The new leader must mark the first worker down, and no other node.
     */
    void checkAcrossLeaders() {
        List<SimulatedNode> workers = new ArrayList<>(ready());
        workers.removeIf(machine -> machine.manager() != null);
        if (workers.size() < 2) {
            return;
        }
        Collections.shuffle(workers, random);
        SimulatedNode dead = workers.get(0);
        SimulatedNode late = workers.get(1);
        long version = state().version();
        world.trace().log("fault", dead.name(), () -> "powered off, and " + late + " is killed for a while");
        dead.crash(true);
        List<SimulatedNode> others = ready();
        late.crash(false);
        world.restartManagers();
        pass(LATE_NANOS);
        if (isReady(dead, state())) {
            var _ = world.verdict().violation(RULE, dead + " has no session, but still gets new tasks");
        }
        late.restart();
        pass(FIRST_GRACE_NANOS + NOTICED_NANOS - LATE_NANOS);
        requireDown(dead);
        for (ClusterState state : world.invariants().statesFrom(version)) {
            for (SimulatedNode machine : others) {
                if (hasState(machine, state, NodeStatus.State.DOWN)) {
                    var _ = world.verdict().violation(RULE, "a new leader marked " + machine + " down");
                }
            }
        }
        requireReady(others, state().version(), "the managers restarted");
    }

    private @Nullable SimulatedNode anyOf(List<SimulatedNode> machines) {
        return machines.isEmpty() ? null : machines.get(random.nextInt(machines.size()));
    }

    private List<SimulatedNode> ready() {
        return world.nodes().stream()
                .filter(machine -> !machine.isDown() && machine.agent() != null && isReady(machine, state()))
                .toList();
    }

    private static boolean isReady(SimulatedNode machine, ClusterState state) {
        return hasState(machine, state, NodeStatus.State.READY);
    }

    private static boolean hasState(SimulatedNode machine, ClusterState state, NodeStatus.State wanted) {
        Node node = machine.nodeId == null ? null : state.nodes().get(machine.nodeId);
        return node != null && node.getStatus().getState() == wanted;
    }

    private void interrupt(SimulatedNode machine) {
        // Randomize the phase relative to periodic events, such as TCP keepalive probes.
        pass(random.nextLong(2 * SECOND));
        List<SimulatedNode> ready = ready();
        long version = state().version();
        world.trace().log("fault", machine.name(), () -> "isolated for 3 s");
        world.nodes().forEach(other -> {
            world.network().cut(machine.host, other.host);
            world.network().cut(other.host, machine.host);
        });
        pass(INTERRUPTION_NANOS);
        world.network().healAll();
        pass(2 * NOTICED_NANOS);
        requireReady(ready, version, machine + " was isolated for 3 s");
    }

    private void lose(SimulatedNode machine) {
        boolean leads = machine.manager() != null
                && machine.manager().consensus == world.quorum().leader();
        boolean power = machine.host.address().hashCode() % 2 == 0;
        long version = state().version();
        world.trace().log("fault", machine.name(), () -> power ? "powered off" : "killed");
        machine.crash(power);
        List<SimulatedNode> others = ready();
        pass(leads ? NOTICED_NANOS + ELECTION_NANOS : NOTICED_NANOS);
        requireDown(machine);
        pass(OTHERS_NANOS);
        requireReady(others, version, machine + " died");
    }

    private void requireDown(SimulatedNode machine) {
        if (world.verdict().first() != null) {
            return;
        }
        if (!hasState(machine, state(), NodeStatus.State.DOWN)) {
            var _ = world.verdict().violation(RULE, machine + " is dead but not marked down");
        }
        for (Task task : state().tasksOfNode(Objects.requireNonNull(machine.nodeId))) {
            if (!task.getServiceId().isEmpty()
                    && task.getDesiredStateValue() <= TaskState.RUNNING_VALUE
                    && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                var _ = world.verdict().violation(RULE, machine + " is dead but still has task " + task.getId());
            }
        }
    }

    /** Checks that none of these nodes was marked down, even briefly. */
    private void requireReady(List<SimulatedNode> machines, long sinceVersion, String event) {
        if (world.verdict().first() != null) {
            return;
        }
        for (ClusterState state : world.invariants().statesFrom(sinceVersion)) {
            for (SimulatedNode machine : machines) {
                if (!isReady(machine, state)) {
                    var _ = world.verdict().violation(RULE, event + ", and " + machine + " was marked down");
                    return;
                }
            }
        }
    }

    private ClusterState state() {
        return world.invariants().state();
    }

    private void pass(long nanos) {
        world.runUntil(world.time().nanos() + nanos);
    }
}
