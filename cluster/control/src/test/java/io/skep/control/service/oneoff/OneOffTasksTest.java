package io.skep.control.service.oneoff;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.TestCluster;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.Command;
import io.skep.wire.HostOptions;
import io.skep.wire.NodeStatus;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The service db has a replicated volume, whose primary is node a. */
final class OneOffTasksTest {
    private final ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();
    private final TestCluster cluster = nodes.cluster;

    @BeforeEach
    void deploy() {
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
    }

    @Test
    void runsBesideTheServiceWithItsClaimsAndChangesNothing() {
        ClusterState before = cluster.state();
        Task own = cluster.running(nodes.service("db").getId()).getFirst();
        for (String id : List.of(run(), run())) {
            assertThat(cluster.task(id).getNodeId()).isEqualTo("a");
            assertThat(cluster.task(id).getVolumeClaims(0).getReplicaId())
                    .isNotEmpty()
                    .isEqualTo(own.getVolumeClaims(0).getReplicaId());
            nodes.run(command(change -> change.setRemove(id)));
        }
        nodes.idle();
        for (Kind<?> kind : List.of(Kind.SERVICE, Kind.TASK, Kind.VOLUME, Kind.DATA)) {
            assertThat(Set.copyOf(cluster.state().table(kind).values()))
                    .isEqualTo(Set.copyOf(before.table(kind).values()));
        }
    }

    @Test
    void endsWithItsNodeAndTheNextFollowsTheFailover() {
        String first = run();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(cluster.task(first).getDesiredState()).isEqualTo(TaskState.SHUTDOWN);
        nodes.settle();
        nodes.update("db", spec -> spec.getReplicatedBuilder().setReplicas(0));
        assertThat(cluster.task(run()).getNodeId()).isEqualTo("b");
    }

    @Test
    void lastsAsLongAsItIsRenewed() {
        String id = run();
        for (int i = 0; i < 5; i++) {
            nodes.idle();
            nodes.run(command(change -> change.setRenew(id)));
        }
        assertThat(cluster.task(id).getDesiredState()).isEqualTo(TaskState.RUNNING);
        cluster.changeLeader();
        cluster.advance(OneOffSupervisor.LEASE.plusSeconds(1));
        assertThat(cluster.tasks(Task::hasOneOff)).isEmpty();
    }

    @Test
    void aDetachedTaskNeedsNoRenewalsAndEndsWithItsService() {
        Command.Builder create = create();
        ServiceSpec.Builder spec = create.getChangeOneOffTaskBuilder()
                .getCreateBuilder()
                .getVariantBuilder()
                .setDetached(true)
                .setSpec(nodes.service("db").getSpec())
                .getSpecBuilder();
        spec.getTaskBuilder().getContainerBuilder().setImage("db:next");
        String id = run(create.clone());
        cluster.changeLeader();
        cluster.advance(OneOffSupervisor.LEASE.multipliedBy(3));
        assertThat(cluster.task(id).getDesiredState()).isEqualTo(TaskState.RUNNING);
        assertThat(cluster.task(id).getSpec().getContainer().getImage()).isEqualTo("db:next");

        spec.getAnnotationsBuilder().setName("other");
        assertThat(cluster.rejection(create)).contains("the spec has another name or stack");
        cluster.remove(nodes.service("db").getId());
        cluster.advance(Duration.ofSeconds(1));
        assertThat(cluster.tasks(Task::hasOneOff)).isEmpty();
    }

    @Test
    void outlastsAnUpdateButNotItsService() {
        String id = run();
        nodes.update("db", spec -> spec.getTaskBuilder().setForceUpdate(1));
        assertThat(cluster.running(nodes.service("db").getId()))
                .singleElement()
                .matches(task -> task.getSpec().getForceUpdate() == 1);
        assertThat(cluster.task(id).getDesiredState()).isEqualTo(TaskState.RUNNING);
        cluster.remove(nodes.service("db").getId());
        assertThat(cluster.task(id).getDesiredState()).isEqualTo(TaskState.SHUTDOWN);
    }

    @Test
    void rejectsOtherTasksAndTooMany() {
        String own = cluster.running(nodes.service("db").getId()).getFirst().getId();
        assertThat(cluster.rejection(command(change -> change.setRemove(own)))).contains("not found");
        for (int i = 0; i < 32; i++) {
            nodes.run(create());
        }
        assertThat(cluster.rejection(create())).contains("limit of 32 commands");
    }

    @Test
    void getsTheCertificatesButNoRenewalSignalOrProxyPorts() {
        ServiceSpec.Builder service = ServiceSpec.newBuilder();
        service.getTaskBuilder()
                .setProxyPort(80)
                .addProxyExtraPorts(81)
                .getContainerBuilder()
                .getHostOptionsBuilder()
                .addTlsNames("mail.home")
                .setTlsSignal("HUP");
        TaskSpec spec = OneOffSpec.of(service.build(), ChangeOneOffTask.Create.getDefaultInstance());
        assertThat(spec.getProxyExtraPortsList()).isEmpty();
        assertThat(spec.getContainer().getHostOptions())
                .isEqualTo(HostOptions.newBuilder().addTlsNames("mail.home").build());
    }

    private String run() {
        return run(create());
    }

    private String run(Command.Builder create) {
        nodes.run(create);
        cluster.advance(Duration.ofSeconds(1));
        String id = cluster.tasks(task -> task.hasOneOff() && task.getDesiredState() == TaskState.READY)
                .getFirst()
                .getId();
        nodes.run(command(change -> change.setStart(id)));
        cluster.advance(Duration.ofSeconds(1));
        assertThat(cluster.task(id).getStatus().getState()).isEqualTo(TaskState.RUNNING);
        return id;
    }

    private Command.Builder create() {
        return command(
                change -> change.setCreate(ChangeOneOffTask.Create.newBuilder().addCommand("migrate")));
    }

    private Command.Builder command(UnaryOperator<ChangeOneOffTask.Builder> edit) {
        return Command.newBuilder()
                .setChangeOneOffTask(edit.apply(ChangeOneOffTask.newBuilder()
                        .setServiceId(nodes.service("db").getId())));
    }
}
