package io.skep.control.data.move;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.DataUsers;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.Explainer;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeHold;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The service db starts on node a, with the volumes data and wal. The leader changes before every report. */
final class VolumeMovesTest {
    private static final String DB = "db-id";

    private final TestCluster cluster = new TestCluster(
            1,
            skep("a").build(),
            skep("b").build(),
            skep("c").setRole(NodeRole.MANAGER).build());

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
        cluster.invariant = VolumeMovesTest::onlyTheOwnerRunsTasks;
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        deployOnA("db", "data", "wal");
    }

    private static void onlyTheOwnerRunsTasks(ClusterState state) {
        for (VolumeRecord volume : state.volumes().values()) {
            assertThat(DataUsers.activeTasks(state, volume.getName()))
                    .allMatch(task -> task.getNodeId().equals(volume.getNodeId()))
                    .matches(tasks -> tasks.isEmpty() || volume.getMove().getPhase() != Phase.FINAL_COPY);
        }
    }

    private void deployOnA(String name, String... volumes) {
        Service.Builder service = ControlFixtures.service(name, 1);
        for (String volume : volumes) {
            service.getSpecBuilder().getTaskBuilder().getContainerBuilder().addMounts(mount(volume));
        }
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        String id = cluster.create(service).getId();
        settle();
        cluster.update(id, spec -> spec.getTaskBuilder().clearPlacement());
        settle();
    }

    private static Mount.Builder mount(String name) {
        return Mount.newBuilder().setType(Mount.Type.VOLUME).setSource(name).setTarget("/" + name);
    }

    @Test
    void copiesWhileTheTaskRunsAndSwitchesAllVolumesAtOnce() {
        String task = cluster.running(DB).getFirst().getId();
        run(move("wal", "b"));
        assertThat(operation("a").getSend().getRelayId()).isEqualTo("c");
        assertThat(operation("b").getVolumesList()).hasSize(2);
        report("a", progress(State.RUNNING));
        settle();
        assertThat(cluster.running(DB)).extracting(Task::getId).containsExactly(task);
        assertThat(why()).contains("moving from host-a to host-b: copying, pass 1: 1 KiB of 2 KiB, 1 of 2 files");

        report("a", progress(State.READY));
        assertThat(phase()).isEqualTo(Phase.STOPPING);
        assertThat(operation("a").getSend().getLast()).isFalse();
        report("b", VolumeReport.newBuilder().setState(State.SUCCEEDED));
        assertThat(volume("data").getNodeId()).isEqualTo("a");

        cluster.runUntilIdle();
        assertThat(operation("a").getSend().getLast()).isTrue();
        report("a", VolumeReport.newBuilder().setState(State.SUCCEEDED));
        assertThat(volume("data").getNodeId()).isEqualTo("a");

        report("b", VolumeReport.newBuilder().setState(State.SUCCEEDED));
        assertThat(cluster.state().volumes().values()).allSatisfy(volume -> {
            assertThat(volume.getNodeId()).isEqualTo("b");
            assertThat(volume.getGeneration()).isEqualTo(2);
            assertThat(volume.getStaleCopiesList())
                    .extracting(StaleCopy::getNodeId)
                    .containsExactly("a");
        });
        assertRunsOn("b");
    }

    @Test
    void aMoveIsANoticeUntilItsTaskHasHadTimeToStart() {
        Supplier<List<FindingCode>> codes =
                () -> new ClusterStatus(cluster.state(), cluster.state(), List.of(), cluster.world.now())
                        .findings().stream()
                                .map(Finding::code)
                                .filter(code -> code.category() == Finding.Category.SERVICE)
                                .toList();
        moveUntil(Phase.FINAL_COPY);
        cluster.advanceWithoutAgents(Duration.ofSeconds(70));
        assertThat(codes.get()).containsExactly(FindingCode.SERVICE_INTERRUPTED);

        report("b", VolumeReport.newBuilder().setState(State.SUCCEEDED));
        assertThat(phase()).isEqualTo(Phase.COMPLETED);
        assertThat(codes.get()).as(why()).containsExactly(FindingCode.SERVICE_INTERRUPTED);
        cluster.advanceWithoutAgents(Duration.ofSeconds(70));
        assertThat(codes.get()).containsExactly(FindingCode.SERVICE_DOWN);
    }

    @Test
    void volumesConnectedThroughAnotherServiceMoveToo() {
        deployOnA("reader", "wal", "cache");
        deployOnA("other", "unrelated");
        run(move("data", "b"));
        finish("a", "b");
        assertThat(VolumeRecords.pinnedTo(cluster.state(), "b")).containsExactly("cache", "data", "wal");
    }

    @ParameterizedTest
    @EnumSource(names = {"COPYING", "STOPPING", "FINAL_COPY"})
    void cancellingResumesOnTheSource(Phase phase) {
        VolumeOperation receive = moveUntil(phase);
        run(cancel());
        send(receive, VolumeReport.newBuilder().setState(State.SUCCEEDED));
        cluster.runUntilIdle();

        assertThat(phase()).isEqualTo(Phase.CANCELLED);
        assertRunsOn("a");
        assertThat(operations("b")).hasSize(phase == Phase.FINAL_COPY ? 2 : 0).allMatch(VolumeOperation::getDeleteCopy);
    }

    @ParameterizedTest
    @EnumSource(names = {"COPYING", "STOPPING", "FINAL_COPY"})
    void continuesWhenTheTargetReturns(Phase phase) {
        VolumeOperation first = moveUntil(phase);
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        settle();
        assertRunsOn("a");
        assertThat(why()).contains("waiting to continue: node host-b is down");
        assertThat(operation("b").getReceive().getRelayId()).isEmpty();

        cluster.setNodeState("b", NodeStatus.State.READY);
        report("a", progress(State.READY));
        cluster.runUntilIdle();
        send(first, VolumeReport.newBuilder().setState(State.SUCCEEDED));
        assertThat(phase()).isEqualTo(Phase.FINAL_COPY);
        finish("a", "b");
        assertRunsOn("b");
    }

    @ParameterizedTest
    @EnumSource(names = {"COPYING", "STOPPING", "FINAL_COPY"})
    void failsIfTheSourceStaysDown(Phase phase) {
        var _ = moveUntil(phase);
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.advance(VolumeMover.NODE_WAIT_MAX);
        assertThat(volume("data").getMove().getError())
                .isEqualTo("node host-a is down, and did not return within 5 minutes");
        assertThat(operations("b")).isEmpty();

        cluster.setNodeState("a", NodeStatus.State.READY);
        settle();
        assertRunsOn("a");
    }

    @Test
    void givesUpAfterTenLostConnections() {
        run(move("data", "b"));
        for (int i = 0; i < Move.ATTEMPTS_MAX; i++) {
            report("a", failure("lost").setRetryable(true));
            settle();
        }
        assertThat(volume("data").getMove().getError()).isEqualTo("gave up after 10 attempts: node host-a: lost");
    }

    @Test
    void aNodeCannotReportForAnother() {
        VolumeOperation receive = moveUntil(Phase.FINAL_COPY);
        for (String node : List.of("a", "c")) {
            send(
                    receive.toBuilder().setNodeId(node).build(),
                    VolumeReport.newBuilder().setState(State.SUCCEEDED));
        }
        assertThat(phase()).isEqualTo(Phase.FINAL_COPY);
    }

    @Test
    void doesNotStopATaskThatCouldNoLongerStartOnTheTarget() {
        run(move("data", "b"));
        String task = cluster.running(DB).getFirst().getId();
        cluster.setAvailability("b", Availability.PAUSE);
        report("a", progress(State.READY));
        settle();
        assertThat(volume("data").getMove().getError()).startsWith("node host-b: it is paused");
        assertThat(cluster.running(DB)).extracting(Task::getId).containsExactly(task);
    }

    @Test
    void waitsForAnotherHoldAndFailsIfTheDataWasReplaced() {
        run(move("data", "b"));
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                volume("wal").toBuilder()
                        .setHold(VolumeHold.newBuilder().setHolder("restore"))
                        .build()));
        report("a", progress(State.READY));
        settle();
        assertThat(phase()).isEqualTo(Phase.COPYING);

        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                volume("wal").toBuilder().clearHold().setGeneration(2).build()));
        assertThat(phase()).isEqualTo(Phase.FAILED);
    }

    @Test
    void rejectsMovesThatCannotWork() {
        assertThat(cluster.rejection(move("none", "b"))).isEqualTo("volume none is not pinned; see \"skep volume ls\"");
        assertThat(cluster.rejection(move("data", "a"))).endsWith("it is already on node host-a");
        assertThat(cluster.rejection(cancel())).isEqualTo("volume data is not being moved");
        cluster.node(
                "b", node -> node.getDescriptionBuilder().getEngineBuilder().clearLabels());
        assertThat(cluster.rejection(move("data", "b")))
                .startsWith(
                        "cannot move volume data to node host-b: it runs Docker Engine, and a move needs Skep on both nodes");
        cluster.node("b", node -> node.setDescription(skep("b").getDescription()));
        cluster.update(DB, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id!=c"));
        assertThat(cluster.rejection(move("data", "c")))
                .contains("it cannot run task db.1 (scheduling constraints not satisfied");
        cluster.node(
                "a", node -> node.getDescriptionBuilder().getEngineBuilder().clearLabels());
        assertThat(cluster.rejection(move("data", "c"))).contains("its node host-a runs Docker Engine");
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(cluster.rejection(move("data", "c"))).endsWith("its node host-a is down; wait for the node");
    }

    @Test
    void aMovingVolumeAcceptsNoOtherChange() {
        run(move("data", "b"));
        String id = volume("data").getMove().getId();
        run(move("wal", "b"));
        assertThat(volume("data").getMove().getId()).isEqualTo(id);
        assertThat(cluster.rejection(move("wal", "c"))).contains("already being moved to host-b");
        assertThat(cluster.rejection(adopt("c"))).contains("the move of volume data is in progress");
    }

    @Test
    void deletesTheSourceCopyAfterItsRetentionIfTheOwnerIsReady() {
        Command.Builder command = move("data", "b");
        command.getMoveVolumeBuilder().getRetentionBuilder().setSeconds(600);
        run(command);
        finish("a", "b");
        cluster.changeLeader();
        cluster.advance(Duration.ofSeconds(590));
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        settle();
        assertThat(operations("a")).isEmpty();

        cluster.setNodeState("b", NodeStatus.State.READY);
        assertThat(cluster.rejection(adopt("a"))).endsWith("has expired and is being deleted");
        assertThat(cluster.rejection(move("data", "a"))).contains("still deleting its old data");
        operations("a").forEach(operation -> send(operation, failure("in use")));
        assertThat(operations("a")).isEmpty();
        cluster.advance(Duration.ofHours(1));
        operations("a")
                .forEach(operation -> send(operation, VolumeReport.newBuilder().setState(State.SUCCEEDED)));
        assertThat(volume("data").getStaleCopiesList()).isEmpty();
        assertThat(volume("wal").getStaleCopiesList()).isEmpty();
    }

    @Test
    void movingBackReplacesOnlyACopyThatAMoveLeft() {
        run(move("data", "b"));
        finish("a", "b");
        StaleCopy retained = volume("data").getStaleCopies(0);
        run(move("data", "a"));
        assertThat(operation("a").getReceive().getReplaceList()).containsExactly("data", "wal");
        run(cancel());
        assertThat(volume("data").getStaleCopiesList()).containsExactly(retained);

        cluster.invariant = _ -> {};
        run(adopt("c"));
        assertThat(cluster.rejection(move("data", "b"))).contains("it has another copy of volume data");
    }

    @Test
    void aDrainMovesTheVolumesAndKeepsTheTaskUntilThen() {
        String task = cluster.running(DB).getFirst().getId();
        cluster.setAvailability("a", Availability.DRAIN);
        cluster.changeLeader();
        settle();
        assertThat(cluster.running(DB)).extracting(Task::getId).containsExactly(task);
        finish("a", "b");
        assertRunsOn("b");
    }

    @Test
    void aDrainTriesEachTargetAndThenPauses() {
        cluster.setAvailability("a", Availability.DRAIN);
        report("a", progress(State.READY));
        cluster.runUntilIdle();
        report("b", failure("disk full"));
        settle();
        operations("b")
                .forEach(operation -> send(operation, VolumeReport.newBuilder().setState(State.SUCCEEDED)));
        report("c", failure("disk full"));
        settle();
        assertRunsOn("a");
        assertThat(why())
                .contains("still on the drained node host-a, where its tasks keep running", "node host-c: disk full");

        cluster.report(cluster.running(DB).getFirst().getId(), TaskState.FAILED);
        cluster.runUntilIdle();
        assertThat(cluster.running(DB)).as("the restart delay applies").isEmpty();
        cluster.advance(VolumeDrainer.RETRY_DELAY);
        finish("a", "b");
        assertRunsOn("b");
    }

    @Test
    void aCancelledDrainMoveIsRepeatedOnlyByTheNextDrain() {
        cluster.setAvailability("a", Availability.DRAIN);
        run(cancel());
        cluster.advance(Duration.ofMinutes(10));
        assertThat(phase()).isEqualTo(Phase.CANCELLED);
        assertRunsOn("a");

        cluster.setAvailability("a", Availability.ACTIVE);
        cluster.setAvailability("a", Availability.DRAIN);
        assertThat(phase()).isEqualTo(Phase.COPYING);
    }

    @Test
    void aDrainWithoutATargetStopsTheTaskAndMovesItLater() {
        cluster.setAvailability("b", Availability.PAUSE);
        cluster.setAvailability("c", Availability.PAUSE);
        cluster.setAvailability("a", Availability.DRAIN);
        settle();
        assertThat(cluster.running(DB)).isEmpty();

        cluster.setAvailability("c", Availability.ACTIVE);
        settle();
        assertThat(cluster.running(DB)).isEmpty();
        finish("a", "c");
        assertRunsOn("c");
    }

    @Test
    void aDrainedNodeThatGoesDownLosesItsTask() {
        cluster.setAvailability("a", Availability.DRAIN);
        String task = cluster.running(DB).getFirst().getId();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(cluster.task(task).getDesiredState()).isEqualTo(TaskState.SHUTDOWN);
    }

    @Test
    void aNodeTakesPartInTwoMovesAtATime() {
        deployOnA("two", "second");
        deployOnA("three", "third");
        cluster.setAvailability("a", Availability.DRAIN);
        assertThat(operations("a")).hasSize(2);
        assertThat(volume("third").getMove().getPhase()).isEqualTo(Phase.WAITING);
        run(cancel());
        assertThat(volume("third").getMove().getPhase()).isEqualTo(Phase.COPYING);
    }

    /** Starts a move to b, and returns the target's operation in a phase. */
    private VolumeOperation moveUntil(Phase wanted) {
        run(move("data", "b"));
        if (wanted != Phase.COPYING) {
            report("a", progress(State.READY));
        }
        if (wanted == Phase.FINAL_COPY) {
            cluster.runUntilIdle();
        }
        assertThat(phase()).isEqualTo(wanted);
        return operation("b");
    }

    private void finish(String source, String target) {
        report(source, progress(State.READY));
        cluster.runUntilIdle();
        report(target, VolumeReport.newBuilder().setState(State.SUCCEEDED));
        cluster.runUntilIdle();
    }

    private static Command.Builder move(String name, String target) {
        return Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName(name).setTargetId(target));
    }

    private static Command.Builder cancel() {
        return Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setCancel(true));
    }

    private static Command.Builder adopt(String node) {
        return Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName("data")
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node)));
    }

    private static VolumeReport.Builder progress(State state) {
        return VolumeReport.newBuilder()
                .setState(state)
                .setProgress(VolumeProgress.newBuilder()
                        .setPass(1)
                        .setBytes(1024)
                        .setTotalBytes(2048)
                        .setFiles(1)
                        .setTotalFiles(2));
    }

    private static VolumeReport.Builder failure(String error) {
        return VolumeReport.newBuilder().setState(State.FAILED).setError(error);
    }

    private void report(String node, VolumeReport.Builder report) {
        send(operation(node), report);
    }

    private void send(VolumeOperation operation, VolumeReport.Builder report) {
        cluster.changeLeader();
        run(Command.newBuilder()
                .setReportVolume(report.setOperationId(operation.getId())
                        .setVolume(operation.getVolumes(0).getName())
                        .setNodeId(operation.getNodeId())));
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    private List<VolumeOperation> operations(String node) {
        return VolumeOperations.ofNode(cluster.state(), node);
    }

    private VolumeOperation operation(String node) {
        assertThat(operations(node)).hasSize(1);
        return operations(node).getFirst();
    }

    private VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name));
    }

    private Phase phase() {
        return volume("data").getMove().getPhase();
    }

    private void assertRunsOn(String node) {
        // Shorter than the restart delay, which must not apply.
        cluster.advance(Duration.ofMillis(100));
        assertThat(cluster.running(DB)).extracting(Task::getNodeId).containsExactly(node);
    }

    private String why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(cluster.service(DB)).findings().stream()
                        .map(Explanation.Entry::text)
                        .toList()
                        .toString();
    }
}
