package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests slots whose tasks overlap or terminate out of order, as in rollbacks and on lost nodes. */
class OverlappingTasksTest {
    private static final String WEB = "web-id";

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("n1").build(), ControlFixtures.node("n2").build());

    @ParameterizedTest
    @EnumSource(names = {"START_FIRST", "STOP_FIRST"})
    void failedTaskIsNotRestartedWithTheSpecThatIsRolledBack(UpdateOrder order) {
        Task old = start(order, policy(RestartCondition.ANY));
        cluster.failingImages.add("nginx:2");

        cluster.setImage(WEB, "nginx:2");
        cluster.advance(Duration.ofSeconds(30));

        assertThat(cluster.service(WEB).getUpdateStatus().getState()).isEqualTo(UpdateState.ROLLBACK_COMPLETED);
        assertThat(cluster.tasks(task -> task.getSpecVersion().getIndex() > 0)).hasSize(1);
        cluster.assertRunning(WEB, 1);
        if (order == UpdateOrder.START_FIRST) {
            assertThat(cluster.tasksOf(WEB)).hasSize(2);
            assertThat(desired()).extracting(Task::getId).containsExactly(old.getId());
        }
    }

    @Test
    void taskThatCompletesDuringRollbackIsNotRestarted() {
        Task old = start(UpdateOrder.START_FIRST, policy(RestartCondition.ON_FAILURE));
        cluster.setImage(WEB, "nginx:2");
        rollBack();
        report(old, TaskState.COMPLETE);
        assertThat(cluster.service(WEB).getUpdateStatus().getState()).isEqualTo(UpdateState.ROLLBACK_STARTED);

        assertStaysFinished();
    }

    @ParameterizedTest
    @EnumSource(names = {"SHUTDOWN", "FAILED"})
    void lateStatusOfWithdrawnTaskDoesNotRefillFinishedSlot(TaskState late) {
        Task old = start(UpdateOrder.START_FIRST, policy(RestartCondition.ON_FAILURE));
        cluster.setImage(WEB, "nginx:2");
        Task withdrawn = desired().getLast();
        rollBack();
        cluster.advanceWithoutAgents(Duration.ofSeconds(30));
        report(old, TaskState.COMPLETE);
        report(withdrawn, late);

        assertStaysFinished();
    }

    @Test
    void historyKeepsLateFailureWithinRestartWindow() {
        RestartPolicy.Builder policy = policy(RestartCondition.ANY).setMaxAttempts(1);
        policy.getWindowBuilder().setSeconds(10);
        Task lost = start(UpdateOrder.STOP_FIRST, policy);
        cluster.setNodeState(lost.getNodeId(), NodeStatus.State.DOWN);
        cluster.runUntilIdle();
        report(desired().getFirst(), TaskState.FAILED);
        cluster.advance(Duration.ofSeconds(20));
        report(lost, TaskState.FAILED);
        report(desired().getFirst(), TaskState.FAILED);
        cluster.advance(Duration.ofSeconds(1));

        assertStaysFinished();
    }

    @Test
    void newLeaderAgreesOnSlotWhoseKeptTaskLostItsNode() {
        Task old = start(UpdateOrder.START_FIRST, policy(RestartCondition.NONE));
        cluster.setImage(WEB, "nginx:2");
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.setImage(WEB, "nginx:1");
        cluster.change(transaction -> transaction.remove(Kind.NODE, old.getNodeId()));
        cluster.advance(Duration.ofSeconds(30));
        List<Task> before = cluster.tasksOf(WEB);

        cluster.changeLeader();

        assertThat(cluster.tasksOf(WEB)).isEqualTo(before);
        cluster.assertRunning(WEB, 1);
    }

    @Test
    void oldTaskIsNotStoppedForReplacementThatIsEvictedInTheSameStep() {
        Task old = start(UpdateOrder.START_FIRST, policy(RestartCondition.ANY));
        cluster.update(WEB, spec -> {
            spec.getTaskBuilder().getContainerBuilder().setImage("nginx:2");
            spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.labels.zone!=a");
        });
        Task replacement =
                cluster.tasks(task -> !task.getId().equals(old.getId())).getFirst();

        cluster.change(transaction -> {
            Task.Builder running = replacement.toBuilder();
            running.getStatusBuilder().setState(TaskState.RUNNING);
            transaction.put(Kind.TASK, running.build());
            Node.Builder node = cluster.node(replacement.getNodeId()).toBuilder();
            node.getSpecBuilder().getAnnotationsBuilder().putLabels("zone", "a");
            transaction.put(Kind.NODE, node.build());
        });

        assertThat(cluster.task(replacement.getId()).getStatus().getState()).isEqualTo(TaskState.REJECTED);
        assertThat(cluster.task(old.getId()).getDesiredState()).isEqualTo(TaskState.RUNNING);
    }

    private void assertStaysFinished() {
        assertThat(desired()).isEmpty();
        cluster.changeLeader();
        assertThat(desired()).isEmpty();
        cluster.advance(Duration.ofSeconds(30));
        cluster.changeLeader();
        assertThat(desired()).isEmpty();
    }

    private Task start(UpdateOrder order, RestartPolicy.Builder policy) {
        UpdateConfig.Builder config =
                UpdateConfig.newBuilder().setParallelism(1).setOrder(order).setFailureAction(FailureAction.ROLLBACK);
        Service.Builder service = ControlFixtures.service("web", 1);
        service.getSpecBuilder().setUpdate(config).setRollback(config);
        service.getSpecBuilder().getTaskBuilder().setRestart(policy);
        cluster.create(service);
        cluster.advance(Duration.ofSeconds(1));
        return cluster.running(WEB).getFirst();
    }

    private static RestartPolicy.Builder policy(RestartCondition condition) {
        return RestartPolicy.newBuilder().setCondition(condition);
    }

    private void rollBack() {
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        assertThat(cluster.attempt(Command.newBuilder()
                        .setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(WEB)
                                .setServiceVersion(
                                        cluster.service(WEB).getMeta().getVersion())
                                .setRollback(UpdateServiceRequest.Rollback.PREVIOUS))))
                .isTrue();
    }

    private void report(Task task, TaskState state) {
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.report(task.getId(), state);
    }

    private List<Task> desired() {
        return cluster.tasks(TaskStates::isDesired);
    }
}
