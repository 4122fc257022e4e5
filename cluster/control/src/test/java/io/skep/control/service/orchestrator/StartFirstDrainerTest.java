package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.Explainer;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The start-first service web has one task, on node a. */
final class StartFirstDrainerTest {
    private static final String WEB = "web-id";

    private final TestCluster cluster = new TestCluster(
            1,
            ControlFixtures.node("a").build(),
            ControlFixtures.node("b").build(),
            ControlFixtures.node("c").build());
    private String old = "";

    @BeforeEach
    void deploy() {
        Service.Builder web = ControlFixtures.service("web", 1);
        web.getSpecBuilder()
                .getUpdateBuilder()
                .setOrder(UpdateConfig.UpdateOrder.START_FIRST)
                .setParallelism(1);
        cluster.create(web);
        cluster.runUntilIdle();
        old = cluster.running(WEB).getFirst().getId();
        assertThat(nodes()).containsExactly("a");
        cluster.invariant = _ -> assertThat(nodes()).isNotEmpty();
    }

    private List<String> nodes() {
        return cluster.running(WEB).stream().map(Task::getNodeId).toList();
    }

    private void drain(String nodeId) {
        cluster.setAvailability(nodeId, NodeSpec.Availability.DRAIN);
        cluster.changeLeader();
    }

    private List<Task> desired() {
        return cluster.tasks(TaskStates::isDesired);
    }

    @Test
    void stopsTheTaskOnlyWhenItsReplacementRunsAndIsNoUpdate() {
        drain("a");
        cluster.update(WEB, spec -> spec.getAnnotationsBuilder().putLabels("changed", "meanwhile"));
        assertThat(desired()).hasSize(2);
        cluster.runUntilIdle();

        assertThat(nodes()).containsExactly("b");
        assertThat(cluster.tasksOf(WEB)).hasSize(2);
        assertThat(cluster.service(WEB).hasUpdateStatus()).isFalse();
    }

    @Test
    void followsWhenTheReplacementsNodeIsDrainedToo() {
        drain("a");
        drain("b");
        cluster.runUntilIdle();
        assertThat(nodes()).containsExactly("c");
    }

    @Test
    void restartsAFailingReplacementWithItsDelayUntilTheDeadline() {
        cluster.update(WEB, spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.DRAIN_TIMEOUT.key(), "12s"));
        cluster.failingImages.add("nginx:1");
        drain("a");
        cluster.advance(Duration.ofSeconds(11));
        assertThat(cluster.tasks(TaskStates::terminatedOnItsOwn)).hasSize(3);

        cluster.invariant = _ -> {};
        cluster.changeLeader();
        cluster.advance(Duration.ofSeconds(1));
        assertThat(cluster.task(old).getStatus().getState()).isEqualTo(TaskState.SHUTDOWN);
        cluster.failingImages.clear();
        cluster.advance(Duration.ofSeconds(5));
        cluster.assertRunning(WEB, 1);
    }

    @Test
    void keepsTheTaskIfTheDrainEndsFirst() {
        drain("b");
        drain("c");
        drain("a");
        cluster.advance(Duration.ofMinutes(4));
        assertThat(why())
                .contains(
                        "1/1 tasks running",
                        "runs on the drained node host-a until its replacement does, for at most 60 seconds more");
        cluster.setAvailability("a", NodeSpec.Availability.ACTIVE);
        cluster.advance(Duration.ofMinutes(10));

        assertThat(desired()).extracting(Task::getId).containsExactly(old);
        assertThat(cluster.task(old).hasHandover()).isFalse();
        assertThat(why()).contains("1/1 tasks running").doesNotContain("drained");
    }

    private String why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(cluster.service(WEB))
                .toString();
    }

    @Test
    void anUpdateDuringTheDrainCausesNoOutage() {
        drain("a");
        cluster.setImage(WEB, "nginx:2");
        cluster.advance(Duration.ofMinutes(1));
        assertThat(desired())
                .extracting(task -> task.getSpec().getContainer().getImage())
                .containsExactly("nginx:2");
    }

    @Test
    void givesUpTheTaskOfANodeThatGoesDown() {
        drain("a");
        cluster.invariant = _ -> {};
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(desired()).extracting(Task::getNodeId).containsExactly("b");
    }

    @ParameterizedTest
    @CsvSource({"io.skep.drain-timeout, soon, expected a duration", "io.skep.rebalance, never, expected true or false"})
    void rejectsAnInvalidLabel(String label, String value, String expected) {
        ServiceSpec.Builder spec = ControlFixtures.spec("bad", 1);
        spec.getAnnotationsBuilder().putLabels(label, value);
        assertThat(cluster.rejection(Command.newBuilder()
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))))
                .startsWith("invalid value \"" + value + "\" for label " + label + ": " + expected);
    }
}
