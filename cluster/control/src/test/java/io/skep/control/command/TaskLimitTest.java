package io.skep.control.command;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.node;
import static io.skep.control.ControlFixtures.world;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.ControlLoop;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.model.TaskLimit;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

class TaskLimitTest {
    private final ReplicatedTestState world = world(manager("m1", 100), manager("m2", 10));
    private final TestLeader leader = new TestLeader(world, ids(1));

    private static Node manager(String id, int limit) {
        Node.Builder node = node(id).setRole(NodeRole.MANAGER);
        node.getDescriptionBuilder().setTaskLimit(limit);
        return node.build();
    }

    private static ServiceSpec spec(String name, long replicas) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().setName(name);
        spec.getTaskBuilder().getContainerBuilder().setImage("busybox");
        spec.getReplicatedBuilder().setReplicas(replicas);
        return spec.build();
    }

    private static Command.Builder create(String name, long replicas) {
        return Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec(name, replicas)));
    }

    private Command.Builder scale(String name, long replicas) {
        Service service = requireNonNull(world.state().services().byName(name));
        return Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(spec(name, replicas)));
    }

    @Test
    void allServicesTogetherMustFitTheSmallestManager() {
        leader.run(create("db", 4));
        leader.run(create("web", 6));
        assertThatThrownBy(() -> leader.run(scale("web", 7)))
                .hasMessageContaining("service web asks for too many tasks: the managers' memory holds 10, of which 6");
        assertThatThrownBy(() -> leader.run(create("more", Long.MAX_VALUE))).hasMessageContaining("too many tasks");
    }

    @Test
    void aServiceAboveTheLimitStopsGrowingAndCanBeScaledDown() {
        leader.run(create("web", 1));
        Service web = requireNonNull(world.state().services().byName("web"));
        leader.change(transaction -> transaction.put(
                Kind.SERVICE, web.toBuilder().setSpec(spec("web", 999_999)).build()));

        Transaction step = world.begin();
        new ControlLoop(world.state(), world.now(), ids(2), List::of, 10, _ -> false)
                .step(step, world.now(), List.of());
        assertThat(step.state().tasks().size()).isZero();

        leader.run(scale("web", 50));
        leader.run(scale("web", 10));
        Transaction next = world.begin();
        new ControlLoop(world.state(), world.now(), ids(2), List::of, 10, _ -> false)
                .step(next, world.now(), List.of());
        assertThat(next.state().tasks().size()).isEqualTo(10);
    }

    @Test
    void theLimitFollowsTheHeap() {
        assertThat(TaskLimit.ofHeap(62L << 20)).isEqualTo(10_000);
        assertThat(TaskLimit.ofHeap(16L << 20)).isEqualTo(1000);
    }
}
