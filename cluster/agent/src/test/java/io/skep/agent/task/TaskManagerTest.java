package io.skep.agent.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.VirtualTime;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.NodeDescription;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class TaskManagerTest {
    private static final Duration LONG = Duration.ofSeconds(1);

    private final VirtualTime time = new VirtualTime();
    private final FakeContainers containers = new FakeContainers(time, 1);
    private final MemoryTaskStore store = new MemoryTaskStore();
    private final List<TaskStatus> reported = new ArrayList<>();
    private VirtualTime.ProcessExecutor life = time.newExecutor();
    private TaskManager manager = started();

    @Test
    void advancesTaskToRunningAndAwaitsExit() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assertThat(containers.calls()).containsExactly("prepare t", "start t", "await t");
        assertThat(reported()).containsExactly("PREPARING preparing", "STARTING starting", "RUNNING started");
        assertThat(reported.getLast().getContainer().getContainerId()).isEqualTo("container of t");
        assertThat(reported.getLast().getTimestamp().getSeconds())
                .isBetween(time.instant().getEpochSecond() - 1, time.instant().getEpochSecond());
        containers.exit("t", 0);
        time.settle();
        assertThat(reported()).endsWith("COMPLETE finished");
    }

    @Test
    void reportsExitCodeOfFailedTask() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        containers.exit("t", 3);
        time.settle();
        assertThat(reported.getLast().getState()).isEqualTo(TaskState.FAILED);
        assertThat(reported.getLast().getErr()).isEqualTo("task: non-zero exit (3)");
    }

    @Test
    void holdsTaskWithDesiredStateReady() {
        assign(task("t", TaskState.READY));
        time.advance(Duration.ofHours(1));
        assertThat(reported()).endsWith("READY prepared");
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assertThat(reported()).endsWith("RUNNING started");
    }

    @Test
    void rejectsTaskThatFailsBeforeStart() {
        containers.faults(new FakeContainers.Faults(0, 100, 0, 0, Duration.ofMillis(10)));
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assertThat(reported.getLast().getState()).isEqualTo(TaskState.REJECTED);
        assertThat(reported.getLast().getErr()).isEqualTo("broken");
    }

    @Test
    void rejectsTaskThatExecutorCannotRun() {
        assign(task("t", TaskState.RUNNING).toBuilder().setServiceId("refused").build());
        time.advance(LONG);
        assertThat(reported.getLast().getState()).isEqualTo(TaskState.REJECTED);
        assertThat(reported.getLast().getErr()).isEqualTo("not on this node");
    }

    @Test
    void retriesTemporaryFailureEverySecond() {
        containers.faults(new FakeContainers.Faults(100, 0, 0, 0, Duration.ofMillis(1)));
        assign(task("t", TaskState.RUNNING));
        time.advance(Duration.ofSeconds(10));
        assertThat(containers.calls()).hasSize(10).containsOnly("prepare t");
        containers.faults(FakeContainers.Faults.NONE);
        time.advance(Duration.ofSeconds(2));
        assertThat(reported()).endsWith("RUNNING started");
    }

    @Test
    void stopsTaskWithDesiredStateShutdown() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(LONG);
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
        assertThat(containers.container("t").running()).isFalse();
        assertThat(containers.calls()).endsWith("shutdown t");
        assertThat(life.waiting()).isZero();
    }

    @Test
    void skipsExecutorForTaskThatNeverStarted() {
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(LONG);
        assertThat(reported()).containsExactly("SHUTDOWN shutdown");
        assertThat(containers.calls()).isEmpty();
        manager.remove("t");
        assertThat(store.load()).isEmpty();
    }

    @Test
    void cancelsOperationOnShutdown() {
        containers.faults(new FakeContainers.Faults(0, 0, 0, 100, LONG));
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        containers.faults(FakeContainers.Faults.NONE);
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(LONG);
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
    }

    @Test
    void abandonsHungOperation() {
        containers.faults(new FakeContainers.Faults(0, 0, 100, 100, LONG));
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        containers.faults(FakeContainers.Faults.NONE);
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(Duration.ofSeconds(29));
        assertThat(containers.calls()).containsExactly("prepare t");
        time.advance(Duration.ofSeconds(2));
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
    }

    @Test
    void killsTaskAfterGracePeriod() {
        assign(withGrace(task("t", TaskState.RUNNING), 5));
        time.advance(LONG);
        containers.faults(new FakeContainers.Faults(0, 0, 0, 100, LONG));
        assign(withGrace(task("t", TaskState.SHUTDOWN), 5));
        time.advance(Duration.ofSeconds(34));
        assertThat(containers.calls()).endsWith("shutdown t");
        time.advance(Duration.ofSeconds(3));
        assertThat(containers.calls()).endsWith("terminate t");
        time.advance(Duration.ofMinutes(2));
        containers.faults(FakeContainers.Faults.NONE);
        time.advance(Duration.ofMinutes(2));
        assertThat(containers.calls()).endsWith("terminate t", "terminate t", "terminate t");
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
        assertThat(life.waiting()).isZero();
    }

    @Test
    void doesNotKillTaskThatWaitsForItsCleanup() {
        assign(withGrace(task("t", TaskState.RUNNING), 5));
        time.advance(LONG);
        containers.faults(new FakeContainers.Faults(0, 0, 0, 100, LONG));
        containers.cleaningUp(true);
        assign(withGrace(task("t", TaskState.SHUTDOWN), 5));
        time.advance(Duration.ofMinutes(2));
        assertThat(containers.calls()).endsWith("shutdown t");
        containers.cleaningUp(false);
        time.advance(Duration.ofSeconds(33));
        assertThat(containers.calls()).endsWith("terminate t");
    }

    @Test
    void retriesHungRemoval() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(LONG);
        containers.faults(new FakeContainers.Faults(0, 0, 100, 100, LONG));
        manager.remove("t");
        time.advance(Duration.ofMinutes(1));
        containers.faults(FakeContainers.Faults.NONE);
        assertThat(store.load()).hasSize(1);
        time.advance(Duration.ofMinutes(2));
        assertThat(store.load()).isEmpty();
        assertThat(life.waiting()).isZero();
    }

    @Test
    void killsTaskWhenGracefulStopFails() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        containers.faults(new FakeContainers.Faults(0, 100, 0, 0, LONG));
        assign(task("t", TaskState.SHUTDOWN));
        time.advance(Duration.ofSeconds(3));
        assertThat(containers.calls()).endsWith("shutdown t", "terminate t");
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
        assertThat(life.waiting()).isZero();
    }

    @Test
    void resumesRunningTaskAfterRestart() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        containers.calls().clear();
        reported.clear();
        manager = started();
        time.advance(LONG);
        assertThat(containers.calls()).containsExactly("await t");
        containers.exit("t", 1);
        time.settle();
        assertThat(reported).as("no manager has been heard yet").isEmpty();
        assign(task("t", TaskState.RUNNING));
        assertThat(reported()).containsExactly("FAILED started");
    }

    @Test
    void prefersLocalStatusOfKnownTask() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        manager = started();
        reported.clear();
        assign(task("t", TaskState.RUNNING).toBuilder()
                .setStatus(status(TaskState.REJECTED))
                .build());
        time.advance(LONG);
        assertThat(reported()).containsExactly("RUNNING started");
        assign(task("t", TaskState.SHUTDOWN).toBuilder()
                .setStatus(status(TaskState.REJECTED))
                .build());
        time.advance(LONG);
        assertThat(containers.container("t").running()).isFalse();
    }

    @Test
    void usesManagerStatusOfUnknownTask() {
        assign(task("t", TaskState.RUNNING).toBuilder()
                .setStatus(status(TaskState.RUNNING))
                .build());
        time.advance(LONG);
        assertThat(containers.calls()).containsExactly("await t");
        assertThat(reported.getLast().getErr()).isEqualTo("no such container");
        assertThat(reported.getLast().getState()).isEqualTo(TaskState.FAILED);
    }

    @Test
    void aTaskThatWasStartingIsStartedOnlyOnce() {
        assign(task("t", TaskState.RUNNING));
        while (reported.isEmpty() || reported.getLast().getState() != TaskState.STARTING) {
            time.advance(Duration.ofMillis(1));
        }
        // The container starts, but the agent stops before it is notified.
        manager = started();
        time.advance(LONG);
        assertThat(containers.calls()).containsSubsequence("start t", "start t");
        assertThat(containers.container("t").starts()).isEqualTo(1);
        assertThat(store.load())
                .singleElement()
                .satisfies(kept -> assertThat(kept.getStatus().getState()).isEqualTo(TaskState.RUNNING));
    }

    @Test
    void waitsForSecretsAndConfigsBeforePreparing() {
        Task task = withDependencies(task("t", TaskState.RUNNING));
        assign(task);
        time.advance(LONG);
        manager.setDependencies(List.of(secret("s")), List.of());
        time.advance(LONG);
        assertThat(containers.calls()).isEmpty();
        manager.setDependencies(List.of(secret("s")), List.of(config("c")));
        time.advance(LONG);
        assertThat(reported()).endsWith("RUNNING started");
        assertThat(life.waiting()).isZero();
    }

    @Test
    void acceptsTaskSpecificSecret() {
        manager.setDependencies(List.of(secret("s.t")), List.of());
        Task task = task("t", TaskState.RUNNING);
        assertThat(manager.missingDependency(withDependencies(task))).isEqualTo("config of c");
        assertThat(manager.missingDependency(
                        withDependencies(task.toBuilder().setId("other").build())))
                .isEqualTo("secret of s");
    }

    @Test
    void rejectsTaskWhoseSecretsNeverArrive() {
        assign(withDependencies(task("t", TaskState.RUNNING)));
        time.advance(Duration.ofSeconds(31));
        assertThat(reported.getLast().getState()).isEqualTo(TaskState.REJECTED);
        assertThat(reported.getLast().getErr()).isEqualTo("secret of s was not sent to this node");
    }

    @Test
    void resumedTaskWaitsForSecretsUntilAssigned() {
        assign(withDependencies(task("t", TaskState.RUNNING)));
        time.advance(LONG);
        manager = started();
        time.advance(Duration.ofDays(1));
        manager.setDependencies(List.of(secret("s")), List.of(config("c")));
        assign(withDependencies(task("t", TaskState.RUNNING)));
        time.advance(LONG);
        assertThat(reported()).endsWith("RUNNING started");
    }

    @Test
    void stopsAndRemovesUnassignedTask() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        reported.clear();
        manager.remove("t");
        time.advance(LONG);
        assertThat(containers.calls()).endsWith("shutdown t", "remove t");
        assertThat(containers.containers()).isEmpty();
        assertThat(store.load()).isEmpty();
        assertThat(reported).as("nobody asks for it any more").isEmpty();
        assertThat(life.waiting()).isZero();
    }

    @Test
    void retriesRemovalUntilItSucceeds() {
        assign(task("t", TaskState.SHUTDOWN).toBuilder()
                .setStatus(status(TaskState.FAILED))
                .build());
        containers.faults(new FakeContainers.Faults(0, 100, 0, 0, Duration.ofMillis(1)));
        manager.remove("t");
        time.advance(Duration.ofMinutes(10));
        assertThat(containers.calls()).hasSizeBetween(12, 18).containsOnly("remove t");
        assertThat(store.load()).hasSize(1);
        containers.faults(FakeContainers.Faults.NONE);
        time.advance(Duration.ofMinutes(2));
        assertThat(store.load()).isEmpty();
    }

    @Test
    void resumesRemovalAfterRestart() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        manager.remove("t");
        manager = started();
        time.advance(LONG);
        assertThat(containers.container("t").running()).isFalse();
        manager.retain(new LinkedHashSet<>());
        time.advance(LONG);
        assertThat(containers.containers()).isEmpty();
        assertThat(store.load()).isEmpty();
    }

    @Test
    void removesTasksMissingFromCompleteAssignment() {
        assign(task("t", TaskState.RUNNING));
        assign(task("u", TaskState.RUNNING));
        time.advance(LONG);
        manager = started();
        manager.retain(new LinkedHashSet<>(Set.of("u")));
        time.advance(LONG);
        assertThat(containers.containers().keySet()).containsExactly("u");
    }

    @Test
    void reportsTaskReassignedDuringRemovalAsStopped() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        manager.remove("t");
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
        manager.remove("t");
        time.advance(LONG);
        assertThat(store.load()).isEmpty();
    }

    @Test
    void neverLowersDesiredState() {
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assign(task("t", TaskState.SHUTDOWN));
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        assertThat(reported()).endsWith("SHUTDOWN shutdown");
    }

    @Test
    void appliesNetworkConfigOncePerChangeAndFirstAfterRestart() {
        manager.setNetworkConfig(networking(4789));
        manager.setNetworkConfig(networking(4789));
        manager.setNetworkConfig(networking(5000));
        assign(task("t", TaskState.RUNNING));
        time.advance(LONG);
        manager = started();
        time.settle();
        assertThat(containers.calls())
                .containsExactly(
                        "networking by port 4789",
                        "networking by port 5000",
                        "prepare t",
                        "start t",
                        "await t",
                        "networking by port 5000",
                        "await t");
    }

    @Test
    void describesTasksThatDidNotSurviveARestart() {
        manager.setNetworkConfig(networking(4789));
        assertThat(recovery()).isEqualTo(NodeDescription.getDefaultInstance());
        List<String> ids = List.of("alive", "dead", "forgotten");
        ids.forEach(id -> assign(task(id, TaskState.RUNNING)));
        time.advance(LONG);
        containers.exit("dead", 137);
        containers.exit("forgotten", 137);
        store.remove("forgotten");

        manager = started();
        time.settle();
        assertThat(recovery().getRecoveringTasks()).isTrue();
        ids.forEach(id -> assign(task(id, TaskState.RUNNING).toBuilder()
                .setStatus(status(TaskState.RUNNING))
                .build()));
        manager.retain(Set.copyOf(ids));
        time.settle();

        assertThat(recovery().getRecoveringTasks()).isFalse();
        assertThat(recovery().getUnconfirmedTasksList()).containsExactly("dead", "forgotten");
    }

    private NodeDescription recovery() {
        NodeDescription.Builder description = NodeDescription.newBuilder();
        manager.describeRecovery(description);
        return description.build();
    }

    private static ClusterNetworkConfig networking(int port) {
        return new ClusterNetworkConfig(List.of(), port, List.of(), List.of());
    }

    private TaskManager started() {
        life.shutdown();
        life = time.newExecutor();
        TaskManager next = new TaskManager(containers.executor(), store, time);
        next.start(life);
        return next;
    }

    private void assign(Task task) {
        manager.assign(task, (id, status) -> reported.add(status));
    }

    private List<String> reported() {
        return reported.stream()
                .map(status -> status.getState() + " " + status.getMessage())
                .toList();
    }

    private static TaskStatus status(TaskState state) {
        return TaskStatus.newBuilder().setState(state).build();
    }

    static Task task(String id, TaskState desired) {
        return Task.newBuilder()
                .setId(id)
                .setDesiredState(desired)
                .setStatus(status(TaskState.ASSIGNED))
                .build();
    }

    private static Task withGrace(Task task, long seconds) {
        return task.toBuilder()
                .setSpec(TaskSpec.newBuilder()
                        .setContainer(ContainerSpec.newBuilder()
                                .setStopGracePeriod(com.google.protobuf.Duration.newBuilder()
                                        .setSeconds(seconds))))
                .build();
    }

    static Task withDependencies(Task task) {
        return task.toBuilder()
                .setSpec(TaskSpec.newBuilder()
                        .setContainer(ContainerSpec.newBuilder()
                                .addSecrets(SecretReference.newBuilder()
                                        .setSecretId("s")
                                        .setSecretName("of s"))
                                .addConfigs(ConfigReference.newBuilder()
                                        .setConfigId("c")
                                        .setConfigName("of c"))))
                .build();
    }

    static Secret secret(String id) {
        return Secret.newBuilder().setId(id).build();
    }

    static Config config(String id) {
        return Config.newBuilder().setId(id).build();
    }
}
