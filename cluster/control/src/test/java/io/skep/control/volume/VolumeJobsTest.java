package io.skep.control.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.NodeCapabilities;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.UpdateBackups;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJob.Phase;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The service db runs on node a, with the volume data. The leader changes before every report. */
final class VolumeJobsTest {
    private static final String DB = "db-id";
    private static final String SNAPSHOT = "0123abcd";

    private final TestCluster cluster = new TestCluster(
            1,
            skep("a").build(),
            skep("b").setRole(NodeRole.MANAGER).build(),
            ControlFixtures.node("docker").build());

    private static Node.Builder skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(FeatureLevel.CURRENT)
                .getEngineBuilder()
                .putLabels(NodeCapabilities.LABEL, "1");
        return node;
    }

    @BeforeEach
    void deployDatabase() {
        cluster.invariant = state -> state.volumes().values().stream()
                .filter(volume -> volume.getJob().getPhase() == Phase.FINISHING)
                .forEach(volume -> assertThat(VolumeRecords.activeTasks(state, volume.getName()))
                        .noneMatch(
                                task -> task.getNodeId().equals(volume.getJob().getNodeId())));
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        run(command(UpdateBackups.newBuilder()
                .setSettings(BackupSettings.newBuilder()
                        .setPassword("administrator")
                        .setRepository(BackupRepository.newBuilder().setPassword("nodes"))
                        .setDowntimeLimitSeconds(600))));
        Service.Builder service = ControlFixtures.service("db", 1);
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMounts(Mount.newBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("data")
                        .setTarget("/data"));
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        cluster.create(service);
        cluster.advance(Duration.ofSeconds(20));
        cluster.update(DB, spec -> spec.getTaskBuilder().clearPlacement());
        cluster.advance(Duration.ofSeconds(20));
    }

    @Test
    void aPausingBackupKeepsTheTaskAndOnlyTheOwnerGetsCredentials() {
        Task task = cluster.running(DB).getFirst();
        run(backUp());
        run(backUp());
        assertThat(VolumeOperations.ofNode(cluster.state(), "b")).isEmpty();
        assertThat(operation("a").toString()).contains("nodes").doesNotContain("administrator");
        assertThat(operation("a").getJob().getJob().getMode()).isEqualTo(VolumeJob.Mode.PAUSE);

        report(operation("a"), State.SUCCEEDED);

        assertThat(volume().getLastBackup().getSnapshot()).isEqualTo(SNAPSHOT);
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();
        assertThat(cluster.running(DB)).containsExactly(task);
    }

    @Test
    void aRestoreLabelsASharedVolumeWhoseRecordHasNoLabel() {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("pooled")
                        .setUid("uid")
                        .setGeneration(1)
                        .setKind(VolumeRecord.Kind.SHARED)
                        .build()));

        run(restore("pooled", "b"));

        assertThat(operation("b").getJob().getLabelsMap()).containsEntry("io.skep.volume", "shared");
    }

    @Test
    void labelsChooseTheMode() {
        label(BackupLabels.COMMAND, "dump");
        assertThat(new BackupLabels(cluster.state()).newJob(volume()).build())
                .matches(job -> job.getMode() == VolumeJob.Mode.LIVE)
                .matches(job -> job.getDumps(0).getCommand().equals("dump"));
        label(BackupLabels.MODE, "Stop");
        assertThat(new BackupLabels(cluster.state()).mode(volume())).isEqualTo("stop");
        label(BackupLabels.MODE, "off");
        assertThat(new BackupLabels(cluster.state()).isScheduled(volume())).isFalse();
        label(BackupLabels.MODE, "never");
        assertThatThrownBy(() -> BackupLabels.check(cluster.service(DB).getSpec()))
                .hasMessageContaining("use pause, stop, live or off");
    }

    private void label(String name, String value) {
        cluster.update(DB, spec -> spec.getAnnotationsBuilder().putLabels(name, value));
    }

    private void stopForBackup() {
        label(BackupLabels.MODE, "stop");
        run(backUp());
        report(operation("a"), State.READY);
        assertThat(operation("a").getJob().getJob().getPhase()).isEqualTo(Phase.STOPPING);
        cluster.runUntilIdle();
        assertThat(operation("a").getJob().getJob().getPhase()).isEqualTo(Phase.FINISHING);
        assertThat(cluster.running(DB)).isEmpty();
    }

    @Test
    void stoppedTasksResumeAfterTheBackup() {
        stopForBackup();
        report(operation("a"), State.SUCCEEDED);
        assertRunsOn("a");
        assertThat(volume().getGeneration()).isEqualTo(1);
    }

    @Test
    void stoppedTasksResumeAtTheDowntimeLimit() {
        stopForBackup();
        VolumeOperation late = operation("a");
        cluster.changeLeader();
        cluster.advance(Duration.ofSeconds(601));
        assertRunsOn("a");
        report(late, State.SUCCEEDED);
        assertThat(volume().getBackupError()).contains("limit of 10 minutes");
        assertThat(volume().hasLastBackup()).isFalse();
    }

    @Test
    void stoppedTasksResumeAfterTheirNodeCrashed() {
        stopForBackup();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.runUntilIdle();
        assertThat(volume().getBackupError()).isEqualTo("node host-a is down");
        cluster.setNodeState("a", NodeStatus.State.READY);
        assertRunsOn("a");

        run(backUp());
        report(operation("a"), State.SUCCEEDED);
        assertThat(volume().getBackupError()).isEmpty();
    }

    @Test
    void aMoveEndsABackup() {
        run(backUp());
        run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setTargetId("b")));
        assertThat(volume().getBackupError()).isEqualTo("the volume is being moved");
    }

    @Test
    void aRestoreReplacesALostOwner() {
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.advance(Duration.ofSeconds(20));
        assertThat(cluster.rejection(restore("data", "a"))).contains("node host-a is down");
        assertThat(cluster.rejection(restore("data", "docker"))).contains("backups need a Skep node");
        run(restore("data", "b"));
        assertThat(cluster.rejection(backUp())).contains("is being restored");
        report(operation("b"), State.READY);
        cluster.runUntilIdle();
        assertThat(volume().getNodeId()).isEqualTo("a");

        report(operation("b"), State.SUCCEEDED);

        assertThat(volume().getGeneration()).isEqualTo(2);
        assertThat(volume().getStaleCopiesList())
                .extracting(StaleCopy::getNodeId)
                .containsExactly("a");
        cluster.advance(Duration.ofSeconds(20));
        assertThat(cluster.running(DB)).extracting(Task::getNodeId).contains("b");
    }

    @Test
    void aFailedRestoreChangesNothing() {
        run(restore("data", "b"));
        report(operation("b"), State.READY);
        cluster.runUntilIdle();
        report(operation("b"), State.FAILED);
        assertRunsOn("a");
        assertThat(volume().getGeneration()).isEqualTo(1);
        assertThat(volume().getBackupError()).isEmpty();
    }

    @Test
    void aRemovedVolumeGetsANewRecord() {
        run(restore("gone", "b"));
        report(operation("b"), State.READY);
        report(operation("b"), State.SUCCEEDED);
        assertThat(VolumeRecords.pinnedTo(cluster.state(), "b")).containsExactly("gone");
    }

    private static Command.Builder command(UpdateBackups.Builder change) {
        return Command.newBuilder().setUpdateBackups(change);
    }

    private static Command.Builder backUp() {
        return command(UpdateBackups.newBuilder().setBackUpVolume("data"));
    }

    private static Command.Builder restore(String name, String node) {
        return command(UpdateBackups.newBuilder()
                .setRestoreVolume(UpdateBackups.Restore.newBuilder()
                        .setVolume(name)
                        .setNodeId(node)
                        .setSnapshot(SNAPSHOT)));
    }

    private void report(VolumeOperation operation, State state) {
        cluster.changeLeader();
        run(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setOperationId(operation.getId())
                        .setNodeId(operation.getNodeId())
                        .setVolume(operation.getVolumes(0).getName())
                        .setSnapshot(SNAPSHOT)
                        .setState(state)));
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private VolumeOperation operation(String node) {
        assertThat(VolumeOperations.ofNode(cluster.state(), node)).hasSize(1);
        return VolumeOperations.ofNode(cluster.state(), node).getFirst();
    }

    private VolumeRecord volume() {
        return Objects.requireNonNull(cluster.state().volumes().get("data"));
    }

    private void assertRunsOn(String node) {
        cluster.advance(Duration.ofSeconds(20));
        assertThat(volume().hasHold()).isFalse();
        assertThat(cluster.running(DB)).extracting(Task::getNodeId).containsExactly(node);
    }
}
