package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.JudgedTasks;
import io.skep.control.model.StackUpdates;
import io.skep.control.status.explain.ServiceHealth;
import io.skep.store.Kind;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeServiceState.Action;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.DeploymentPolicy;
import io.skep.wire.Mount;
import io.skep.wire.NodeRole;
import io.skep.wire.ReportSessions;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The copies and policies of plain deployments, and late verdicts. Both db and web have a volume. The leader changes in
 * every phase.
 */
final class LiveCopyTest {
    private static final String BROKEN = "app:broken";

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").setRole(NodeRole.MANAGER).build());
    private final List<VolumeOperation> performed = new ArrayList<>();
    private BiConsumer<VolumeOperation, VolumeReport.Builder> fault = (_, _) -> {};

    @BeforeEach
    void deploy() {
        cluster.failingImages.add(BROKEN);
        cluster.node(
                "a",
                node -> node.getDescriptionBuilder()
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .getEngineBuilder()
                        .putLabels(SkepLabel.VERSION.key(), "1"));
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        submit(compose().addServices(spec("db", "db:1")).addServices(spec("web", "app:1")));
        reach(Phase.SUCCEEDED);
    }

    @Test
    void onlyTheChangedWriterStopsAndTheOwnerCanReturnAtOnce() {
        List<Task> db = running("db");
        cluster.invariant =
                state -> assertThat(StackUpdates.isolates(state, "shop")).isFalse();
        up("app:2");
        reach(Phase.COPYING);
        assertThat(running("web")).isEmpty();
        assertThat(new Activities(cluster.state()).isBusy("shop_db")).isTrue();
        reach(Phase.STARTING);
        assertThat(running("db")).isEqualTo(db);
        assertThat(new Activities(cluster.state()).isBusy("shop_db")).isFalse();
        assertThat(progress())
                .matches(web -> web.started() && web.ready() && !web.problem().isEmpty());
        assertThat(update().getNotesList())
                .singleElement()
                .asString()
                .contains("Copied shop_db, shop_web", "--to 1 --data");
        assertDataReturnsTo(update().getId(), "app:1");
    }

    @Test
    void theStopForTheCopyIsNeverAnOutage() {
        cluster.invariant = state -> state.services().values().stream()
                .filter(service -> StackUpdates.holdsTasks(state, service))
                .map(service -> ServiceHealth.of(state, service, cluster.world.now()))
                .forEach(health -> assertThat(health)
                        .matches(each -> each.state() == ServiceHealth.State.HEALTHY || each.plannedStop() != null));
        up("app:2");
        reach(Phase.SUCCEEDED);
    }

    @Test
    void withoutANewImageNothingIsCopied() {
        ServiceSpec.Builder web = spec("web", "app:1");
        web.getTaskBuilder().getContainerBuilder().addEnv("A=1");
        submit(compose().addServices(web));
        assertThat(progress()).matches(each -> !each.started() && !each.ready());
        reach(Phase.SUCCEEDED);
        assertThat(performed).noneMatch(VolumeOperation::hasCheckpoint);
    }

    @ParameterizedTest
    @EnumSource
    void aNewStackGetsTheCopyAndAFailedImageStaysOnItsData(Entrance entrance) {
        createAgain(entrance);
        submit(entrance.request().addServices(spec("web", BROKEN)));
        reach(Phase.FAILED);

        assertThat(image()).isEqualTo(BROKEN);
        assertDataReturnsTo(update().getId(), "app:1");
    }

    @ParameterizedTest
    @EnumSource
    void aFailureThatChangedNoDataIsRolledBack(Entrance entrance) {
        DeploymentPolicy policy = policy();
        submit(entrance.request().addServices(unplaceable("app:1")));
        pass(45);
        reach(Phase.ROLLED_BACK);

        assertThat(running("web")).hasSize(1);
        assertThat(policy()).isEqualTo(policy);
    }

    @ParameterizedTest
    @EnumSource
    void aStackThatKeepsFailuresDoesSoAtEveryEntrance(Entrance entrance) {
        DeploymentPolicy stored = policy().toBuilder().setKeepsFailed(true).build();
        store(stored);
        submit(entrance.request().addServices(unplaceable("app:1")));
        pass(45);
        reach(Phase.FAILED);

        assertThat(policy()).isEqualTo(stored);
    }

    @Test
    void anAutomaticDeploymentIsRolledBackWhateverThePolicy() {
        store(policy().toBuilder().setKeepsFailed(true).build());
        submit(Entrance.STACK_DEPLOY.request().setAutomatic(true).addServices(unplaceable("app:1")));
        pass(45);
        reach(Phase.ROLLED_BACK);
    }

