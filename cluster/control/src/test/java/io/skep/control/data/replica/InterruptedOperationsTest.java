package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.UpdateOperations;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.wire.BackupRepository;
import io.skep.wire.ChangeActivity;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.MoveVolume;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.ReportSessions;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The primary a of two replicated volumes is lost during another operation. Their standby is b. */
final class InterruptedOperationsTest {
    private final ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();
    private final TestCluster cluster = nodes.cluster;
    private final List<String> restored = new ArrayList<>();

    @BeforeEach
    void deploy() {
        nodes.deploy("db", "replicated", "data", "wal");
        nodes.update("db", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("old"));
        nodes.settle();
        cluster.failingImages.add("broken");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            new    | PREPARING  | ABORTED     | []
            new    | STOPPING   | ABORTED     | []
            new    | COPYING    | ABORTED     | []
            new    | STARTING   | ROLLED_BACK | [b data, b wal]
            broken | RESTORING  | ROLLED_BACK | [b data, b wal]
            broken | RESTARTING | ROLLED_BACK | [a data, a wal]
            """)
    void aSafeUpdateIsUndoneOnTheStandby(String image, Phase phase, Phase outcome, String restores) {
        start(image);
        reach(phase);
        cluster.invariant = state ->
                assertThat(state.tasksOfNode("b")).allMatch(task -> image(task).equals("old"));
        losePrimary();
        reach(outcome);

        assertThat(restored).hasToString(restores);
        assertThat(update().getRestartError()).isEmpty();
        assertRunsOnStandby("old");
    }

    @ParameterizedTest
    @CsvSource({"PREPARING, ABORTED", "STOPPING, ABORTED", "RESTORING, SUCCEEDED", "RESTORING, ABANDONED"})
    void aRollbackIsCompletedOrKeepsItsCopy(Phase phase, Phase outcome) {
        start("new");
        reach(Phase.SUCCEEDED);
        ChangeStackUpdate.Builder rollBack =
                ChangeStackUpdate.newBuilder().setRollBack(ChangeStackUpdate.RollBack.getDefaultInstance());
        change(rollBack);
        reach(phase);
        losePrimary();
        if (outcome == Phase.ABANDONED) {
            change(ChangeStackUpdate.newBuilder()
                    .setCancel(ChangeStackUpdate.Cancel.newBuilder().setForce(true)));
        }
        reach(outcome);
        if (outcome != Phase.SUCCEEDED) {
            assertRunsOnStandby("new");
            change(rollBack);
            reach(Phase.SUCCEEDED);
        }

        assertThat(restored).containsExactly("b data", "b wal");
        assertRunsOnStandby("old");
    }

    @ParameterizedTest
    @CsvSource({"new, STARTING", "broken, RESTORING"})
    void aPeriodicCopyStandsInForTheCopyOfTheUpdate(String image, Phase phase) {
        PeriodicCluster periodic = copyPeriodically("wal");
        start(image);
        reach(phase);
        var _ = periodic.rejection("wal", change -> change.setCopyNow(true));
        assertThat(periodic.operations(PeriodicOrder.Role.SEND)).isEmpty();
        cluster.invariant = state ->
                assertThat(state.tasksOfNode("b")).allMatch(task -> image(task).equals("old"));
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        periodic.settle();
        reach(Phase.ROLLED_BACK);

        assertThat(restored).containsExactly("b data");
        assertRunsOnStandby("old");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRollbackNeverStartsTheOldVersionOnANewerPeriodicCopy(boolean mixed) {
        PeriodicCluster periodic = mixed ? copyPeriodically("wal") : copyPeriodically("data", "wal");
        start("new");
        reach(Phase.SUCCEEDED);
        periodic.settle();
        change(ChangeStackUpdate.newBuilder().setRollBack(ChangeStackUpdate.RollBack.getDefaultInstance()));
        reach(Phase.RESTORING);
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        periodic.settle();

        if (mixed) {
            assertThat(periodic.rejection("wal", change -> change.getFailOverBuilder()))
                    .contains("may have restored its other data");
        } else {
            reach(Phase.ABORTED);
            assertRunsOnStandby("new");
        }
    }

    private PeriodicCluster copyPeriodically(String... volumes) {
        PeriodicCluster periodic = new PeriodicCluster(nodes);
        for (String volume : volumes) {
            assertThat(periodic.update(volume, change -> change.setReplicate(false)))
                    .isNull();
        }
        nodes.settle();
        periodic.enable(PeriodicCluster.unattended(), volumes);
        periodic.settle();
        return periodic;
    }

    @Test
    void aRestoreFromABackupFails() {
        Command.Builder configure = Command.newBuilder();
        configure
                .getUpdateBackupsBuilder()
                .getSettingsBuilder()
                .setPassword("administrator")
                .setRepository(BackupRepository.newBuilder().setPassword("nodes"))
                .setDowntimeLimitSeconds(600);
        nodes.run(configure);
        Command.Builder restore = Command.newBuilder();
        restore.getUpdateBackupsBuilder()
                .getRestoreVolumeBuilder()
                .setVolume("data")
                .setNodeId("a")
                .setSnapshot("0123456789abcdef");
        nodes.run(restore);
        nodes.report(VolumeJobs.operation(cluster.state(), nodes.volume("data")), State.READY, "");
        loseWhileStopped();

        assertThat(nodes.volume("data").getJob().getPhase()).isEqualTo(VolumeJob.Phase.FAILED);
    }

    @Test
    void anImportEnds() {
        nodes.run(Command.newBuilder()
                .setChangeActivity(ChangeActivity.newBuilder()
                        .setBegin(ActivityLeases.request(Activity.of(ActivityKind.IMPORT, "data"))
                                .setNodeId("a"))));
        String id = cluster.state().activityLeases().values().iterator().next().getId();
        nodes.run(Command.newBuilder()
                .setChangeActivity(ChangeActivity.newBuilder().setHold(id)));
        loseWhileStopped();
    }

    @Test
    void aMoveEnds() {
        move();
        loseWhileStopped();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aSwitchReturnsIfItsTargetCannotMount(boolean drain) {
        cluster.setAvailability("c", NodeSpec.Availability.PAUSE);
        if (drain) {
            cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        } else {
            move();
        }
        nodes.idle();
        reportBoth(Role.PRIMARY, Event.DEMOTED);
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.UNAVAILABLE, "bad superblock");
        reportBoth(Role.STANDBY, Event.FENCED);
        nodes.settle();

        assertThat(nodes.nodesOf("db")).containsExactly("a");
        assertThat(nodes.volume("wal").getMove().getError())
                .isEqualTo("node host-b cannot use its replica of volume data: bad superblock");
    }

    @Test
    void aClusterThatPowersOffLeavesTheStandbyCurrent() {
        cluster.setClusterLabel(SkepLabel.CLUSTER_SHUTDOWN, "off 0 a= b=");
        assertThat(nodes.operation("data", Role.PRIMARY).getReplica().getDemote())
                .isTrue();
        reportBoth(Role.PRIMARY, Event.ALONE);
        cluster.setClusterLabel(SkepLabel.CLUSTER_SHUTDOWN, "");
        losePrimary();

        assertRunsOnStandby("old");
    }

    private void move() {
        nodes.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setTargetId("b")));
    }

    private void loseWhileStopped() {
        nodes.idle();
        assertThat(nodes.nodesOf("db")).isEmpty();
        losePrimary();
        assertRunsOnStandby("old");
    }

    private void losePrimary() {
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.advanceWithoutAgents(Duration.ofSeconds(2));
        reportBoth(Role.STANDBY, Event.FENCED);
    }

    private void reportBoth(Role role, Event event) {
        List.of("data", "wal").forEach(volume -> nodes.report(nodes.operation(volume, role), event, ""));
    }

    private void assertRunsOnStandby(String image) {
        cluster.advance(Duration.ofSeconds(6));
        assertThat(cluster.running(nodes.service("db").getId()))
                .map(task -> task.getNodeId() + " " + image(task))
                .containsExactly("b " + image);
    }

    private static String image(Task task) {
        return task.getSpec().getContainer().getImage();
    }

    private void start(String image) {
        ServiceSpec.Builder spec = nodes.service("db").getSpec().toBuilder();
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        change(ChangeStackUpdate.newBuilder()
                .setStart(StartStackUpdate.newBuilder().addServices(spec)));
    }

    private void change(ChangeStackUpdate.Builder change) {
        nodes.run(Command.newBuilder().setChangeStackUpdate(change.setStack("shop")));
    }

    private StackUpdate update() {
        return StackUpdates.history(cluster.state(), "shop").getLast();
    }

    /** Takes the smallest steps, so that it passes no phase. */
    private void reach(Phase phase) {
        for (int step = 0; step < 300 && update().getPhase() != phase; step++) {
            VolumeOperation operation = UpdateOperations.of(cluster.state(), update()).stream()
                    .filter(each ->
                            Nodes.isReady(cluster.state(), each.getNodeId()) && update().getPhase() != Phase.STOPPING)
                    .findFirst()
                    .orElse(null);
            if (operation != null) {
                perform(operation);
            } else if (!cluster.agentsStep(_ -> true)) {
                nodes.run(Command.newBuilder()
                        .setReportSessions(ReportSessions.newBuilder()
                                .setManagerId("m")
                                .addAllNodeIds(Stream.of("a", "b")
                                        .filter(id -> Nodes.isReady(cluster.state(), id))
                                        .toList())));
                cluster.advanceWithoutAgents(Duration.ofMillis(500));
            }
        }
        assertThat(update().getPhase()).as(update().getError()).isEqualTo(phase);
    }

    private void perform(VolumeOperation operation) {
        if (operation.hasRestoreCheckpoint()) {
            operation.getVolumesList().forEach(claim -> restored.add(operation.getNodeId() + " " + claim.getName()));
        }
        boolean waits = operation.hasCheckpoint() && !operation.getCheckpoint().getLast();
        nodes.run(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setStack("shop")
                        .setOperationId(operation.getId())
                        .setNodeId(operation.getNodeId())
                        .setState(waits ? State.READY : State.SUCCEEDED)));
    }
}
