package io.skep.api.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.api.json.ServiceJson;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicatedService;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ServiceTaskCountsTest {
    private static final Service SERVICE = Service.newBuilder()
            .setId("web")
            .setSpec(ServiceSpec.newBuilder()
                    .setReplicated(ReplicatedService.newBuilder().setReplicas(2)))
            .build();

    @Test
    void tasksOnDownNodesAreNotRunning() {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(Kind.SERVICE, SERVICE);
        transaction.put(Kind.NODE, node("up", NodeStatus.State.READY));
        transaction.put(Kind.NODE, node("doubted", NodeStatus.State.UNKNOWN));
        transaction.put(Kind.NODE, node("down", NodeStatus.State.DOWN));
        for (String node : new String[] {"up", "doubted", "down", "removed"}) {
            transaction.put(Kind.TASK, running(node));
        }

        assertThat(ServiceEndpoints.taskCounts(transaction.commit(), SERVICE))
                .isEqualTo(new ServiceJson.TaskCounts(2, 2, 0));
    }

    private static Node node(String id, NodeStatus.State state) {
        return Node.newBuilder()
                .setId(id)
                .setStatus(NodeStatus.newBuilder().setState(state))
                .build();
    }

    private static Task running(String node) {
        return Task.newBuilder()
                .setId("on-" + node)
                .setServiceId("web")
                .setNodeId(node)
                .setStatus(TaskStatus.newBuilder().setState(TaskState.RUNNING))
                .setDesiredState(TaskState.RUNNING)
                .build();
    }
}
