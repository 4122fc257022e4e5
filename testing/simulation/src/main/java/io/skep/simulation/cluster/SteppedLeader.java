package io.skep.simulation.cluster;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlLoop;
import io.skep.simulation.environment.LogCapture;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** The production control loop with a state and a clock of its own, for simulations that proceed in turns. */
final class SteppedLeader {
    /** The outcomes of a step's commands, and its changes, if it has any. */
    record Step(
            List<ControlLoop.Outcome> outcomes, @Nullable Commit commit) {}

    private final SimulatedIds ids;
    private Instant now = Instant.parse("2030-01-01T00:00:00Z");
    private ClusterState state;
    private ControlLoop loop;

    SteppedLeader(Cluster.Builder cluster, List<Node> nodes, Random random) {
        Transaction transaction = new Transaction(ClusterState.empty(), now);
        transaction.put(
                Kind.CLUSTER,
                cluster.setId("cluster")
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .build());
        nodes.forEach(node -> transaction.put(Kind.NODE, node));
        this.ids = new SimulatedIds(random);
        this.state = transaction.commit();
        this.loop = new ControlLoop(state, now, ids, List::of);
    }

    /** Returns a ready Skep node. */
    static Node node(String id, boolean manager) {
        Node.Builder node = Node.newBuilder().setId(id).setRole(manager ? NodeRole.MANAGER : NodeRole.WORKER);
        node.getSpecBuilder().setMembership(NodeSpec.Membership.ACCEPTED).setDesiredRole(node.getRole());
        node.getStatusBuilder().setState(NodeStatus.State.READY).setAddr("address-" + id);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    /** Runs a simulation until its first violation. Its log does not belong in the trace of the simulated cluster. */
    static void runQuietly(ViolationRecorder verdict, Runnable simulation) {
        LogCapture.Sink sink = LogCapture.sink();
        LogCapture.setSink(null);
        try {
            simulation.run();
        } catch (RuntimeException e) {
            verdict.unexpected(e);
        } finally {
            LogCapture.setSink(sink);
        }
    }

    ClusterState state() {
        return state;
    }

    Instant now() {
        return now;
    }

    void pass(Duration time) {
        now = now.plus(time);
    }

    /** Replaces the leader with one that knows only the state. */
    void elect() {
        loop = new ControlLoop(state, now, ids, List::of);
    }

    /** Continues from a state that is no successor of the current one. */
    void restore(ClusterState restored) {
        state = restored;
        elect();
    }

    Transaction begin() {
        return new Transaction(state, now);
    }

    Step step(Transaction transaction, List<Command> commands) {
        ClusterState before = state;
        List<ControlLoop.Outcome> outcomes =
                loop.step(transaction, now, commands).outcomes();
        if (transaction.isEmpty()) {
            return new Step(outcomes, null);
        }
        state = transaction.commit();
        return new Step(outcomes, new Commit(before, state, transaction.events(), false));
    }
}
