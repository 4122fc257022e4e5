package io.skep.control.data.activity;

import static io.skep.control.data.activity.ActivityKind.BACKUP;
import static io.skep.control.data.activity.ActivityKind.CONVERSION;
import static io.skep.control.data.activity.ActivityKind.DEPLOYMENT;
import static io.skep.control.data.activity.ActivityKind.FILE_RESTORE;
import static io.skep.control.data.activity.ActivityKind.IMPORT;
import static io.skep.control.data.activity.ActivityKind.MOVE;
import static io.skep.control.data.activity.ActivityKind.REMOVAL;
import static io.skep.control.data.activity.ActivityKind.RENAME;
import static io.skep.control.data.activity.ActivityKind.RESTORE;
import static io.skep.control.data.activity.ActivityKind.RUN;
import static io.skep.control.data.activity.ActivityKind.SAFE_UPDATE;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.TestCluster;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.activity.ConflictTable.Decision;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.ActivityLease;
import io.skep.wire.ApiCaller;
import io.skep.wire.ChangeActivity;
import io.skep.wire.Command;
import io.skep.wire.MoveVolume;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaReport;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport.State;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The rules beside the table, leases and deadlines. The service has the volumes data and wal. */
final class ActivitiesTest {
    private final BusyStack stack = new BusyStack("data", "wal");
    private final TestCluster cluster = stack.cluster;

    private @Nullable Decision decision(Activity newcomer) {
        ActivityConflict conflict = new Activities(stack.state()).conflict(newcomer);
        return conflict == null ? null : conflict.decision();
    }

    private String lease(ActivityKind kind, String data) {
        return stack.execute(BusyStack.lease(Activity.of(kind, data)));
    }

    private void assertRunsOn(String nodeId) {
        stack.pass(Duration.ofSeconds(20));
        assertThat(stack.nodes.nodesOf("db")).containsExactly(nodeId);
    }

    @ParameterizedTest
    @EnumSource(names = {"BACKUP", "EXPORT", "FILE_RESTORE"})
    void aVolumeThatBecomesEphemeralKeepsItsRecordUntilTheOperationEnds(ActivityKind kind) {
        String id = stack.start(kind);
        cluster.update(
                stack.nodes.service("db").getId(),
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(0)
                        .getVolumeOptionsBuilder()
                        .putLabels(SkepLabel.VOLUME.key(), "ephemeral"));
        stack.pass(Duration.ofSeconds(2));
        assertThat(stack.state().volumes().get("data")).isNotNull();

        if (kind == BACKUP) {
            stack.operations().forEach(stack::follow);
        } else {
            stack.finish(kind, id);
        }
        stack.pass(Duration.ofSeconds(2));
        assertThat(stack.state().volumes().get("data")).isNull();
    }

    @ParameterizedTest
    @EnumSource
    void automaticWorkWaitsForTheOwners(ActivityKind kind) {
        stack.start(kind);
        assertThat(decision(Activity.of(BACKUP, "data").asAutomatic(true))).isEqualTo(Decision.WAITS);
        assertThat(decision(Activity.ofStack(DEPLOYMENT, "shop", List.of()).asAutomatic(true)))
                .isEqualTo(Decision.WAITS);
        assertThat(decision(Activity.ofStack(DEPLOYMENT, "blog", List.of()).asAutomatic(true)))
                .isNull();
    }

    @Test
    void aTaskIsNotStoppedForOneVolumeDuringTheBackupOfAnother() {
        String backup = stack.start(BACKUP);
        assertThat(cluster.rejection(stack.command(RESTORE, "wal"))).startsWith("the backup of volume data");
        assertThat(decision(Activity.of(FILE_RESTORE, "wal"))).isNull();
        stack.finish(BACKUP, backup);

        stack.execute(stack.command(RESTORE, "wal"));
        stack.operations().forEach(stack::follow);
        cluster.runUntilIdle();
        assertThat(cluster.rejection(stack.command(BACKUP, "data"))).startsWith("the restore of volume wal");
    }

    @Test
    void aBackupThatStopsTasksWaitsForARun() {
        stack.start(RUN);
        assertThat(decision(Activity.of(BACKUP, "data").stoppingTasks(true))).isEqualTo(Decision.WAITS);
    }

    @Test
    void aRunWaitsForAVolumeThatItsSpecDoesNotName() {
        stack.nodes.update(
                "db",
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(1)
                        .setSource("wal-{{.Task.Slot}}"));
        stack.execute(stack.command(RESTORE, "wal-1"));
        assertThat(cluster.rejection(stack.command(RUN, ""))).contains("the restore of volume wal-1");
    }

    @Test
    void theNextInTheQueueDoesNotOvertakeARunThatIsNotScheduledYet() {
        String turn = stack.execute(BusyStack.lease(Activity.ofStack(RUN, "shop", List.of("data"))));
        String next = lease(IMPORT, "data");
        stack.execute(stack.command(RUN, "").setActivityId(turn));
        assertThat(stack.runs(IMPORT, next)).isFalse();
    }

