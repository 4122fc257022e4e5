package io.skep.control.cluster;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.node;
import static io.skep.control.ControlFixtures.service;
import static io.skep.control.ControlFixtures.status;
import static io.skep.control.ControlFixtures.task;
import static io.skep.control.ControlFixtures.world;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.model.ProtoTimes;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.ReportSessions;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class NodeLivenessTest {
    private static final Duration SECOND = Duration.ofSeconds(1);

    private final ReplicatedTestState world = world(skep("w1"), skep("w2"));
    private TestLeader leader = new TestLeader(world, ids(1));

    private static Node skep(String id) {
        return ControlFixtures.runningSkep(node(id)).build();
    }

    private void report(String manager, List<String> live, List<String> lost) {
        leader.run(Command.newBuilder()
                .setReportSessions(ReportSessions.newBuilder()
                        .setManagerId(manager)
                        .addAllNodeIds(live)
                        .addAllLostNodeIds(lost)));
    }

    private void register(String id, String manager) {
        leader.run(Command.newBuilder()
                .setRegisterNode(RegisterNode.newBuilder()
                        .setNodeId(id)
                        .setManagerId(manager)
                        .setDescription(stored(id).getDescription())));
    }

    private void passWithReports(Duration time, String manager, String... live) {
        for (long i = 0; i < time.toSeconds(); i++) {
            leader.advance(SECOND);
            report(manager, List.of(live), List.of());
        }
    }

    private Node stored(String id) {
        return requireNonNull(world.state().nodes().get(id));
    }

    private NodeStatus.State state(String id) {
        return stored(id).getStatus().getState();
    }

    @Test
    void sessionReportsKeepNodesReadyWithoutWrites() {
        long before = stored("w1").getMeta().getVersion().getIndex();
        passWithReports(Duration.ofMinutes(2), "m1", "w1");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        assertThat(stored("w1").getMeta().getVersion().getIndex()).isEqualTo(before);
    }

    @Test
    void aNewLeaderWaitsTwiceAsLong() {
        leader.advance(Duration.ofSeconds(29));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
        leader.advance(Duration.ofSeconds(2));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(stored("w1").getStatus().getMessage()).isEqualTo("heartbeat failure");
    }

    @Test
    void unreportedNodeBecomesUnknownThenDown() {
        leader.advance(Duration.ofSeconds(9));
        report("m1", List.of("w1"), List.of());
        assertThat(state("w2")).isEqualTo(NodeStatus.State.READY);
        leader.advance(Duration.ofSeconds(2));
        assertThat(state("w2")).isEqualTo(NodeStatus.State.UNKNOWN);
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        leader.advance(Duration.ofSeconds(9));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
        assertThat(stored("w1").getStatus().getMessage()).isEqualTo("no manager has a session with the node");
        register("w1", "m2");
        report("m1", List.of("w2"), List.of());
        assertThat(List.of(state("w1"), state("w2"))).containsOnly(NodeStatus.State.READY);
        assertThat(stored("w2").getStatus().getMessage()).isEmpty();
        leader.advance(Duration.ofSeconds(16));
        assertThat(List.of(state("w1"), state("w2"))).containsOnly(NodeStatus.State.DOWN);
    }

    private void registerWithStartTime(String id, int startMillis) {
        leader.run(Command.newBuilder()
                .setRegisterNode(RegisterNode.newBuilder()
                        .setNodeId(id)
                        .setManagerId("m1")
                        .setDescription(stored(id).getDescription().toBuilder().setStartMillis(startMillis))));
    }

    private void reportExited(String id) {
        leader.run(Command.newBuilder()
                .setReportSessions(ReportSessions.newBuilder()
                        .setManagerId("m1")
                        .addLostNodeIds(id)
                        .addExitedNodeIds(id)));
    }

    @Test
    void onlyASlowHostGetsTimeToRestartItsDaemon() {
        registerWithStartTime("w1", 3500);
        registerWithStartTime("w2", 700);
        reportExited("w1");
        reportExited("w2");
        assertThat(List.of(state("w1"), state("w2"))).containsExactly(NodeStatus.State.UNKNOWN, NodeStatus.State.DOWN);

        passWithReports(Duration.ofSeconds(19), "m1");
        // A repeated report does not extend the time.
        reportExited("w1");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
        passWithReports(Duration.ofSeconds(2), "m1");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aFastHostWithManyTasksGetsTimeToRestartItsDaemon() {
        registerWithStartTime("w1", 700);
        var service = service("web", 200).build();
        leader.change(transaction -> {
            transaction.put(Kind.SERVICE, service);
            for (int slot = 1; slot <= 200; slot++) {
                transaction.put(
                        Kind.TASK,
                        task("task" + slot, service, slot)
                                .setNodeId("w1")
                                .setStatus(status(TaskState.RUNNING, world.now()))
                                .build());
            }
        });

        reportExited("w1");

        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
    }

    @Test
    void aSlowHostThatIsUnreachableIsDownAtOnceEvenRightAfterARestart() {
        registerWithStartTime("w1", 3500);
        reportExited("w1");
        register("w1", "m1");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);

        report("m1", List.of(), List.of("w1"));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aLostNodeIsDownAtOnceAndTheOthersAreNot() {
        report("m1", List.of("w1", "w2"), List.of());
        report("m1", List.of("w2"), List.of("w1"));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(state("w2")).isEqualTo(NodeStatus.State.READY);
    }

    @Test
    void aNodeMayMoveToAnotherManagerWhenItsOwnDies() {
        report("m1", List.of("w1", "w2"), List.of());
        passWithReports(Duration.ofSeconds(30), "m2", "w2");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(state("w2")).isEqualTo(NodeStatus.State.READY);
    }

    @Test
    void aDockerEngineHasMoreTimeToMoveToAnotherManager() {
        leader.change(transaction -> transaction.put(Kind.NODE, node("docker").build()));
        passWithReports(Duration.ofSeconds(30), "m1", "w1", "docker");
        leader.advance(Duration.ofSeconds(16));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
        assertThat(state("docker")).isEqualTo(NodeStatus.State.UNKNOWN);
        leader.advance(Duration.ofSeconds(10));
        assertThat(state("docker")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void ignoresLossReportedByPreviousManager() {
        report("m1", List.of("w1"), List.of());
        leader.advance(SECOND);
        register("w1", "m2");
        report("m1", List.of(), List.of("w1"));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        report("m2", List.of(), List.of("w1"));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aNodeThatIsDownComesBackByReportOrRegistration() {
        report("m1", List.of(), List.of("w1", "w2"));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
        report("m1", List.of("w1"), List.of());
        register("w2", "m2");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        assertThat(stored("w1").getStatus().getMessage()).isEmpty();
        assertThat(state("w2")).isEqualTo(NodeStatus.State.READY);
    }

    @Test
    void aNodeThatNeverRegisteredIsNeitherUpNorDown() {
        leader.change(transaction -> transaction.put(
                Kind.NODE, node("new").clearDescription().clearStatus().build()));
        leader.advance(Duration.ofMinutes(5));
        report("m1", List.of("new", "stranger"), List.of("stranger"));
        assertThat(state("new")).isEqualTo(NodeStatus.State.UNKNOWN);
    }

    @Test
    void stalledLeaderMarksNoNodeDown() {
        report("m1", List.of("w1", "w2"), List.of());
        world.advance(Duration.ofHours(1));
        leader.step();
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        leader.advance(Duration.ofSeconds(16));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void heartbeatPeriodSetsGracePeriod() {
        setHeartbeat(Duration.ofSeconds(20));
        report("m1", List.of("w1"), List.of());
        leader.advance(Duration.ofSeconds(39));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        leader.advance(Duration.ofSeconds(20));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
        leader.advance(Duration.ofSeconds(2));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aShorterHeartbeatLeavesNodesTimeToFindAnotherManager() {
        setHeartbeat(SECOND);
        report("m1", List.of("w1"), List.of());
        leader.advance(Duration.ofSeconds(9));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        leader.advance(Duration.ofSeconds(22));
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    @Test
    void aLongerHeartbeatAppliesBeforeTheNextReport() {
        passWithReports(Duration.ofMinutes(1), "m1", "w1");
        setHeartbeat(Duration.ofSeconds(30));
        passWithReports(Duration.ofSeconds(59), "m2");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.READY);
        passWithReports(Duration.ofSeconds(30), "m2");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.UNKNOWN);
        passWithReports(Duration.ofSeconds(2), "m2");
        assertThat(state("w1")).isEqualTo(NodeStatus.State.DOWN);
    }

    private void setHeartbeat(Duration period) {
        leader.change(transaction -> {
            var cluster = ControlFixtures.cluster();
            cluster.getSpecBuilder().getDispatcherBuilder().setHeartbeatPeriod(ProtoTimes.toProto(period));
            transaction.put(Kind.CLUSTER, cluster.build());
        });
    }

    @Test
    void orphansTasksOfNodeThatStaysDown() {
        var service = service("web", 2).build();
        leader.change(transaction -> {
            transaction.put(Kind.SERVICE, service);
            for (TaskState state : List.of(TaskState.RUNNING, TaskState.COMPLETE)) {
                transaction.put(
                        Kind.TASK,
                        task(state.name(), service, state.getNumber())
                                .setNodeId("w1")
                                .setStatus(status(state, world.now()))
                                .build());
            }
        });
        report("m1", List.of(), List.of("w1"));
        leader.advance(NodeLiveness.ORPHANED_AFTER.minusSeconds(1));
        assertThat(taskState("RUNNING")).isEqualTo(TaskState.RUNNING);
        leader.advance(Duration.ofSeconds(2));
        assertThat(taskState("RUNNING")).isEqualTo(TaskState.ORPHANED);
        assertThat(taskState("COMPLETE")).isEqualTo(TaskState.COMPLETE);
    }

    @Test
    void clockJumpOrphansNoTask() {
        putRunning();
        report("m1", List.of("w2"), List.of("w1"));
        world.advance(Duration.ofDays(30));
        leader.step();
        leader.advance(Duration.ofHours(23));
        assertThat(taskState("t")).isEqualTo(TaskState.RUNNING);
        leader.advance(Duration.ofHours(2));
        assertThat(taskState("t")).isEqualTo(TaskState.ORPHANED);
    }

    @Test
    void aNodeThatCameBackKeepsItsTasks() {
        putRunning();
        report("m1", List.of(), List.of("w1"));
        leader.advance(Duration.ofHours(23));
        report("m1", List.of("w1"), List.of());
        report("m1", List.of(), List.of("w1"));
        leader.advance(Duration.ofHours(2));
        assertThat(taskState("t")).isEqualTo(TaskState.RUNNING);
    }

    @Test
    void newLeaderRestartsOrphanTimer() {
        putRunning();
        report("m1", List.of(), List.of("w1"));
        leader.advance(Duration.ofHours(23));
        leader = new TestLeader(world, ids(2));
        leader.advance(Duration.ofHours(23));
        assertThat(taskState("t")).isEqualTo(TaskState.RUNNING);
        leader.advance(Duration.ofHours(2));
        assertThat(taskState("t")).isEqualTo(TaskState.ORPHANED);
    }

    private void putRunning() {
        var service = service("web", 1).build();
        leader.change(transaction -> {
            transaction.put(Kind.SERVICE, service);
            transaction.put(
                    Kind.TASK,
                    task("t", service, 1)
                            .setNodeId("w1")
                            .setStatus(status(TaskState.RUNNING, world.now()))
                            .build());
        });
    }

    private TaskState taskState(String id) {
        return requireNonNull(world.state().tasks().get(id)).getStatus().getState();
    }
}
