package io.skep.control.data.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.store.Kind;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Checks the label {@link SkepLabel#BACKUP_MOUNTS} on the service app, in a cluster of two nodes. */
final class BackupMountsTest {
    private static final String APP = "app-id";
    private static final String BIND = "app.bind-srv-app";
    private static final Mount SOURCE = Mount.newBuilder()
            .setType(Mount.Type.BIND)
            .setSource("/srv/app/")
            .setTarget("/data")
            .build();

    private final TestCluster cluster = new TestCluster(1, node("a"), node("b"));

    BackupMountsTest() {}

    private static Node node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    private void deploy(long replicas, Mount... mounts) {
        Service.Builder service = ControlFixtures.service("app", replicas);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().addAllMounts(List.of(mounts));
        cluster.create(service);
        settle();
    }

    private void list(String targets) {
        cluster.update(APP, spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_MOUNTS.key(), targets));
        settle();
    }

    private void replaceTask() {
        cluster.update(APP, spec -> spec.getTaskBuilder().setForceUpdate(1));
        settle();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(30));
    }

    private Task task() {
        assertThat(cluster.running(APP)).hasSize(1);
        return cluster.running(APP).getFirst();
    }

    private VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name));
    }

    @Test
    void aBindIsPinnedWithoutARestartUntilTheLabelGoes() {
        deploy(1, SOURCE);
        Task first = task();

        list("/data");
        assertThat(task().getId()).isEqualTo(first.getId());
        assertThat(volume(BIND).getHostPath()).isEqualTo("/srv/app");
        assertThat(VolumeRecords.isCurrent(volume(BIND), task())).isTrue();
        cluster.setNodeState(first.getNodeId(), NodeStatus.State.DOWN);
        settle();
        assertThat(cluster.running(APP)).noneMatch(task -> !task.getNodeId().equals(first.getNodeId()));

        list("");
        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(cluster.running(APP)).anyMatch(task -> !task.getNodeId().equals(first.getNodeId()));
    }

    @Test
    void anUnlistedBindKeepsItsRecordUntilItsOperationEnds() {
        deploy(1, SOURCE);
        list("/data");
        cluster.change(transaction -> transaction.put(
                Kind.ACTIVITY_LEASE,
                ActivityLeases.request(Activity.of(ActivityKind.EXPORT, BIND))
                        .setId("export")
                        .build()));
        cluster.update(APP, spec -> spec.getAnnotationsBuilder().removeLabels(SkepLabel.BACKUP_MOUNTS.key()));
        cluster.advance(Duration.ofSeconds(1));
        assertThat(cluster.state().volumes().get(BIND)).isNotNull();

        cluster.advance(ActivityLeases.TERM);
        assertThat(cluster.state().volumes().get(BIND)).isNull();
    }

    @Test
    void aBindOnSeveralNodesIsPinnedOnceOneIsLeft() {
        deploy(2, SOURCE);
        list("/data");
        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(VolumeWarnings.of(cluster.state(), cluster.service(APP)))
                .singleElement()
                .asString()
                .contains("on one Skep node");

        cluster.changeLeader();
        cluster.update(APP, spec -> spec.getReplicatedBuilder().setReplicas(1));
        settle();

        assertThat(volume(BIND).getNodeId()).isEqualTo(task().getNodeId());
    }

    @Test
    void theVolumeOfAnImageIsKeptForTheNextTask() {
        deploy(1);
        Task.Builder first = task().toBuilder();
        first.getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumesBuilder()
                .setTarget("/data");
        cluster.change(transaction -> transaction.put(Kind.TASK, first.build()));

        list("/data/");
        assertThat(task().getId()).isEqualTo(first.getId());
        assertThat(volume("app.1.anonymous-data").getData()).isEqualTo(VolumeRecord.Data.ESTABLISHED);
        replaceTask();

        assertThat(task().getId()).isNotEqualTo(first.getId());
        assertThat(task().getNodeId()).isEqualTo(first.getNodeId());
        assertThat(AnonymousVolumes.named(task()).getSpec().getContainer().getMountsList())
                .extracting(mount -> mount.getSource() + ":" + mount.getTarget())
                .containsExactly("app.1.anonymous-data:/data");
    }

    @Test
    void aPathWithoutAVolumeGetsANewOneWithTheNextTask() {
        deploy(1);
        list("/data");
        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(VolumeWarnings.of(cluster.state(), cluster.service(APP)))
                .singleElement()
                .asString()
                .contains("no volume at /data");

        replaceTask();

        assertThat(task().getVolumeClaims(0).getData()).isEqualTo(VolumeRecord.Data.NEW);
    }

    @Test
    void rejectsWhatItCannotBackUp() {
        assertRejected(spec("data", SOURCE), "absolute paths");
        assertRejected(spec("/data", SOURCE.toBuilder().setReadonly(true).build()), "writable binds");
        assertRejected(
                spec("/data", SOURCE.toBuilder().setSource("/run/docker.sock").build()), "writable binds");
        assertRejected(
                spec(
                        "/data",
                        SOURCE.toBuilder()
                                .setType(Mount.Type.TMPFS)
                                .clearSource()
                                .build()),
                "writable binds");
        ServiceSpec.Builder global = spec("/data", SOURCE);
        global.getGlobalBuilder();
        assertRejected(global, "replicated service");
    }

    private static ServiceSpec.Builder spec(String targets, Mount mount) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_MOUNTS.key(), targets);
        spec.getTaskBuilder().getContainerBuilder().addMounts(mount);
        return spec;
    }

    private static void assertRejected(ServiceSpec.Builder spec, String advice) {
        assertThatThrownBy(() -> BackupLabels.check(spec.build())).hasMessageContaining(advice);
    }
}