    @Test
    void anUpdateThatHasWaitedForARenameDoesNotStartEmpty() {
        Command.Builder update = stack.command(SAFE_UPDATE, "");
        cluster.remove(stack.nodes.service("db").getId());
        String rename = stack.start(RENAME);
        stack.execute(update);
        stack.finish(RENAME, rename);
        stack.operations().forEach(stack::follow);
        stack.pass(Duration.ofMinutes(1));
        assertThat(stack.data().getRenamedTo()).isNotEmpty();
        assertThat(cluster.tasks(TaskStates::isServing)).isEmpty();
    }

    @Test
    void overlappingHostPathsAreTheSameData() {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("bind")
                        .setHostPath("/srv/app")
                        .build()));
        lease(FILE_RESTORE, "bind");
        assertThat(Stream.of("/srv", "/srv//app/", "/srv/app/db", "/srv/apple", "bin")
                        .filter(name -> decision(Activity.of(BACKUP, name)) != null))
                .containsExactly("/srv", "/srv//app/", "/srv/app/db");
    }

    @Test
    void aMoveBetweenAttemptsLocksNothingAndTakesTheRestoredData() {
        String move = stack.start(MOVE);
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        String restore = stack.start(RESTORE);
        cluster.setNodeState("b", NodeStatus.State.READY);
        stack.pass(Duration.ofSeconds(10));
        assertThat(stack.runs(MOVE, move)).isFalse();

        stack.finish(RESTORE, restore);
        stack.finish(MOVE, move);
        assertThat(stack.data().getGeneration()).isEqualTo(3);
        assertRunsOn("b");
    }

    @Test
    void aMoveBetweenAttemptsBecomesASwitchoverAfterAConversion() {
        stack.start(MOVE);
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        stack.start(CONVERSION);
        stack.execute(stack.command(CONVERSION, "wal"));
        cluster.setNodeState("b", NodeStatus.State.READY);
        stack.nodes.settle();
        assertThat(stack.nodes.roles("data")).isEqualTo("b IN_SYNC a");
    }

    @Test
    void aCancelledMoveDeletesNothingUnderARestoreOnItsTarget() {
        stack.start(MOVE);
        stack.operations().forEach(stack::follow);
        cluster.runUntilIdle();
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.setNodeState("b", NodeStatus.State.READY);
        Command.Builder restore = stack.command(RESTORE, "data");
        restore.getUpdateBackupsBuilder().getRestoreVolumeBuilder().setNodeId("b");
        stack.execute(restore);

        stack.execute(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setCancel(true)));

        assertThat(stack.operations())
                .filteredOn(VolumeOperation::hasDeleteCopy)
                .extracting(operation -> operation.getVolumes(0).getName())
                .containsExactly("wal");
    }

    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"RENAME", "CONVERSION", "SAFE_UPDATE"})
    void aFailoverWaitsForNothing(ActivityKind kind) {
        stack.start(CONVERSION);
        stack.execute(stack.command(CONVERSION, "wal"));
        stack.nodes.settle();
        stack.start(kind);
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        for (String name : List.of("data", "wal")) {
            stack.nodes.report(stack.nodes.operation(name, ReplicaOrder.Role.STANDBY), ReplicaReport.Event.FENCED, "");
        }
        assertRunsOn("b");
    }

    @ParameterizedTest
    @EnumSource(names = {"MOVE", "RENAME", "CONVERSION"})
    void tasksThatDoNotStopEndTheOperationAfterTheirGracePeriod(ActivityKind kind) {
        stack.nodes.update(
                "db",
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getStopGracePeriodBuilder()
                        .setSeconds(600));
        String id = stack.start(kind);
        stack.operations().forEach(stack::follow);
        cluster.advanceWithoutAgents(Duration.ofMinutes(14));
        assertThat(stack.data().hasHold()).isTrue();

        cluster.advanceWithoutAgents(Duration.ofMinutes(1));
        assertThat(stack.runs(kind, id)).isFalse();
        assertThat(stack.data().toString()).contains("stopping the tasks took more than 15 minutes");
        assertRunsOn("a");
    }

    @ParameterizedTest
    @EnumSource(names = {"MOVE", "CONVERSION"})
    void aFinalCopyIsUndoneOnlyOnceItMakesNoProgress(ActivityKind kind) {
        String id = stack.start(kind);
        stack.operations().forEach(stack::follow);
        for (int bytes = 1; bytes <= 6; bytes++) {
            cluster.advance(Duration.ofMinutes(10));
            stack.report(
                    stack.operations().getFirst(),
                    State.RUNNING,
                    VolumeProgress.newBuilder().setBytes(bytes).setTotalBytes(18_000L << 20));
        }
        cluster.advance(Duration.ofMinutes(74));
        assertThat(stack.data().hasHold()).isTrue();

        cluster.advance(Duration.ofMinutes(1));
        assertThat(stack.runs(kind, id)).isFalse();
        assertThat(stack.data().toString()).contains("the final copy took more than");
        assertRunsOn("a");
    }

    @Test
    void leasesGetTheirTurnInOrderAlsoWithoutARecord() {
        List<String> queue = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            queue.add(lease(IMPORT, "unpinned"));
            stack.pass(Duration.ofSeconds(20));
            cluster.changeLeader();
        }
        for (String id : queue) {
            assertThat(queue).filteredOn(each -> stack.runs(IMPORT, each)).containsExactly(id);
            stack.finish(IMPORT, id);
        }
    }

    @Test
    void onlyTheHolderOfALeaseAdoptsAndOnlyUntilItExpires() {
        String id = lease(IMPORT, "data");
        stack.execute(BusyStack.change(ChangeActivity.newBuilder().setHold(id)));
        stack.pass(Duration.ofMinutes(2));
        assertThat(ActivityLeases.require(stack.state(), id).getPhase()).isEqualTo(ActivityLease.Phase.STOPPED);
        assertThat(stack.nodes.nodesOf("db")).isEmpty();
        Command.Builder adopt = Command.newBuilder();
        adopt.getUpdateVolumeBuilder().setName("data").getAdoptBuilder().setNodeId("a");
        assertThat(cluster.rejection(adopt)).startsWith("the import of volume data");
        stack.execute(adopt.setActivityId(id));

        cluster.advance(ActivityLeases.TERM);
        assertThat(cluster.rejection(adopt)).contains("was given up");
        assertRunsOn("a");
    }

    @Test
    void aQueuedRequestEndsWhenAContradictingOneBeginsFirst() {
        String export = lease(ActivityKind.EXPORT, "data");
        String rename = lease(ActivityKind.RENAME, "data");
        stack.pass(Duration.ofSeconds(1));
        lease(ActivityKind.RESTORE, "data");
        assertThat(stack.state().activityLeases().values()).hasSize(3);

        stack.execute(BusyStack.change(ChangeActivity.newBuilder().setEnd(export)));
        assertThat(stack.state().activityLeases().values())
                .map(ActivityLease::getId)
                .containsExactly(rename);
    }

    @Test
    void aBackupThatWasPutOffCountsAsWaiting() {
        String id = lease(IMPORT, "data");
        assertThat(new Activities(stack.state()).isAwaited(id)).isFalse();

        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                BackupRecords.due(Objects.requireNonNull(stack.state().volumes().get("data")), Instant.EPOCH)));
        assertThat(new Activities(stack.state()).isAwaited(id)).isTrue();
    }

    @Test
    void aLeaseEndsWithItsNodeAndItsHoldHasALimit() {
        stack.execute(BusyStack.change(ChangeActivity.newBuilder()
                .setBegin(ActivityLeases.request(Activity.of(IMPORT, "data")).setNodeId("b"))));
        String next = lease(IMPORT, "data");
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        stack.execute(BusyStack.change(ChangeActivity.newBuilder().setHold(next)));
        stack.pass(Duration.ofMinutes(15));
        assertThat(stack.state().activityLeases().values()).isEmpty();
        assertRunsOn("a");
    }

    @Test
    void anOperatorLeasesOnlyTheFileRestoresOfItsStack() {
        stack.nodes.deploy("shop_web", "pinned", "shop_files");
        Command.Builder access = Command.newBuilder();
        access.getUpdateAccessBuilder()
                .getGrantBuilder()
                .setSubject("operator")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("shop");
        stack.execute(access);
        access.getUpdateAccessBuilder().setEnabled(true);
        stack.execute(access);
        ApiCaller caller = ApiCaller.newBuilder().setName("operator").build();
        String foreign = lease(IMPORT, "blog_files");
        String own = stack.execute(
                BusyStack.lease(Activity.of(FILE_RESTORE, "shop_files")).setCaller(caller));

        assertThat(List.of(
                        BusyStack.lease(Activity.of(FILE_RESTORE, "blog_files")),
                        BusyStack.lease(Activity.of(REMOVAL, "shop_files")),
                        BusyStack.lease(Activity.ofStack(FILE_RESTORE, "blog", List.of("shop_files"))),
                        BusyStack.change(ChangeActivity.newBuilder().setHold(own)),
                        BusyStack.change(ChangeActivity.newBuilder().setEnd(foreign)),
                        BusyStack.change(ChangeActivity.newBuilder().setEnd(own))
                                .setActivityId(foreign)))
                .allSatisfy(command ->
                        assertThat(cluster.rejection(command.setCaller(caller))).startsWith("access denied"));
        ClusterState visible =
                AuthorizedView.of(stack.state(), CallerPermissions.of(CallerPermissions.access(stack.state()), caller));
        assertThat(new Activities(visible).all()).extracting(Activity::id).containsExactly(own);
    }
}
