package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.dependency.Dependency.Condition;
import io.skep.control.service.dependency.DependencyCheck;
import io.skep.control.status.explain.ServiceHealth;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Node;
import io.skep.wire.PortConfig.PublishMode;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the leader's part of the label io.skep.compose. */
final class ComposeBehaviourTest {
    private static final String SETUP = "setup-id";

    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("a").build());

    private static Service.Builder setup(String label) {
        Service.Builder service = ControlFixtures.service("setup", 1);
        if (!label.isEmpty()) {
            service.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.COMPOSE.key(), label);
        }
        return service;
    }

    private void exit(TaskState state) {
        cluster.runUntilIdle();
        cluster.report(cluster.running(SETUP).getFirst().getId(), state);
        cluster.advance(Duration.ofMinutes(1));
    }

    private void edit(Task task, Consumer<Task.Builder> edit) {
        Task.Builder changed = task.toBuilder();
        edit.accept(changed);
        cluster.change(transaction -> transaction.put(Kind.TASK, changed.build()));
    }

    @Test
    void aSetupServiceRunsUntilItSucceedsAndAgainWhenItChanges() {
        cluster.create(setup("true"));
        exit(TaskState.FAILED);
        exit(TaskState.COMPLETE);
        cluster.changeLeader();
        cluster.update(SETUP, spec -> spec.getAnnotationsBuilder().putLabels("team", "shop"));
        cluster.advance(Duration.ofHours(1));

        assertThat(cluster.tasksOf(SETUP))
                .map(task -> task.getStatus().getState())
                .containsExactlyInAnyOrder(TaskState.FAILED, TaskState.COMPLETE);
        assertThat(ServiceHealth.of(cluster.state(), cluster.service(SETUP), cluster.world.now())
                        .state())
                .isEqualTo(ServiceHealth.State.HEALTHY);

        cluster.setImage(SETUP, "nginx:2");
        exit(TaskState.COMPLETE);
        assertThat(cluster.tasksOf(SETUP)).hasSize(3);
        cluster.assertRunning(SETUP, 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"Docker's", "opted out", "restart policy", "published port", "listens", "late"})
    void anyOtherServiceIsRestartedAfterExitingWithZero(String kind) {
        Service.Builder service = setup(kind.equals("Docker's") ? "" : kind.equals("opted out") ? "False" : "true");
        if (kind.equals("restart policy")) {
            service.getSpecBuilder().getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.ANY);
        } else if (kind.equals("published port")) {
            service.getSpecBuilder()
                    .getEndpointBuilder()
                    .addPortsBuilder()
                    .setPublishMode(PublishMode.HOST)
                    .setTargetPort(80);
        }
        cluster.create(service);
        cluster.advance(Duration.ofMinutes(kind.equals("late") ? 30 : 29));

        edit(cluster.running(SETUP).getFirst(), task -> {
            task.setStatus(ControlFixtures.status(TaskState.COMPLETE, cluster.world.now()));
            if (kind.equals("listens")) {
                task.getStatusBuilder()
                        .getContainerBuilder()
                        .getReachabilityBuilder()
                        .addListeningBuilder()
                        .setPort(5432);
            }
        });
        cluster.advance(Duration.ofMinutes(1));

        cluster.assertRunning(SETUP, 1);
    }

    @Test
    void replicasAreRestartedAndSoIsTheLastOneOfThem() {
        cluster.create(setup("true"));
        cluster.scale(SETUP, 2);
        cluster.runUntilIdle();
        cluster.running(SETUP).forEach(task -> cluster.report(task.getId(), TaskState.COMPLETE));
        cluster.advance(Duration.ofMinutes(1));
        cluster.assertRunning(SETUP, 2);

        cluster.scale(SETUP, 1);
        cluster.changeLeader();
        exit(TaskState.COMPLETE);
        cluster.assertRunning(SETUP, 1);
    }

    @Test
    void replicasThatFinishedBeforeAnUpgradeStayFinished() {
        cluster.create(setup("true"));
        cluster.scale(SETUP, 2);
        cluster.runUntilIdle();
        // What the leader of 0.4.0 has left.
        List<Task> finished = cluster.running(SETUP).stream()
                .map(task -> task.toBuilder()
                        .setDesiredState(TaskState.SHUTDOWN)
                        .setStatus(ControlFixtures.status(TaskState.COMPLETE, cluster.world.now()))
                        .build())
                .toList();
        cluster.change(transaction -> finished.forEach(task -> transaction.put(Kind.TASK, task)));
        cluster.changeLeader();
        cluster.update(SETUP, spec -> spec.getAnnotationsBuilder().putLabels("team", "shop"));
        cluster.advance(Duration.ofHours(1));

        assertThat(cluster.tasksOf(SETUP)).hasSize(2).allMatch(TaskStates::isTerminal);
        assertThat(ServiceHealth.of(cluster.state(), cluster.service(SETUP), cluster.world.now())
                        .state())
                .isEqualTo(ServiceHealth.State.HEALTHY);
    }

    @Test
    void aFinishedServiceThatIsScaledUpRunsAllItsReplicas() {
        cluster.create(setup("true"));
        exit(TaskState.COMPLETE);
        ServiceSpec.Builder scaled = setup("true").getSpecBuilder();
        scaled.getReplicatedBuilder().setReplicas(2);
        Command.Builder update = Command.newBuilder();
        update.getUpdateServiceBuilder()
                .setServiceId(SETUP)
                .setServiceVersion(cluster.service(SETUP).getMeta().getVersion())
                .setSpec(scaled);
        assertThat(cluster.rejection(update)).isNull();
        cluster.advance(Duration.ofMinutes(1));

        cluster.assertRunning(SETUP, 2);
    }

    @Test
    void aServiceThatWasRestartedBeforeItGotTheLabelStillIs() {
        cluster.create(setup(""));
        exit(TaskState.COMPLETE);
        Command.Builder update = Command.newBuilder();
        update.getUpdateServiceBuilder()
                .setServiceId(SETUP)
                .setServiceVersion(cluster.service(SETUP).getMeta().getVersion())
                .setSpec(setup("true").getSpec());
        assertThat(cluster.rejection(update)).isNull();
        cluster.setImage(SETUP, "nginx:2");
        exit(TaskState.COMPLETE);

        cluster.assertRunning(SETUP, 1);
        assertThat(ComposeBehaviour.warnings(cluster.service(SETUP)))
                .singleElement()
                .asString()
                .contains("is restarted whenever it exits with 0");
    }

    @Test
    void aTaskThatWaitsForItsHealthCheckCountsAsStarted() {
        cluster.create(setup("true"));
        while (cluster.agentsStep(task -> task.getStatus().getState() != TaskState.STARTING)) {}
        assertThat(isUp(Condition.SERVICE_STARTED)).isFalse();

        edit(
                cluster.tasksOf(SETUP).getFirst(),
                task -> task.setStatus(TaskWaits.with(
                                task.build(), new TaskWait(WaitingReason.HEALTH_CHECK, "any wording"), Instant.EPOCH)
                        .getStatus()));

        assertThat(isUp(Condition.SERVICE_STARTED)).isTrue();
        assertThat(isUp(Condition.SERVICE_HEALTHY)).isFalse();
    }

    private boolean isUp(Condition condition) {
        return new DependencyCheck(cluster.state(), _ -> true).isUp(cluster.service(SETUP), condition);
    }

    @ParameterizedTest
    @CsvSource({
        "true, false, 0, 600",
        "true, false, 30, 600",
        "true, false, 1800, 1800",
        "true, true, 30, 30",
        "'', false, 30, 30"
    })
    void onlyANodeThatIgnoresTheLabelGetsALongerStartPeriod(String label, boolean skep, long given, long sent) {
        Service.Builder service = setup(label);
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .addTest("CMD")
                .addTest("true")
                .getStartPeriodBuilder()
                .setSeconds(given);
        Node.Builder node = ControlFixtures.node("b");

        Task task = ComposeBehaviour.forNode(
                ControlFixtures.task("t", service.build(), 1).build(),
                (skep ? ControlFixtures.runningSkep(node) : node).build());

        assertThat(task.getSpec()
                        .getContainer()
                        .getHealthcheck()
                        .getStartPeriod()
                        .getSeconds())
                .isEqualTo(sent);
    }

    @Test
    void rejectsInvalidLabels() {
        assertThat(create(setup("yes").getSpecBuilder())).contains("io.skep.compose", "expected true or false");
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.NEAR_CONSTRAINTS.key(), "node.role");
        assertThat(create(spec)).contains("io.skep.near.constraints", "expected one operator");
    }

    /** Returns the error, or the empty string. */
    private String create(ServiceSpec.Builder spec) {
        String error = cluster.rejection(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        return error == null ? "" : error;
    }
}
