package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.GlobalJob;
import io.skep.wire.JobStatus;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Checks that a leader immediately does what a new leader would do, and that a new leader continues its predecessor's
 * work.
 */
class LeaderChangeTest {
    private static final String WEB = "web-id";

    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("n1").build());

    @Test
    void anUpdateKeepsItsDelayWithoutHistory() {
        keepNoHistory();
        Service.Builder service = ControlFixtures.service("web", 2);
        service.getSpecBuilder()
                .getUpdateBuilder()
                .setParallelism(1)
                .setDelay(ProtoTimes.toProto(Duration.ofSeconds(10)));
        cluster.create(service);
        cluster.advance(Duration.ofSeconds(1));
        cluster.setImage(WEB, "nginx:2");
        cluster.advance(Duration.ofSeconds(2));

        cluster.changeLeader();
        cluster.runUntilIdle();

        assertThat(cluster.running(WEB))
                .extracting(task -> task.getSpec().getContainer().getImage())
                .containsExactlyInAnyOrder("nginx:1", "nginx:2");
    }

    @Test
    void aRollbackKeepsTheRestartLimit() {
        Service.Builder service = ControlFixtures.service("web", 2);
        service.getSpecBuilder().getRollbackBuilder().setFailureAction(FailureAction.CONTINUE);
        limitRestarts(service.getSpecBuilder(), 1);
        cluster.create(service);
        cluster.setImage(WEB, "nginx:2");
        cluster.advance(Duration.ofSeconds(30));
        rollBack();
        // The other slot's task never starts, so the rollback stays in progress.
        for (int i = 0; i < 2; i++) {
            cluster.advanceWithoutAgents(Duration.ofMinutes(1));
            cluster.report(wantedInFirstSlot().getFirst().getId(), TaskState.FAILED);
        }
        assertThat(cluster.service(WEB).getUpdateStatus().getState()).isEqualTo(UpdateState.ROLLBACK_STARTED);

        cluster.changeLeader();

        assertThat(wantedInFirstSlot()).isEmpty();
    }

    @Test
    void historyIsTrimmedAfterAnUpdateThatDoesNotTouchTheSlot() {
        keepNoHistory();
        Service.Builder job = ControlFixtures.service("web", 1).setJobStatus(JobStatus.getDefaultInstance());
        job.getSpecBuilder().setGlobalJob(GlobalJob.getDefaultInstance());
        limitRestarts(job.getSpecBuilder(), 2);
        cluster.create(job);
        cluster.advance(Duration.ofSeconds(1));
        cluster.setImage(WEB, "nginx:2");
        cluster.advance(Duration.ofSeconds(1));
        cluster.setAvailability("n1", Availability.PAUSE);
        assertThat(cluster.tasksOf(WEB)).hasSize(2);

        cluster.update(WEB, spec -> limitRestarts(spec, 0));
        cluster.advance(Duration.ofSeconds(1));

        assertThat(cluster.tasksOf(WEB)).hasSize(1);
    }

    @Test
    void rollbackReplacesNewTaskWhenOldTaskFailsFirst() {
        Service.Builder service = ControlFixtures.service("web", 1);
        service.getSpecBuilder().getUpdateBuilder().setOrder(UpdateOrder.START_FIRST);
        service.getSpecBuilder().getRollbackBuilder().setOrder(UpdateOrder.START_FIRST);
        cluster.create(service);
        Task old = cluster.tasksOf(WEB).getFirst();
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.setImage(WEB, "nginx:2");
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        rollBack();

        cluster.report(old.getId(), TaskState.FAILED);
        cluster.advance(Duration.ofSeconds(30));

        assertThat(cluster.running(WEB))
                .extracting(task -> task.getSpec().getContainer().getImage())
                .containsExactly("nginx:1");
    }

    private void rollBack() {
        cluster.attempt(Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(WEB)
                        .setServiceVersion(cluster.service(WEB).getMeta().getVersion())
                        .setRollback(UpdateServiceRequest.Rollback.PREVIOUS)));
    }

    private void keepNoHistory() {
        cluster.change(transaction -> {
            Cluster.Builder changed = ControlFixtures.cluster();
            changed.getSpecBuilder().getOrchestrationBuilder().setTaskHistoryRetentionLimit(0);
            transaction.put(Kind.CLUSTER, changed.build());
        });
    }

    private static void limitRestarts(ServiceSpec.Builder spec, int attempts) {
        spec.getTaskBuilder()
                .getRestartBuilder()
                .setCondition(RestartCondition.ON_FAILURE)
                .setMaxAttempts(attempts);
    }

    private List<Task> wantedInFirstSlot() {
        return cluster.tasks(task -> task.getSlot() == 1 && TaskStates.isDesired(task));
    }
}
