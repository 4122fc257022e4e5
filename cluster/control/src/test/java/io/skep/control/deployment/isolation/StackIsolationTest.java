package io.skep.control.deployment.isolation;

import static io.skep.control.ControlFixtures.START;
import static io.skep.control.NetworkModeCluster.attached;
import static io.skep.control.NetworkModeCluster.labelled;
import static io.skep.control.NetworkModeCluster.on;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Timestamp;
import io.skep.control.ControlFixtures;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Network;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class StackIsolationTest {
    private ClusterState state = ClusterState.empty();
    private final StackUpdate.Builder update = StackUpdate.newBuilder()
            .setId("update")
            .setStack("shop")
            .setProtectsData(true)
            .setPhase(StackUpdate.Phase.STARTING);

    @BeforeEach
    void startUpdate() {
        change(transaction -> {
            transaction.put(Kind.NODE, ControlFixtures.node("docker").build());
            transaction.put(
                    Kind.NODE,
                    ControlFixtures.runningSkep(ControlFixtures.node("skep")).build());
            transaction.put(Kind.NETWORK, ControlFixtures.network("host").build());
            transaction.put(Kind.STACK_UPDATE, update.build());
        });
    }

    @Test
    void peersAreTheLiveTasksOfTheStack() {
        put(withAddress("shop", "db", "10.0.1.2/24"));
        assertThat(put(withAddress("blog", "other", "10.0.1.3/24"))).isEmpty();
        Task.Builder web = withAddress("shop", "web", "10.0.1.4/24");
        web.addNetworksBuilder()
                .addAddresses("10.0.0.4/24")
                .getNetworkBuilder()
                .getSpecBuilder()
                .setIngress(true);
        assertThat(put(web)).containsExactlyInAnyOrder("db", "web");
        assertThat(peers("db")).containsExactly("10.0.1.2/24", "10.0.1.4/24");
        assertThat(sent("other").hasIsolation()).isFalse();

        assertThat(put(web.setStatus(ControlFixtures.status(TaskState.RUNNING, START))))
                .isEmpty();
        assertThat(put(web.setDesiredState(TaskState.SHUTDOWN))).containsExactly("db");
        assertThat(peers("db")).containsExactly("10.0.1.2/24");

        update.setPhase(StackUpdate.Phase.SUCCEEDED).setFinishedAt(Timestamp.getDefaultInstance());
        assertThat(change(transaction -> transaction.put(Kind.STACK_UPDATE, update.build())))
                .containsExactly("db");
        assertThat(sent("db").hasIsolation()).isFalse();
    }

    @Test
    void tasksGoOnlyToNodesThatIsolateThem() {
        List<String> free = List.of("a", "b", "c");
        free.forEach(name -> put(pending(spec("shop", name))));
        put(pending(on("docker", spec("shop", "constrained"))));
        put(pending(spec("shop", "global")).setNodeId("docker"));
        change(transaction -> new Scheduler(state, START).act(transaction, START));

        assertThat(free).extracting(id -> sent(id).getNodeId()).containsOnly("skep");
        for (String id : List.of("constrained", "global")) {
            assertThat(sent(id).getStatus().getState()).isEqualTo(TaskState.PENDING);
            assertThat(sent(id).getStatus().getErr()).contains("a node that can isolate the task");
        }
    }

    @Test
    void namesWhatCannotBeIsolated() {
        assertThat(obstacles(spec("shop", "web"))).isEmpty();
        assertThat(obstacles(on("docker", spec("shop", "web")))).contains("cannot isolate tasks");
        ServiceSpec.Builder global = spec("shop", "web");
        var _ = global.getGlobalBuilder();
        assertThat(obstacles(global)).contains("cannot isolate tasks");
        assertThat(obstacles(on("skep", global))).isEmpty();
        assertThat(obstacles(ControlFixtures.spec("web", IsolationCheck.TASKS_MAX + 1)))
                .contains("more than 500 tasks");
        assertThat(obstacles(joining("vpn", spec("shop", "web")))).contains("network namespace with vpn");

        put(pending(joining("web", spec("shop", "sidecar"))));
        assertThat(obstacles(spec("shop", "web"))).isEmpty();
        put(pending(joining("web", spec("blog", "guest"))));
        put(pending(attached(spec("shop", "current"), "host")));
        assertThat(obstacles(spec("shop", "web")))
                .contains("network namespace with guest", "service current uses the host's network");
    }

    private String obstacles(ServiceSpec.Builder spec) {
        return String.join("\n", IsolationCheck.obstacles(state, "shop", List.of(spec.build())));
    }

    private static ServiceSpec.Builder joining(String provider, ServiceSpec.Builder spec) {
        spec.getTaskBuilder().getContainerBuilder().getHostOptionsBuilder().setNetworkService(provider);
        return spec;
    }

    private static ServiceSpec.Builder spec(String stack, String name) {
        return labelled(ControlFixtures.spec(name, 1), "com.docker.stack.namespace", stack);
    }

    /** Stores a service, and returns a task that has its name as the ID. */
    private Task.Builder pending(ServiceSpec.Builder spec) {
        String name = spec.getAnnotations().getName();
        Service service = ControlFixtures.service(name, 1).setSpec(spec).build();
        change(transaction -> transaction.put(Kind.SERVICE, service));
        return ControlFixtures.task(name, service, 1).setStatus(ControlFixtures.status(TaskState.PENDING, START));
    }

    private Task.Builder withAddress(String stack, String name, String address) {
        Task.Builder task = pending(spec(stack, name));
        task.addNetworksBuilder()
                .setNetwork(Network.newBuilder().setId("shared"))
                .addAddresses(address);
        return task;
    }

    private Task sent(String id) {
        return new StackIsolation(state)
                .applyTo(Objects.requireNonNull(state.tasks().get(id)));
    }

    private List<String> peers(String id) {
        return sent(id).getIsolation().getPeersList().stream()
                .flatMap(peers -> peers.getAddressesList().stream())
                .toList();
    }

    private List<String> put(Task.Builder task) {
        return change(transaction -> transaction.put(Kind.TASK, task.build()));
    }

    /** Returns the tasks that must be sent again. */
    private List<String> change(Consumer<Transaction> changes) {
        ClusterState before = state;
        Transaction transaction = new Transaction(before, START);
        changes.accept(transaction);
        state = transaction.commit();
        return StackIsolation.affectedBy(new Commit(before, state, transaction.events(), false)).stream()
                .map(Task::getId)
                .toList();
    }
}
