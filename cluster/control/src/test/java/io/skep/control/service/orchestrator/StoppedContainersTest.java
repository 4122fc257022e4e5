package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.mount.UserStopPolicies;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.ServiceHealth;
import io.skep.store.Kind;
import io.skep.wire.ChangeServiceState.Action;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.UserStopPolicy;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks the managers' part when a user stops the container of a task that outlasts that. */
final class StoppedContainersTest {
    private static final String DB = "db-id";

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").build(), ControlFixtures.node("b").build());

    private static Service.Builder database(int replicas) {
        Service.Builder service = ControlFixtures.service("db", replicas);
        service.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels("com.docker.stack.namespace", "shop")
                .putLabels(SkepLabel.COMPOSE.key(), "true")
                .putLabels(SkepLabel.COMPOSE_RESTART.key(), "always");
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/srv/db")
                .setTarget("/data");
        service.getSpecBuilder().getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.ANY);
        return service;
    }

    private Task run(Service.Builder service) {
        cluster.create(service);
        cluster.runUntilIdle();
        return cluster.running(DB).getFirst();
    }

    private Task stopped(Service.Builder service) {
        Task task = run(service);
        report(task, TaskState.RUNNING, true);
        return task;
    }

    private void report(Task task, TaskState state, boolean stoppedByUser) {
        TaskStatus.Builder status = TaskStatus.newBuilder().setState(state);
        status.getContainerBuilder().setStoppedByUser(stoppedByUser);
        Command.Builder report = Command.newBuilder();
        report.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId(task.getNodeId())
                .addUpdatesBuilder()
                .setTaskId(task.getId())
                .setStatus(status);
        assertThat(cluster.rejection(report)).isNull();
        cluster.advance(Duration.ofMinutes(1));
    }

    private void change(Action action) {
        Command.Builder command = Command.newBuilder();
        command.getChangeServiceStateBuilder().setServiceId(DB).setAction(action);
        assertThat(cluster.rejection(command)).isNull();
        cluster.advance(Duration.ofMinutes(1));
    }

    private void assertOnlyDesired(Task task) {
        assertThat(cluster.tasks(TaskStates::isDesired)).map(Task::getId).containsExactly(task.getId());
    }

    @ParameterizedTest
    @CsvSource({
        "always, USER_STOP_LASTS_UNTIL_RESTART",
        "unless-stopped, USER_STOP_LASTS",
        "no policy, USER_STOP_LASTS",
        "on-failure, USER_STOP_LASTS",
        "adopted by 0.5.0, USER_STOP_LASTS_UNTIL_RESTART",
        "up by 0.5.0, USER_STOP_LASTS_UNTIL_RESTART",
        "stack deploy, USER_STOP_ENDS_TASK",
        "opted out, USER_STOP_ENDS_TASK",
        "read-only, USER_STOP_ENDS_TASK",
        "disposable, USER_STOP_ENDS_TASK"
    })
    void onlyDataFromComposeOutlastsAStop(String kind, UserStopPolicy policy) {
        Service.Builder service = database(1);
        var labels = service.getSpecBuilder().getAnnotationsBuilder();
        var spec = service.getSpecBuilder().getTaskBuilder();
        String restart = SkepLabel.COMPOSE_RESTART.key();
        switch (kind) {
            case "unless-stopped" -> labels.putLabels(restart, "Unless-Stopped");
            case "no policy" -> spec.clearRestart();
            case "on-failure" -> spec.getRestartBuilder().setCondition(RestartCondition.ON_FAILURE);
            case "adopted by 0.5.0" -> labels.removeLabels(restart).putLabels(SkepLabel.PROJECT_FILES.key(), "a.yml");
            case "up by 0.5.0", "stack deploy" -> labels.removeLabels(restart);
            case "opted out" -> labels.putLabels(SkepLabel.COMPOSE.key(), "false");
            case "read-only" -> spec.getContainerBuilder().getMountsBuilder(0).setReadonly(true);
            case "disposable" -> labels.putLabels("io.skep.backup.disposable", "/data");
            default -> {}
        }
        Task task = run(service);
        StackUpdate.Builder deployment =
                StackUpdate.newBuilder().setId("first").setStack("shop").setPhase(StackUpdate.Phase.SUCCEEDED);
        deployment.getRequestBuilder().setPlain(true).setCopyIfCheap(kind.equals("up by 0.5.0"));
        deployment.getFinishedAtBuilder().setSeconds(cluster.world.now().getEpochSecond());
        cluster.change(transaction -> transaction.put(Kind.STACK_UPDATE, deployment.build()));

        assertThat(UserStopPolicies.applyTo(cluster.state(), task).getUserStopPolicy())
                .isEqualTo(policy);
    }

    @Test
    void theServiceIsStoppedUntilItsContainerStartsAlsoIfItsNodeReboots() {
        Task task = stopped(database(1));
        assertThat(cluster.service(DB).getStopped()).isTrue();

        cluster.setNodeState(task.getNodeId(), NodeStatus.State.DOWN);
        cluster.changeLeader();
        cluster.advance(Duration.ofHours(1));
        cluster.setNodeState(task.getNodeId(), NodeStatus.State.READY);
        assertOnlyDesired(task);

        report(task, TaskState.RUNNING, false);
        assertThat(cluster.service(DB).getStopped()).isFalse();
        assertOnlyDesired(task);
    }

    @Test
    void aNewTaskFollowsIfTheNodeEndsTheStop() {
        Task task = stopped(database(1));
        report(task, TaskState.FAILED, false);

        assertThat(cluster.running(DB)).singleElement().isNotEqualTo(cluster.task(task.getId()));
    }

    @Test
    void aRemovedContainerIsNotReplacedUntilTheServiceIsStarted() {
        report(run(database(1)), TaskState.SHUTDOWN, true);
        assertThat(cluster.tasks(TaskStates::isDesired)).isEmpty();

        change(Action.START);
        cluster.assertRunning(DB, 1);
    }

    @ParameterizedTest
    @CsvSource({"START, ANY", "START, NONE", "RESTART, ANY"})
    void startingTheServiceReplacesTheTask(Action action, RestartCondition condition) {
        Service.Builder service = database(1);
        service.getSpecBuilder().getTaskBuilder().getRestartBuilder().setCondition(condition);
        Task task = stopped(service);
        change(action);

        assertThat(cluster.tasks(TaskStates::isServing)).hasSize(1);
        assertThat(cluster.task(task.getId()).getDesiredState()).isEqualTo(TaskState.SHUTDOWN);
    }

    @ParameterizedTest
    @EnumSource(names = {"STOP", "DOWN"})
    void theContainerCannotUndoACommandThatStopsTheService(Action action) {
        Task task = stopped(database(1));
        change(action);
        report(task, TaskState.FAILED, false);

        assertThat(cluster.service(DB).getStopped()).isTrue();
        assertThat(cluster.tasks(TaskStates::isDesired)).isEmpty();
    }

    @Test
    void aDrainEndsTheTaskAndStartsNoOther() {
        Task task = stopped(database(1));
        cluster.setAvailability(task.getNodeId(), Availability.DRAIN);
        cluster.advance(Duration.ofMinutes(1));

        assertThat(cluster.tasks(TaskStates::isDesired)).isEmpty();
    }

    @Test
    void aNewSpecWaitsForTheStart() {
        Task task = stopped(database(1));
        cluster.setImage(DB, "nginx:2");
        cluster.advance(Duration.ofMinutes(1));
        assertOnlyDesired(task);

        report(task, TaskState.RUNNING, false);
        assertThat(cluster.tasks(TaskStates::isServing))
                .map(each -> each.getSpec().getContainer().getImage())
                .containsExactly("nginx:2");
    }

    @Test
    void oneOfSeveralReplicasIsMissingUntilItStarts() {
        stopped(database(2));
        ServiceHealth health = ServiceHealth.of(cluster.state(), cluster.service(DB), cluster.world.now());
        assertThat(health.state()).isEqualTo(ServiceHealth.State.DEGRADED);
        assertThat(cluster.tasksOf(DB)).hasSize(2);

        change(Action.START);
        assertThat(cluster.tasks(TaskStates::isServing)).hasSize(2);
    }
}
