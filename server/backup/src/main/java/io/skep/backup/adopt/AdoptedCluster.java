package io.skep.backup.adopt;

import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;

/** Turns the state of a Docker swarm with one manager into the state that Skep starts with on the same node. */
public final class AdoptedCluster {
    /**
     * How long the network keys are not rotated. Docker's state has the old keys, and a running Docker Engine can
     * follow only one rotation at a time.
     */
    public static final Duration UNDO_PERIOD = Duration.ofDays(7);

    private static final Duration RECONNECT_PERIOD = Duration.ofMinutes(5);

    private AdoptedCluster() {}

    /**
     * Returns the state. Services and the tasks of other nodes keep their IDs and versions, so that no container on
     * those nodes restarts. The manager's own tasks have stopped with Docker, as at a host shutdown.
     */
    public static ClusterState prepare(ClusterState docker, String managerId, Instant now) {
        Transaction transaction = new Transaction(docker, now);
        for (Node node : docker.nodes().values()) {
            Node.Builder adopted = node.toBuilder().clearManagerStatus();
            if (!Nodes.isDown(node)) {
                adopted.getStatusBuilder()
                        .setState(NodeStatus.State.UNKNOWN)
                        .setMessage("not reconnected since the adoption");
            }
            transaction.put(Kind.NODE, adopted.build());
        }
        for (Task task : List.copyOf(docker.tasksOfNode(managerId))) {
            if (task.getSpec().hasAttachment()) {
                transaction.remove(Kind.TASK, task.getId());
            } else if (!TaskStates.isTerminal(task) && task.getStatus().getStateValue() > TaskState.ASSIGNED_VALUE) {
                Task.Builder stopped = task.toBuilder();
                stopped.getStatusBuilder()
                        .setState(TaskState.SHUTDOWN)
                        .setMessage("stopped with Docker for the adoption")
                        .setTimestamp(Times.of(now))
                        .setAppliedAt(Times.of(now));
                transaction.put(Kind.TASK, stopped.build());
            }
        }
        Cluster.Builder cluster = Objects.requireNonNull(docker.cluster()).toBuilder()
                .setReconnectUntil(Times.of(now.plus(RECONNECT_PERIOD)));
        cluster.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(
                        SkepLabel.KEEP_NETWORK_KEYS_UNTIL.key(),
                        now.plus(UNDO_PERIOD).truncatedTo(ChronoUnit.SECONDS).toString());
        transaction.put(Kind.CLUSTER, cluster.build());
        return transaction.commit();
    }
}
