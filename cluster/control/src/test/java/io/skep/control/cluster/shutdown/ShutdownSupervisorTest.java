package io.skep.control.cluster.shutdown;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.ShutdownRecord;
import io.skep.common.label.ShutdownRecord.Phase;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.Shutdowns;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.ShutdownFindings;
import io.skep.wire.Command;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReportSessions;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Node a leads. The service web, which has no restart policy, depends on db through a finished job. */
final class ShutdownSupervisorTest {
    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").build(), ControlFixtures.node("b").build());
    private final Service.Builder db = ControlFixtures.service("db", 1);
    private final Service.Builder migrate = dependent("migrate", 1, "db");
    private final Service.Builder web = dependent("web", 4, "migrate:service_completed_successfully");
    private List<String> before = List.of();

    @BeforeEach
    void deploy() {
        boot("first");
        migrate.getSpecBuilder().getReplicatedJobBuilder().setMaxConcurrent(1).setTotalCompletions(1);
        web.getSpecBuilder().getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        Service.Builder global = ControlFixtures.service("agent", 1);
        global.getSpecBuilder().getGlobalBuilder();
        List.of(db, migrate, web, global, ControlFixtures.service("idle", 1).setStopped(true))
                .forEach(cluster::create);
        pass(60, "a", "b");
        before = running();
        assertThat(before).hasSize(7);
    }

    @Test
    void aDependencyOutlastsItsDependents() {
        request(Phase.STOPPING);
        cluster.agentsStep(task -> task.getSlot() != 4);
        cluster.advanceWithoutAgents(Duration.ofSeconds(5));
        cluster.assertRunning(web.getId(), 0);
        cluster.assertRunning(db.getId(), 1);
        assertThat(phase()).isEqualTo(Phase.STOPPING);

        pass(5, "a", "b");
        assertThat(running()).isEmpty();
        assertThat(phase()).isEqualTo(Phase.STOPPED);
    }

    @Test
    void tasksWaitForALateNodeEvenIfTheClockJumps() {
        powerOff();
        boot("second");
        cluster.world.advance(Duration.ofDays(1));
        pass(500, "a");
        assertThat(running()).isNotEmpty().isSubsetOf(before);
        assertThat(cluster.node("b").getStatus().getState()).isEqualTo(NodeStatus.State.UNKNOWN);
        assertThat(ShutdownFindings.of(cluster.state()))
                .singleElement()
                .asString()
                .contains("waits for host-b");

        pass(30, "a", "b");
        assertRestored();
    }

    @Test
    void aNodeThatStaysAwayHasFailed() {
        powerOff();
        boot("second");
        pass(Phase.STARTING.limit().toSeconds() + 60, "a");

        assertThat(cluster.node("b").getStatus().getState()).isEqualTo(NodeStatus.State.DOWN);
        assertThat(running()).hasSize(6).allMatch(task -> task.endsWith(" a"));
        assertThat(Shutdowns.current(cluster.state())).isNull();
    }

    @Test
    void aNodeThatIsLostMeanwhileDoesNotDelayTheStop() {
        request(Phase.STOPPING);
        pass(20, "a");
        assertThat(phase()).isEqualTo(Phase.STOPPED);
    }

    @Test
    void tasksStartAgainWithoutTheClient() {
        request(Phase.STOPPING);
        pass(55, "a", "b");
        assertThat(running()).isEmpty();
        pass(35, "a", "b");
        assertRestored();
    }

    private void assertRestored() {
        assertThat(running()).isEqualTo(before);
        assertThat(cluster.tasksOf(migrate.getId())).hasSize(1);
        assertThat(Shutdowns.current(cluster.state())).isNull();
    }

    /** Includes an election, as when the managers power off one after another. */
    private void powerOff() {
        request(Phase.STOPPING);
        pass(5, "a", "b");
        request(Phase.OFF);
        boot("first");
        pass(120, "a");
        assertThat(running()).isEmpty();
    }

    private void boot(String bootId) {
        cluster.changeToFullLeader(shutdown -> shutdown.predates("a", bootId));
    }

    private void request(Phase phase) {
        cluster.setClusterLabel(
                SkepLabel.CLUSTER_SHUTDOWN, new ShutdownRecord(phase, 0, Map.of("a", "first", "b", "")).text());
    }

    private Phase phase() {
        return Objects.requireNonNull(Shutdowns.current(cluster.state())).phase();
    }

    private void pass(long seconds, String... up) {
        List<String> nodes = List.of(up);
        for (long i = 0; i < seconds; i++) {
            assertThat(cluster.attempt(Command.newBuilder()
                            .setReportSessions(ReportSessions.newBuilder()
                                    .setManagerId("a")
                                    .addAllNodeIds(nodes))))
                    .isTrue();
            cluster.agentsStep(task -> nodes.contains(task.getNodeId()));
            cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        }
    }

    private List<String> running() {
        return cluster.tasks(TaskStates::isServing).stream()
                .map(task -> task.getServiceId() + "." + task.getSlot() + " " + task.getNodeId())
                .sorted()
                .toList();
    }

    private static Service.Builder dependent(String name, int replicas, String dependency) {
        Service.Builder service = ControlFixtures.service(name, replicas).setOrdered(true);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), dependency);
        return service;
    }
}
