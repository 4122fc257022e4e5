package io.skep.control.data.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Mount;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.PluginDescription;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateVolume;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks where the leader runs the tasks of shared volumes, and which of them gets the lease. */
final class SharedVolumeRulesTest {
    private static final String DB = "db-id";
    private static final Duration SETTLED = Duration.ofSeconds(30);

    private final TestCluster cluster = new TestCluster(
            1,
            ControlFixtures.node("a").build(),
            ControlFixtures.node("b").build(),
            ControlFixtures.node("c").build());

    SharedVolumeRulesTest() {
        cluster.invariant = state -> assertThat(state.tasksOfVolume("data").stream()
                        .filter(task -> SharedVolumeRules.mayWrite(state, task.getNodeId(), task.getId())))
                .hasSizeLessThan(2);
    }

    private static Mount.Builder plain() {
        return Mount.newBuilder().setType(Mount.Type.VOLUME).setSource("data").setTarget("/data");
    }

    private static Mount.Builder labelled(String value) {
        Mount.Builder mount = plain();
        mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), value);
        return mount;
    }

    private static Service.Builder service(String name, long replicas, Mount.Builder mount) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().addMounts(mount);
        return service;
    }

    private void mountFileSystem(String nodeId, String id) {
        cluster.node(
                nodeId,
                node -> node.getDescriptionBuilder()
                        .getEngineBuilder()
                        .clearPlugins()
                        .addPlugins(PluginDescription.newBuilder()
                                .setType(SharedVolumeTerms.ROOT_PLUGIN_TYPE)
                                .setName(id)));
    }

    /** Returns the running writer on node b; node c can take over. */
    private Task startOnB() {
        mountFileSystem("b", "pool");
        cluster.create(service("db", 1, labelled("shared")));
        cluster.advance(SETTLED);
        mountFileSystem("c", "pool");
        return current(DB);
    }

    private Task current(String serviceId) {
        List<Task> desired = cluster.tasksOf(serviceId).stream()
                .filter(TaskStates::isDesired)
                .toList();
        assertThat(desired).hasSize(1);
        return desired.getFirst();
    }

    private boolean hasLease(Task task) {
        return SharedVolumeRules.mayWrite(cluster.state(), task.getNodeId(), task.getId());
    }

    @Test
    void movesTheLeaseWhenTheNodeIsDown() {
        Task first = startOnB();
        assertThat(hasLease(first)).isTrue();
        assertThat(SharedVolumeRules.mayWrite(cluster.state(), "c", first.getId()))
                .isFalse();

        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.changeLeader();
        cluster.advanceWithoutAgents(SETTLED);

        assertThat(current(DB).getNodeId()).isEqualTo("c");
        assertThat(hasLease(current(DB))).isTrue();
        assertThat(hasLease(first)).isFalse();
    }

    @Test
    void keepsTheLeaseOfAWriterThatIsStillStopping() {
        Task first = startOnB();
        cluster.setAvailability("b", Availability.DRAIN);
        cluster.advanceWithoutAgents(SETTLED);
        assertThat(hasLease(first)).isTrue();
        assertThat(current(DB).getStatus().getErr()).contains("waiting for the previous writer");

        cluster.advance(SETTLED);
        assertThat(current(DB).getNodeId()).isEqualTo("c");
        cluster.assertRunning(DB, 1);
    }

    @Test
    void updatesStopFirst() {
        Task first = startOnB();
        cluster.update(DB, spec -> spec.getUpdateBuilder().setOrder(UpdateOrder.START_FIRST));
        cluster.setImage(DB, "db:2");
        cluster.advance(SETTLED);
        cluster.assertRunning(DB, 1);
        assertThat(hasLease(current(DB))).isTrue();
        assertThat(hasLease(first)).isFalse();
    }

    @Test
    void waitsForItsOwnFileSystemUntilReleased() {
        startOnB();
        mountFileSystem("c", "other");
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.advance(SETTLED);
        assertThat(current(DB).getStatus().getErr())
                .contains("no suitable node has mounted the file system of shared volume data (ID pool)");

        cluster.attempt(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName("data")
                        .setRelease(UpdateVolume.Release.getDefaultInstance())));
        cluster.advance(SETTLED);
        assertThat(current(DB).getNodeId()).isEqualTo("c");
    }

    @Test
    void reschedulesATaskWhoseNodeLosesTheMountBeforeItStarts() {
        mountFileSystem("b", "pool");
        cluster.create(service("db", 1, labelled("shared")));
        cluster.advanceWithoutAgents(SETTLED);
        assertThat(current(DB).getStatus().getState()).isEqualTo(TaskState.ASSIGNED);
        mountFileSystem("c", "pool");
        mountFileSystem("b", "");
        cluster.advance(SETTLED);
        assertThat(current(DB).getNodeId()).isEqualTo("c");
    }

    @Test
    void admitsReadersButNoSecondWriter() {
        startOnB();
        cluster.create(service("second", 1, plain()));
        cluster.create(service("readers", 4, plain().setReadonly(true)));
        cluster.advance(SETTLED);
        assertThat(current("second-id").getStatus().getErr()).contains("allows one writer");
        List<Task> readers = cluster.running("readers-id");
        assertThat(readers).hasSize(4).noneMatch(this::hasLease);
        assertThat(readers).extracting(Task::getNodeId).containsOnly("b", "c");

        cluster.remove(DB);
        cluster.advance(SETTLED);
        assertThat(hasLease(current("second-id"))).isTrue();
        assertThat(cluster.running("readers-id")).containsExactlyInAnyOrderElementsOf(readers);
    }

    @Test
    void doesNotHideALocalVolume() {
        mountFileSystem("b", "pool");
        cluster.create(service("db", 1, plain()));
        cluster.advance(SETTLED);
        cluster.update(DB, spec -> spec.getTaskBuilder().getContainerBuilder().setMounts(0, labelled("shared")));
        cluster.advance(SETTLED);
        assertThat(current(DB).getStatus().getErr()).contains("already exists as a local volume");
    }

    @Test
    void rejectsSeveralWritersOfOneName() {
        assertThat(cluster.rejection(Command.newBuilder()
                        .setCreateService(CreateServiceRequest.newBuilder()
                                .setSpec(service("db", 2, labelled("shared")).getSpec()))))
                .contains("a shared volume has one writer");
    }
}