    @ParameterizedTest
    @EnumSource
    void aStackWithoutTheCopyKeepsItsPolicyAndOnlyComposeAddsOne(Entrance entrance) {
        store(DeploymentPolicy.getDefaultInstance());
        submit(entrance.request().addServices(spec("web", "app:2")));
        reach(Phase.SUCCEEDED);

        assertThat(KeptCopies.exists(update())).isEqualTo(entrance.request().getCopyIfCheap());
        assertThat(policy()).isEqualTo(DeploymentPolicy.getDefaultInstance());
    }

    @Test
    void aStackThatWasRemovedCountsAsNew() {
        store(DeploymentPolicy.newBuilder().setKeepsFailed(true).build());
        createAgain(Entrance.STACK_DEPLOY);

        assertThat(policy())
                .isEqualTo(DeploymentPolicy.newBuilder().setCopiesIfCheap(true).build());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theCopyOutlastsARollbackUntilItIsRestoredOrExpires(boolean restored) {
        submit(compose().addServices(unplaceable("app:2")));
        pass(45);
        reach(Phase.ROLLED_BACK);
        String id = update().getId();
        assertThat(image()).isEqualTo("app:1");

        if (restored) {
            assertDataReturnsTo(id, "app:1");
            assertThat(running("db")).hasSize(1);
        } else {
            cluster.advance(Duration.ofDays(8));
            pass(3);
            assertThat(performed.getLast().getDiscardCheckpoint()).isEqualTo(id);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void tasksServeEarlyWhoeverDeployedLast(boolean plain) {
        ServiceSpec.Builder web = spec("web", "app:2");
        web.getAnnotationsBuilder().putLabels(SkepLabel.COMPOSE.key(), "true");
        submit(StartStackUpdate.newBuilder().setPlain(plain).addServices(web));
        reach(Phase.SUCCEEDED);

        assertThat(new JudgedTasks(cluster.state()).applyTo(running("web").getFirst()))
                .matches(Task::getServesEarly);
    }

    @Test
    void replicasKeepServing() {
        ServiceSpec.Builder front = spec("front", "app:1");
        front.getReplicatedBuilder().setReplicas(2);
        front.getTaskBuilder().getContainerBuilder().clearMounts();
        submit(compose().addServices(front));
        reach(Phase.SUCCEEDED);
        cluster.invariant = _ -> assertThat(running("front")).isNotEmpty();
        front.getTaskBuilder().getContainerBuilder().setImage("app:2");
        submit(compose().addServices(front));
        reach(Phase.SUCCEEDED);
        assertThat(update()).matches(KeptCopies::exists);
    }

    @Test
    void aFailureUndoesNothingAndARollbackOfSpecsLooksPastIt() {
        up(BROKEN);
        reach(Phase.FAILED);
        assertThat(image()).isEqualTo(BROKEN);
        assertThat(performed).noneMatch(VolumeOperation::hasRestoreCheckpoint);
        up("app:3");
        reach(Phase.SUCCEEDED);
        String third = update().getId();
        for (int repetition = 0; repetition < 2; repetition++) {
            run(rollBack(false));
            reach(Phase.SUCCEEDED);
            assertThat(image()).isEqualTo("app:1");
        }
        assertDataReturnsTo(third, BROKEN);
        assertThat(update().getNotesList()).anyMatch(note -> note.contains("deployment 2 never worked"));
    }

    @Test
    void aCopyBelongsToTheVersionThatTheNextUpSupersedes() {
        up("app:2");
        reach(Phase.STARTING);
        up("app:3");
        reach(Phase.SUCCEEDED);
        assertDataReturnsTo(update().getId(), "app:2");
    }

    @Test
    void cancellingKeepsTheCopy() {
        up("app:2");
        reach(Phase.STARTING);
        String id = update().getId();
        Command.Builder cancel = Command.newBuilder();
        cancel.getChangeStackUpdateBuilder().setStack("shop").getCancelBuilder();
        run(cancel);
        reach(Phase.SUCCEEDED);
        assertThat(image()).isEqualTo("app:1");
        assertDataReturnsTo(id, "app:1");
    }

    @Test
    void aLargeVolumeIsLeftOutAndNamed() {
        fault = (operation, report) -> {
            if (operation.getVolumesCount() == 2) {
                report.setState(VolumeReport.State.FAILED).putUncopied("shop_web", "too large");
            }
        };
        up("app:2");
        reach(Phase.SUCCEEDED);
        assertThat(update().getNotesList()).contains("WARNING: shop_web is not copied: too large");
        assertDataReturnsTo(update().getId(), "app:1");
        assertThat(update().getVolumesList()).containsExactly("shop_db");
        assertThat(update().getUnrestoredVolumesList()).containsExactly("shop_web");
    }

    @ParameterizedTest
    @CsvSource({"FAILED,false", "FAILED,true", "RUNNING,false", "RUNNING,true"})
    void aCopyThatFailsOrHangsIsGivenUp(VolumeReport.State outcome, boolean last) {
        up("app:2");
        reach(Phase.SUCCEEDED);
        fault = (operation, report) -> {
            if (operation.hasCheckpoint() && operation.getCheckpoint().getLast() == last) {
                report.setState(outcome);
            }
        };
        up("app:3");
        pass(45);
        assertThat(update().getPhase()).isEqualTo(Phase.SUCCEEDED);
        assertThat(update().getNotesList()).singleElement().asString().contains("the data is not copied");
        assertThat(performed.getLast().getDiscardCheckpoint()).isEqualTo(update().getId());
        assertThat(cluster.rejection(rollBack(true))).contains("has no copy", "--to 1 --data");
    }

    @Test
    void aFailedPullStopsNothing() {
        List<Task> web = running("web");
        fault = (_, report) -> report.setState(VolumeReport.State.FAILED);
        up("app:2");
        reach(Phase.ABORTED);
        assertThat(running("web")).isEqualTo(web);
    }

    @Test
    void aCommandDuringTheCopyReleasesTheStoppedWriter() {
        up("app:2");
        reach(Phase.COPYING);
        change("db", Action.STOP);
        pass(3);
        assertThat(running("web")).hasSize(1);
        assertThat(image()).isEqualTo("app:1");
        assertThat(update().getNodesList()).isEmpty();
    }

    @ParameterizedTest
    @EnumSource(names = {"STOP", "DOWN"})
    void aStackThatDoesNotRunIsCopiedToo(Action action) {
        change("web", action);
        change("db", action);
        pass(2);
        submit(compose()
                .addServices(spec("db", "db:1"))
                .addServices(spec("web", "app:2"))
                .putStates("shop_db", Action.START)
                .putStates("shop_web", Action.START));
        reach(Phase.SUCCEEDED);
        assertDataReturnsTo(update().getId(), "app:1");
        assertThat(running("web")).hasSize(1);
    }

    @Test
    void theCopyBeforeARunServesTheDeploymentOfItsImage() {
        submit(compose().setCopyBeforeImage("app:2"));
        reach(Phase.SUCCEEDED);
        String id = update().getId();
        assertThat(cluster.rejection(command(compose().setCopyBeforeImage("app:2"))))
                .contains("no data that needs a copy");
        up("app:2");
        reach(Phase.SUCCEEDED);
        assertDataReturnsTo(id, "app:1");
    }

    @Test
    void soDoesTheCopyBeforeTheFirstRunOfAService() {
        submit(compose().addServices(spec("migrate", "app:2")).putStates("shop_migrate", Action.DOWN));
        reach(Phase.SUCCEEDED);
        String id = update().getId();
        up("app:2");
        reach(Phase.SUCCEEDED);
        assertDataReturnsTo(id, "app:1");
    }

    @Test
    void aRestartDoesNotEndTheVerdict() {
        submit(StartStackUpdate.newBuilder().setPlain(true).setKeepFailed(true).addServices(spec("web", BROKEN)));
        reach(Phase.STARTING);
        change("web", Action.RESTART);
        assertThat(update().getPhase()).isEqualTo(Phase.STARTING);
        reach(Phase.FAILED);
    }

    @Test
    void aStoppedServiceIsJudgedWhenItStarts() {
        change("web", Action.STOP);
        submit(StartStackUpdate.newBuilder().addServices(spec("web", BROKEN)));
        reach(Phase.SUCCEEDED);
        change("web", Action.START);
        reach(Phase.FAILED);
        assertThat(update()).matches(KeptCopies::exists);

        submit(StartStackUpdate.newBuilder().addServices(spec("web", "app:3")));
        reach(Phase.SUCCEEDED);
        run(rollBack(false));
        reach(Phase.SUCCEEDED);
        assertThat(image()).isEqualTo("app:1");
    }

    @Test
    void noVersionIsBlamedWhileItsOwnerHasStoppedAnotherService() {
        up(BROKEN);
        reach(Phase.STARTING);
        change("db", Action.STOP);
        pass(60);
        assertThat(update().getPhase()).isEqualTo(Phase.SUPERSEDED);
        change("db", Action.START);
        reach(Phase.FAILED);
    }

    @Test
    void aGoodLateVerdictIsFinal() {
        up("app:2");
        reach(Phase.STARTING);
        change("web", Action.STOP);
        pass(10);
        assertThat(update().getUnjudgedList()).containsExactly("shop_web");
        change("web", Action.START);
        pass(15);
        assertThat(update().getUnjudgedList()).isEmpty();
        assertThat(update().getPhase()).isEqualTo(Phase.SUPERSEDED);
    }

    private void createAgain(Entrance entrance) {
        cluster.remove(service("web").getId());
        cluster.remove(service("db").getId());
        submit(entrance.request().addServices(spec("db", "db:1")).addServices(spec("web", "app:1")));
        reach(Phase.SUCCEEDED);
    }

    private void store(DeploymentPolicy policy) {
        StackUpdate entry = update().toBuilder().setStackPolicy(policy).build();
        cluster.change(transaction -> transaction.put(Kind.STACK_UPDATE, entry));
    }

    private DeploymentPolicy policy() {
        return DeploymentPolicies.ofStack(StackUpdates.history(cluster.state(), "shop"));
    }

    private void assertDataReturnsTo(String copyId, String image) {
        run(rollBack(true));
        reach(Phase.SUCCEEDED);
        assertThat(performed.getLast().getRestoreCheckpoint().getId()).isEqualTo(copyId);
        assertThat(image()).isEqualTo(image);
    }

    private void reach(Phase phase) {
        for (int second = 0; second < 120 && update().getPhase() != phase; second++) {
            cluster.changeLeader();
            pass(1);
        }
        assertThat(update().getPhase()).as(update().getError()).isEqualTo(phase);
    }

    private void pass(int seconds) {
        for (int second = 0; second < seconds; second++) {
            run(Command.newBuilder()
                    .setReportSessions(
                            ReportSessions.newBuilder().setManagerId("a").addNodeIds("a")));
            for (VolumeOperation operation : VolumeOperations.ofNode(cluster.state(), "a")) {
                performed.add(operation);
                boolean waits =
                        operation.hasCheckpoint() && !operation.getCheckpoint().getLast();
                VolumeReport.Builder report = VolumeReport.newBuilder()
                        .setNodeId("a")
                        .setStack("shop")
                        .setOperationId(operation.getId())
                        .setState(waits ? VolumeReport.State.READY : VolumeReport.State.SUCCEEDED);
                fault.accept(operation, report);
                run(Command.newBuilder().setReportVolume(report));
            }
            cluster.advance(Duration.ofSeconds(1));
        }
    }

    private void up(String image) {
        submit(compose().addServices(spec("web", image)));
    }

    private void submit(StartStackUpdate.Builder request) {
        run(command(request));
    }

    private void change(String name, Action action) {
        run(Command.newBuilder()
                .setChangeServiceState(ChangeServiceState.newBuilder()
                        .setServiceId(service(name).getId())
                        .setAction(action)));
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private StackUpdate update() {
        return StackUpdates.history(cluster.state(), "shop").getLast();
    }

    private StackProgress.Entry progress() {
        return StackProgress.of(
                        cluster.state(), "shop", List.of(service("web")), cluster.world.now(), cluster.world.now())
                .getFirst();
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName("shop_" + name));
    }

    private String image() {
        return service("web").getSpec().getTask().getContainer().getImage();
    }

    private List<Task> running(String name) {
        return cluster.running(service(name).getId());
    }

    private static StartStackUpdate.Builder compose() {
        return StartStackUpdate.newBuilder().setPlain(true).setCopyIfCheap(true);
    }

    enum Entrance {
        STACK_DEPLOY,
        COMPOSE,
        COMPOSE_OF_0_6;

        StartStackUpdate.Builder request() {
            return StartStackUpdate.newBuilder()
                    .setPlain(true)
                    .setCopyIfCheap(this != STACK_DEPLOY)
                    .setKeepFailed(this == COMPOSE_OF_0_6);
        }
    }

    /** It fails after 30 seconds under one leader. */
    private static ServiceSpec.Builder unplaceable(String image) {
        ServiceSpec.Builder spec = spec("web", image);
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.labels.missing == true");
        return spec;
    }

    private static Command.Builder command(StartStackUpdate.Builder request) {
        return Command.newBuilder()
                .setChangeStackUpdate(
                        ChangeStackUpdate.newBuilder().setStack("shop").setStart(request));
    }

    private static Command.Builder rollBack(boolean data) {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getRollBackBuilder()
                .setSpecsOnly(!data);
        return command;
    }

    private static ServiceSpec.Builder spec(String name, String image) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1);
        spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .setImage(image)
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("shop_" + name)
                .setTarget("/data");
        return spec;
    }
}
