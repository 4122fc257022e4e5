package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.status.explain.Explainer;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.GlobalService;
import io.skep.wire.NodeDescription;
import io.skep.wire.RegisterNode;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateServiceRequest;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StartOrderTest {
    private static final String LABEL = "io.skep.depends-on";
    private static final Duration RESTART_DELAY = Duration.ofSeconds(5);

    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("a").build());

    @BeforeEach
    void connect() {
        register(skep());
    }

    private static NodeDescription.Builder skep() {
        NodeDescription.Builder description = ControlFixtures.description("a").setFeatureLevel(SupportedReleases.LEVEL);
        description.getEngineBuilder().putLabels(SkepLabel.VERSION.key(), "1");
        return description;
    }

    private void register(NodeDescription.Builder description) {
        assertThat(cluster.rejection(Command.newBuilder()
                        .setRegisterNode(RegisterNode.newBuilder()
                                .setNodeId("a")
                                .setManagerId("m")
                                .setDescription(description))))
                .isNull();
    }

    private static ServiceSpec.Builder spec(String name, String dependencies) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.getTaskBuilder().getContainerBuilder().setImage(name);
        if (!dependencies.isEmpty()) {
            spec.getAnnotationsBuilder().putLabels(LABEL, dependencies);
        }
        return spec;
    }

    private static ServiceSpec.Builder migration(String dependencies) {
        ServiceSpec.Builder spec = spec("migrate", dependencies);
        spec.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.NONE);
        return spec.setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
    }

    private @Nullable String tryCreate(ServiceSpec.Builder spec) {
        return cluster.rejection(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
    }

    private void create(ServiceSpec.Builder... specs) {
        for (ServiceSpec.Builder spec : specs) {
            assertThat(tryCreate(spec)).isNull();
        }
    }

    private @Nullable String update(ServiceSpec.Builder spec) {
        Service service = service(spec.getAnnotations().getName());
        return cluster.rejection(Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(spec)));
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    private Task task(String service) {
        return cluster.tasksOf(service(service).getId()).getLast();
    }

    private TaskState state(String service) {
        return task(service).getStatus().getState();
    }

    private void report(String service, TaskState state) {
        // The tasks of a slot are ordered by their creation.
        cluster.world.advance(Duration.ofMillis(1));
        cluster.report(task(service).getId(), state);
    }

    private String why(String service) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(service(service))
                .findings()
                .getFirst()
                .text();
    }

    @Test
    void servicesCreatedInReverseStartInOrder() {
        create(spec("web", " db:service_healthy , migrate:SERVICE_COMPLETED_SUCCESSFULLY")
                .setGlobal(GlobalService.getDefaultInstance()));
        assertThat(why("web")).isEqualTo("pending: waiting for service db to become healthy: no such service");
        ServiceSpec.Builder db = spec("db", "");
        db.getTaskBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .addTest("CMD")
                .addTest("true");
        create(migration("db:service_healthy"), spec("exporter", "db"), db);
        assertThat(task("exporter").getStatus().getErr()).isEqualTo("waiting for service db to start");

        report("db", TaskState.STARTING);
        assertThat(state("exporter")).isEqualTo(TaskState.ASSIGNED);
        assertThat(state("migrate")).isEqualTo(TaskState.PENDING);
        report("db", TaskState.RUNNING);
        report("migrate", TaskState.RUNNING);
        assertThat(task("web").getStatus().getErr()).isEqualTo("waiting for service migrate to complete");
        report("migrate", TaskState.COMPLETE);
        assertThat(state("web")).isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void failedMigrationBlocksAndOneShotServiceCompletes() {
        cluster.failingImages.add("migrate");
        create(migration(""), spec("web", "migrate:service_completed_successfully"));
        cluster.runUntilIdle();
        assertThat(why("web")).endsWith("to complete: its last run did not succeed");

        ServiceSpec.Builder init = spec("init", "");
        init.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.ON_FAILURE);
        create(init);
        assertThat(update(spec("web", "init:service_completed_successfully"))).isNull();
        cluster.runUntilIdle();
        assertThat(state("web")).isEqualTo(TaskState.PENDING);
        report("init", TaskState.COMPLETE);
        assertThat(state("web")).isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void failingDependencyStopsNothingButHoldsReplacements() {
        create(spec("db", ""), spec("web", "db"));
        cluster.runUntilIdle();
        report("web", TaskState.FAILED);
        assertThat(why("web")).contains("failed on a").endsWith("will start in 5 seconds (restart delay)");
        create(spec("other", "db"));
        cluster.runUntilIdle();

        cluster.remove(service("db").getId());
        cluster.advance(RESTART_DELAY);
        assertThat(state("web")).isEqualTo(TaskState.PENDING);
        cluster.assertRunning(service("other").getId(), 1);
    }

    @Test
    void taskThatFoundNoNodeIsHeldAgain() {
        ServiceSpec.Builder web = spec("web", "db");
        web.getTaskBuilder().getPlacementBuilder().addConstraints("node.labels.web==1");
        create(spec("db", ""), web);
        cluster.runUntilIdle();
        assertThat(task("web").getStatus().getErr()).startsWith("no suitable node");
        report("db", TaskState.FAILED);
        cluster.node("a", node -> node.getSpecBuilder().getAnnotationsBuilder().putLabels("web", "1"));
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        assertThat(task("web").getStatus().getErr()).isEqualTo("waiting for service db to start");
    }

    private void loseWebAndTheLeader(String dependencies) {
        create(spec("db", ""), migration("db"), spec("web", dependencies));
        cluster.runUntilIdle();
        cluster.changeLeader();
        report("web", TaskState.FAILED);
        cluster.advance(RESTART_DELAY.multipliedBy(2));
        assertThat(state("db")).isEqualTo(TaskState.RUNNING);
        assertThat(state("web")).isEqualTo(TaskState.PENDING);
    }

    @ParameterizedTest
    @CsvSource({"db", "db?", "migrate:service_completed_successfully"})
    void storedStatusCountsOnlyOnceItsNodeConfirmsIt(String dependencies) {
        loseWebAndTheLeader(dependencies);
        register(skep().setRecoveringTasks(true));
        register(skep().addUnconfirmedTasks(task("db").getId()));
        cluster.advance(RESTART_DELAY.multipliedBy(2));
        assertThat(state("web")).isEqualTo(TaskState.PENDING);
        register(skep());
        assertThat(state("web")).isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void dockerEngineGetsTimeToReportItsTasks() {
        loseWebAndTheLeader("db");
        register(ControlFixtures.description("a"));
        cluster.advance(Duration.ofSeconds(4));
        assertThat(why("web")).endsWith("its node has not confirmed yet that it still runs");
        cluster.advance(Duration.ofSeconds(2));
        assertThat(state("web")).isEqualTo(TaskState.RUNNING);
    }

    @Test
    void optionalDependencyIsAwaitedForAMinuteIfItExists() {
        create(spec("alone", "absent?"), spec("db", ""), spec("web", "db:service_healthy?"));
        assertThat(state("alone")).isEqualTo(TaskState.ASSIGNED);
        cluster.advanceWithoutAgents(Duration.ofSeconds(59));
        assertThat(state("web")).isEqualTo(TaskState.PENDING);
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        assertThat(state("web")).isEqualTo(TaskState.ASSIGNED);

        report("web", TaskState.FAILED);
        cluster.advanceWithoutAgents(RESTART_DELAY);
        assertThat(state("web")).as("a later task does not wait again").isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void changedLabelAppliesToWaitingTasks() {
        create(spec("web", "absent")
                .setReplicated(spec("", "").getReplicatedBuilder().setReplicas(2500)));
        cluster.runUntilIdle();
        assertThat(cluster.tasks(Task::getHeld)).hasSize(2500);
        assertThat(update(service("web").getSpec().toBuilder().setAnnotations(ControlFixtures.name("web"))))
                .isNull();
        cluster.runUntilIdle();
        cluster.assertRunning(service("web").getId(), 2500);
    }

    @Test
    void longChainStartsInOrder() {
        for (int i = 50; i > 0; i--) {
            create(spec("s" + i, i == 1 ? "" : "s" + (i - 1)));
        }
        for (int i = 1; i < 50; i++) {
            assertThat(state("s" + (i + 1))).isEqualTo(TaskState.PENDING);
            report("s" + i, TaskState.RUNNING);
            assertThat(state("s" + (i + 1))).isEqualTo(TaskState.ASSIGNED);
        }
    }

    @Test
    void cycleIsRejected() {
        create(spec("a", "b"), spec("b", "C?"));
        assertThat(tryCreate(spec("c", "A"))).contains("dependency cycle c -> a -> b -> c");
        assertThat(update(spec("b", "a"))).contains("dependency cycle b -> a -> b");
        assertThat(tryCreate(spec("self", "self"))).contains("dependency cycle self -> self");
    }

    @Test
    void cycleFromAnAutomaticRollbackBlocksNothing() {
        create(spec("a", "b"), spec("b", "c"));
        ServiceSpec.Builder broken = spec("a", "");
        broken.getTaskBuilder().getContainerBuilder().setImage("broken");
        broken.getUpdateBuilder().setFailureAction(FailureAction.ROLLBACK);
        cluster.failingImages.add("broken");
        assertThat(update(broken)).isNull();
        assertThat(update(spec("b", "a"))).isNull();

        cluster.advance(Duration.ofMinutes(1));
        assertThat(state("b")).isEqualTo(TaskState.RUNNING);
        assertThat(new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                        .explain(service("a"))
                        .toString())
                .contains("a rollback closed a dependency cycle");
    }

    @Test
    void labelFromBeforeTheUpgradeTakesEffectAtTheNextUpdate() {
        cluster.create(ControlFixtures.service("web", 1).setSpec(spec("web", "db")));
        cluster.create(ControlFixtures.service("odd", 1).setSpec(spec("odd", "the database")));
        cluster.runUntilIdle();
        assertThat(state("web")).isEqualTo(TaskState.RUNNING);
        assertThat(why("web")).contains("is not in effect");

        assertThat(update(spec("odd", "the database"))).isNull();
        assertThat(update(spec("web", "db"))).isNull();
        report("web", TaskState.FAILED);
        assertThat(task("web").getStatus().getErr()).isEqualTo("waiting for service db to start");
    }

    @Test
    void invalidLabelIsRejected() {
        assertThat(tryCreate(spec("web", "db:healthy")))
                .startsWith("invalid value \"db:healthy\" for label io.skep.depends-on: expected the condition");
        assertThat(tryCreate(spec("web", "db cache"))).contains("separated by commas");
        assertThat(tryCreate(spec("web", "db,".repeat(100) + "db"))).contains("at most 100 dependencies");
    }
}
