package io.skep.control.data.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.move.MoveStatus;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.pin.UnpinnedBackups;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.DumpFailure;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupReview;
import io.skep.wire.BackupSettings;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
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
import java.time.Instant;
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
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    @BeforeEach
    void deployDatabase() {
        cluster.invariant = state -> state.volumes().values().stream()
                .filter(volume -> volume.getJob().getPhase() == Phase.FINISHING)
                .forEach(volume -> assertThat(DataUsers.activeTasks(state, volume.getName()))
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
    void theWritersOfASharedVolumeContinueItsDataAndARestoreDoesNot() {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("pooled")
                        .setGeneration(7)
                        .setKind(VolumeRecord.Kind.SHARED)
                        .build()));
        run(restore("pooled", "b"));
        assertThat(operation("b").getJob().getDataGeneration()).isEqualTo(1);
        report(operation("b"), State.SUCCEEDED);

        run(command(UpdateBackups.newBuilder().setBackUpVolume("pooled")));

        assertThat(operation("b").getJob().getDataGeneration()).isEqualTo(8);
    }

    @Test
    void currentManagersStoreTheVolumesOfAnImage() {
        reportImageVolume();
        assertThat(cluster.running(DB).getFirst().getStatus().getContainer().getAnonymousVolumesList())
                .hasSize(1);
    }

    private void reportImageVolume() {
        Task task = cluster.running(DB).getFirst();
        TaskStatus.Builder status = task.getStatus().toBuilder();
        status.getContainerBuilder().addAnonymousVolumesBuilder().setTarget("/image");
        Command.Builder command = Command.newBuilder();
        command.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId("a")
                .addUpdatesBuilder()
                .setTaskId(task.getId())
                .setStatus(status);
        run(command);
    }

    @Test
    void aVolumeThatALabelTakesOutOfTheBackupsIsRemembered() {
        run(backUp());
        report(operation("a"), State.SUCCEEDED);

        cluster.update(
                DB,
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(0)
                        .getVolumeOptionsBuilder()
                        .putLabels(SkepLabel.VOLUME.key(), VolumeKinds.EPHEMERAL));
        cluster.runUntilIdle();

        assertThat(UnpinnedBackups.contains(cluster.state(), "data")).isTrue();
    }

    @Test
    void aBackupThatWaitedForARestoreDoesNotOverwriteTheRestoredDump() {
        assertThat(isDueAfterRestore(State.SUCCEEDED)).isTrue();
        label(SkepLabel.BACKUP_COMMAND.key(), "dump");
        assertThat(isDueAfterRestore(State.FAILED)).isTrue();
        assertThat(isDueAfterRestore(State.SUCCEEDED)).isFalse();
    }

    private boolean isDueAfterRestore(State outcome) {
        run(restore("data", "a"));
        run(command(UpdateBackups.newBuilder().setDefer("data")));
        report(operation("a"), State.READY);
        cluster.advance(Duration.ofSeconds(20));
        report(operation("a"), outcome);
        cluster.advance(Duration.ofSeconds(20));
        return volume().getBackupReview().hasDueSince();
    }

    @Test
    void aRollbackAsksForABackupOnlyIfTheVolumeHasScheduledOnes() {
        assertThat(isDueAfterRollback()).isFalse();

        BackupSettings settings =
                Objects.requireNonNull(cluster.state().cluster()).getBackups().getSettings();
        run(command(UpdateBackups.newBuilder().setSettings(settings.toBuilder().setIntervalSeconds(86_400))));
        assertThat(isDueAfterRollback()).isTrue();

        label(SkepLabel.BACKUP.key(), "off");
        assertThat(isDueAfterRollback()).isFalse();
    }

    private boolean isDueAfterRollback() {
        BackupReview review = BackupRecords.rolledBack(
                        cluster.state(), volume(), StackUpdate.getDefaultInstance(), Instant.EPOCH)
                .getBackupReview();
        assertThat(review.getRejectedList()).hasSize(1);
        return review.hasDueSince();
    }

    @Test
    void labelsChooseTheMode() {
        label(SkepLabel.BACKUP_COMMAND.key(), "dump");
        assertThat(new BackupLabels(cluster.state()).newJob(volume()).build())
                .matches(job -> job.getMode() == VolumeJob.Mode.PAUSE)
                .matches(job -> job.getDumps(0).getCommand().equals("dump"));
        label(SkepLabel.BACKUP.key(), "Stop");
        assertThat(new BackupLabels(cluster.state()).mode(volume())).isEqualTo("stop");
        label(SkepLabel.BACKUP.key(), "off");
        assertThat(new BackupLabels(cluster.state()).isScheduled(volume())).isFalse();
        label(SkepLabel.BACKUP.key(), "never");
        assertThatThrownBy(() -> BackupLabels.check(cluster.service(DB).getSpec()))
                .hasMessageContaining("use pause, stop, live or off");
    }

    @Test
    void aDumpCommandDoesNotRunInATaskWithAnEarlierHostMount() {
        cluster.update(
                DB,
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .addMounts(Mount.newBuilder()
                                .setType(Mount.Type.BIND)
                                .setSource("/")
                                .setTarget("/host")));
        cluster.advance(Duration.ofSeconds(20));
        Task mounted = cluster.running(DB).getFirst();

        cluster.update(DB, spec -> {
            spec.getTaskBuilder().getContainerBuilder().removeMounts(1);
            spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_COMMAND.key(), "cat /host/etc/shadow");
        });
        run(backUp());

        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();
        assertThat(volume().getBackupError()).contains(mounted.getId(), "runs another spec");
        cluster.advance(Duration.ofSeconds(20));
        run(backUp());
        assertThat(operation("a").getJob().getJob().getDumpsList()).hasSize(1);
    }

    @Test
    void aDumpCommandRunsInATaskThatDiffersOnlyInItsImage() {
        cluster.update(DB, spec -> {
            spec.getTaskBuilder().getContainerBuilder().setImage("newer");
            spec.getAnnotationsBuilder().putLabels(SkepLabel.BACKUP_COMMAND.key(), "dump");
        });
        run(backUp());
        assertThat(operation("a").getJob().getJob().getDumpsList()).hasSize(1);
    }

    @Test
    void onlyThoseWhoMayReadTheEnvironmentSeeTheOutputOfADump() {
        String error = DumpFailure.exited("db.1.task", 3, "password hunter2");
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME, volume().toBuilder().setBackupError(error).build()));

        assertThat(errorSeenBy(AccessRule.Role.OPERATOR)).isEqualTo(error);
        assertThat(errorSeenBy(AccessRule.Role.VIEWER)).endsWith("exited with 3");
    }

    private String errorSeenBy(AccessRule.Role role) {
        CallerPermissions rights = CallerPermissions.of(
                Access.newBuilder()
                        .setEnabled(true)
                        .addRules(AccessRule.newBuilder().setSubject("anna").setRole(role))
                        .build(),
                ApiCaller.newBuilder().setName("anna").build());
        return Objects.requireNonNull(
                        AuthorizedView.of(cluster.state(), rights).volumes().get("data"))
                .getBackupError();
    }

    private void label(String name, String value) {
        cluster.update(DB, spec -> spec.getAnnotationsBuilder().putLabels(name, value));
    }

    private void stopForBackup() {
        label(SkepLabel.BACKUP.key(), "stop");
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
        assertThat(volume().getBackupError()).contains("tasks were stopped took more than 10 minutes");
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
    void stoppedTasksResumeWhenTheBackupIsCancelled() {
        stopForBackup();
        run(command(UpdateBackups.newBuilder().setCancel("")));
        assertRunsOn("a");
        assertThat(volume().getBackupError()).isEqualTo("it was cancelled");
        assertThat(cluster.rejection(command(UpdateBackups.newBuilder().setCancel("data"))))
                .contains("volume data is not being backed up");
    }

    @Test
    void resultsSurviveAMoveOfTheRepositoryButNotItsReplacement() {
        run(backUp());
        report(operation("a"), State.SUCCEEDED);
        UpdateBackups.Builder change = UpdateBackups.newBuilder();
        change.getSettingsBuilder().getRepositoryBuilder().setLocation("/moved");
        run(command(change));
        assertThat(volume().hasLastBackup()).isTrue();

        run(backUp());
        change.getSettingsBuilder().getRepositoryBuilder().setKeyId("other");
        run(command(change));

        assertThat(volume().hasLastBackup()).isFalse();
        assertThat(volume().getBackupError()).isEmpty();
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();
    }

    @Test
    void aRestoreTargetMustSatisfyTheConstraints() {
        Node target = Objects.requireNonNull(cluster.state().nodes().get("b"));
        assertThat(RestoreTarget.exclusion(cluster.state(), "data", target)).isNull();
        cluster.update(DB, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a"));
        assertThat(RestoreTarget.exclusion(cluster.state(), "data", target))
                .isEqualTo("node host-b does not satisfy the constraints of service db (node.id==a)");
    }

    @Test
    void aMoveWaitsForABackup() {
        run(backUp());
        run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setTargetId("b")));
        assertThat(MoveStatus.describe(cluster.state(), volume().getMove()))
                .isEqualTo("waiting for the backup of volume data");

        report(operation("a"), State.SUCCEEDED);

        assertThat(volume().getLastBackup().getSnapshot()).isEqualTo(SNAPSHOT);
        assertThat(operation("a").hasSend()).isTrue();
    }

    @Test
    void aRestoreReplacesALostOwner() {
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.advance(Duration.ofSeconds(20));
        assertThat(cluster.rejection(restore("data", "a"))).contains("node host-a is down");
        assertThat(cluster.rejection(restore("data", "docker"))).contains("backups need a Skep node");
        run(restore("data", "b"));
        assertThat(cluster.rejection(backUp())).contains("the restore of volume data is in progress");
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
