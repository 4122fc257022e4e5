package io.skep.simulation;

import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Checks failure detection in a converged cluster: a node that is unreachable for three seconds keeps its tasks, a dead
 * node loses them soon, and no other node does. This is checked for a worker, for a manager that the quorum can spare,
 * and for the leader.
 */
final class Farewell {
    private static final long SECOND = 1_000_000_000L;
    private static final long INTERRUPTION_NANOS = 3 * SECOND;

    /** How long a node may be gone before the cluster counts it as down, and wants its tasks to run elsewhere. */
    private static final long NOTICED_NANOS = 5 * SECOND;

    /** How long it takes at most until another manager leads. */
    private static final long ELECTION_NANOS = SECOND;

    /** How long after that a node which lost its manager would be taken for lost as well. */
    private static final long OTHERS_NANOS = 15 * SECOND;

    private static final String RULE = "failure detection";

    private final World world;
    private final Random random;

    Farewell(World world) {
        this.world = world;
        this.random = new Random(world.plan().seed());
    }

    void check() {
        List<Board> ready = ready();
        List<Board> managers =
                ready.stream().filter(board -> board.manager() != null).toList();
        Board worker =
                anyOf(ready.stream().filter(board -> board.manager() == null).toList());
        Board manager = anyOf(managers);
        if (worker != null) {
            interrupt(worker);
        }
        if (manager != null) {
            interrupt(manager);
        }
        if (worker != null) {
            lose(worker);
        }
        if (manager != null && managers.size() > 2) {
            lose(manager);
        }
    }

    private @Nullable Board anyOf(List<Board> boards) {
        return boards.isEmpty() ? null : boards.get(random.nextInt(boards.size()));
    }

    private List<Board> ready() {
        return world.boards().stream()
                .filter(board -> !board.isDown() && board.agent() != null && isReady(board, state()))
                .toList();
    }

    private static boolean isReady(Board board, ClusterState state) {
        Node node = board.nodeId == null ? null : state.nodes().get(board.nodeId);
        return node != null && node.getStatus().getState() == NodeStatus.State.READY;
    }

    private void interrupt(Board board) {
        // Nothing has the same phase each time, such as the probes of the kernels.
        pass(random.nextLong(2 * SECOND));
        List<Board> ready = ready();
        long version = state().version();
        world.trace().say("fault", board.name(), () -> "isolated for 3 s");
        world.boards().forEach(other -> {
            world.network().cut(board.host, other.host);
            world.network().cut(other.host, board.host);
        });
        pass(INTERRUPTION_NANOS);
        world.network().mendAll();
        pass(2 * NOTICED_NANOS);
        requireReady(ready, version, board + " was isolated for 3 s");
    }

    private void lose(Board board) {
        boolean leads = board.manager() != null
                && board.manager().consensus == world.quorum().leader();
        boolean power = board.host.address().hashCode() % 2 == 0;
        long version = state().version();
        world.trace().say("fault", board.name(), () -> power ? "powered off" : "killed");
        board.crash(power);
        List<Board> others = ready();
        pass(leads ? NOTICED_NANOS + ELECTION_NANOS : NOTICED_NANOS);
        if (world.verdict().first() != null) {
            return;
        }
        if (node(board).getStatus().getState() != NodeStatus.State.DOWN) {
            var _ = world.verdict().broken(RULE, board + " is dead but not marked down");
        }
        for (Task task : state().tasksOfNode(Objects.requireNonNull(board.nodeId))) {
            if (!task.getServiceId().isEmpty()
                    && task.getDesiredStateValue() <= TaskState.RUNNING_VALUE
                    && task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                var _ = world.verdict().broken(RULE, board + " is dead but still has task " + task.getId());
            }
        }
        pass(OTHERS_NANOS);
        requireReady(others, version, board + " died");
    }

    /** Wants that the cluster took none of these machines for lost, not even for a moment. */
    private void requireReady(List<Board> boards, long sinceVersion, String event) {
        if (world.verdict().first() != null) {
            return;
        }
        for (ClusterState state : world.invariants().statesFrom(sinceVersion)) {
            for (Board board : boards) {
                if (!isReady(board, state)) {
                    var _ = world.verdict().broken(RULE, event + ", and " + board + " was marked down");
                    return;
                }
            }
        }
    }

    private ClusterState state() {
        return world.invariants().state();
    }

    private Node node(Board board) {
        return Objects.requireNonNull(state().nodes().get(Objects.requireNonNull(board.nodeId)));
    }

    private void pass(long nanos) {
        world.runUntil(world.time().nanos() + nanos);
    }
}
