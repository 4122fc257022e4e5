package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskLimit;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.StackUpdateFindings;
import io.skep.store.Kind;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.FileTarget;
import io.skep.wire.Mount;
import io.skep.wire.NodeRole;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The stack shop has db, with a bind that a safe update refuses, and web. The leader changes every second. */
final class PlainDeploymentTest {
    /** Its tasks are rejected, so it changes no data. */
    private static final String BROKEN = "app:broken";

    private static final String CRASHING = "app:crashing";

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").setRole(NodeRole.MANAGER).build());

    @BeforeEach
    void deployTheFirstVersion() {
        cluster.failingImages.add(CRASHING);
        cluster.rejectedImages.add(BROKEN);
        cluster.node(
                "a",
                node -> node.getDescriptionBuilder()
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .getEngineBuilder()
                        .putLabels(SkepLabel.VERSION.key(), "1"));
        deploy(db("app:1"), spec("web", "app:1"));
        reach(Phase.SUCCEEDED);
    }

    @Test
    void itChangesTheServicesAtOnceAndKeepsWhatItReplaced() {
        deploy(db("app:2"));

        assertThat(image("db")).isEqualTo("app:2");
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();
        assertThat(StackIsolation.isInMaintenance(cluster.state(), service("db").getId()))
                .isFalse();
        assertThat(StackUpdateFindings.of(cluster.state(), cluster.world.now())).isEmpty();
        reach(Phase.SUCCEEDED);
        assertThat(update().getPreviousList())
                .map(previous -> previous.getSpec().getTask().getContainer().getImage())
                .containsExactly("app:1", "app:1");
    }

    @Test
    void aMigrationGoesAfterItsDatabaseAndBeforeAllElse() {
        deploy(spec("old", "app:1"));
        reach(Phase.SUCCEEDED);

        deploy(
                request -> request.addRemoveServices("shop_old"),
                db("app:2"),
                after(job("app:2"), "shop_db"),
                after(spec("web", "app:2"), "shop_job:service_completed_successfully"),
                spec("extra", "app:2"));

        assertThat(update().getAppliedList()).containsExactly("shop_db");
        cluster.invariant = _ -> {
            if (update().getAppliedCount() > 2) {
                assertThat(tasks("job")).anyMatch(task -> task.getStatus().getState() == TaskState.COMPLETE);
            }
        };
        reach(Phase.SUCCEEDED);
        assertThat(update().getAppliedList())
                .containsExactly("shop_db", "shop_job", "shop_old", "shop_web", "shop_extra");
    }

    @Test
    void aPrunedServiceMakesWayForTheMigrationsDatabase() {
        deploy(
                request -> request.addRemoveServices("shop_db"),
                db("app:2").setAnnotations(owned("shop_store")),
                after(job("app:2"), "shop_store"),
                after(spec("web", "app:2"), "shop_job:service_completed_successfully"));

        assertThat(update().getAppliedList()).containsExactly("shop_db", "shop_store", "shop_job");
        reach(Phase.SUCCEEDED);
    }

    @Test
    void aFailedMigrationLeavesTheOldTasksAndTheDatabaseThatCameUp() {
        List<Task> web = tasks("web");
        deploy(
                spec("cache", "app:2"),
                after(db("app:2"), "shop_cache"),
                after(job(BROKEN), "shop_db"),
                after(spec("web", "app:2"), "shop_job:service_completed_successfully"));
        reach(Phase.ROLLED_BACK);

        assertThat(tasks("web")).isEqualTo(web);
        assertThat(update().getKeptServicesList()).containsExactly("shop_db");
        assertThat(running()).containsExactly("shop_cache app:2", "shop_db app:2", "shop_web app:1");
        assertThat(cluster.state().services().byName("shop_job")).isNull();

        Command.Builder rollBack = Command.newBuilder();
        rollBack.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getRollBackBuilder()
                .setSpecsOnly(true);
        run(rollBack);
        reach(Phase.SUCCEEDED);
        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1");
    }

    @Test
    void aNewImageThatHasStartedStaysAlthoughOnlyAnotherServiceHasData() {
        deploy(spec("web", CRASHING));
        reach(Phase.FAILED);
        assertThat(image("web")).isEqualTo(CRASHING);
        assertThat(update().getKeptReason()).contains("may have changed data", "previous image of shop_web");

        // A later rollback stops at that version.
        deploy(db(BROKEN));
        reach(Phase.ROLLED_BACK);
        assertThat(List.of(image("db"), image("web"))).containsExactly("app:1", CRASHING);
    }

    @Test
    void aWorkingImageStaysWithItsNewServicesWhenAnotherServiceFails() {
        deploy(spec("web", "app:2"), spec("cache", "cache:1"), spec("side", CRASHING));
        reach(Phase.ROLLED_BACK);
        assertThat(update().getKeptServicesList()).containsExactly("shop_web");
        assertThat(running()).containsExactly("shop_cache cache:1", "shop_db app:1", "shop_web app:2");
        assertThat(cluster.state().services().byName("shop_side")).isNull();
    }

    @Test
    void noOlderImageFollowsAMigration() {
        deploy(job("migrate:2"), after(spec("web", BROKEN), "shop_job:service_completed_successfully"));
        reach(Phase.FAILED);
        assertThat(image("web")).isEqualTo(BROKEN);

        deploy(job(CRASHING));
        reach(Phase.FAILED);
        assertThat(image("job")).isEqualTo(CRASHING);
    }

    @Test
    void aRenamedServiceDoesNotReturnWithItsOlderImage() {
        deploy(request -> request.addRemoveServices("shop_db"), db(CRASHING).setAnnotations(owned("shop_store")));
        reach(Phase.FAILED);
        assertThat(cluster.state().services().byName("shop_db")).isNull();
    }

    @Test
    void disposableDataPreventsNoRollback() {
        ServiceSpec.Builder db = db(CRASHING);
        db.getAnnotationsBuilder().putLabels("io.skep.backup.disposable", "/data");
        deploy(db);
        reach(Phase.ROLLED_BACK);
        assertThat(image("db")).isEqualTo("app:1");
    }

    @Test
    void aFailedDatabaseIsRolledBackAndOnlyWhatItCreatedIsRemoved() {
        String unrelated = createSecret("shop_other");
        String secret = createSecret("shop_key");
        Command.Builder create = Command.newBuilder();
        create.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(owned("shop_back"));
        run(create);
        String network = Objects.requireNonNull(cluster.state().networks().byName("shop_back"))
                .getId();
        ServiceSpec.Builder db = using(db(BROKEN), secret);
        db.getTaskBuilder().addNetworksBuilder().setTarget(network);

        deploy(request -> request.getObjectsBuilder().addCreatedIds(network).addCreatedIds(secret), db);
        reach(Phase.ROLLED_BACK);

        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1");
        assertThat(cluster.state().networks().get(network)).isNull();
        assertThat(cluster.state().secrets().values()).map(each -> each.getId()).containsExactly(unrelated);
        assertThat(StackUpdateFindings.of(cluster.state(), cluster.world.now())).hasSize(1);
    }

    @Test
    void aStoredRollbackRecordStaysUntilADeploymentOfItsStackDoes() {
        for (String stack : List.of("shop", "blog")) {
            Config.Builder record = Config.newBuilder().setId(stack);
            record.getSpecBuilder()
                    .getAnnotationsBuilder()
                    .setName(stack + "_skep-rollback-1")
                    .putLabels(StackLabels.NAMESPACE, stack);
            cluster.change(transaction -> transaction.put(Kind.CONFIG, record.build()));
        }
        deploy(request -> request.getObjectsBuilder(), spec("web", BROKEN));
        reach(Phase.ROLLED_BACK);
        assertThat(cluster.state().configs().values()).hasSize(2);

        deploy(request -> request.getObjectsBuilder(), spec("web", "app:2"));
        reach(Phase.SUCCEEDED);
        assertThat(cluster.state().configs().values()).map(Config::getId).containsExactly("blog");
    }

    @Test
    void otherStacksGetANewSecretOnlyOnceItHasWorked() {
        String first = createSecret("shop_key");
        deploy(using(spec("web", "app:1"), first));
        reach(Phase.SUCCEEDED);
        Command.Builder create = Command.newBuilder();
        create.getCreateServiceBuilder().setSpec(using(ControlFixtures.spec("other", 1), first));
        run(create);

        deploy(using(spec("web", BROKEN), rotate(first, "two")));
        reach(Phase.ROLLED_BACK);
        assertThat(secretOf("other")).isEqualTo(first);
        assertThat(cluster.state().secrets().values()).map(each -> each.getId()).containsExactly(first);

        String third = rotate(first, "three");
        deploy(using(spec("web", "app:2"), third));
        assertThat(secretOf("other")).isEqualTo(first);
        reach(Phase.SUCCEEDED);
        assertThat(secretOf("other")).isEqualTo(third);
        assertThat(update().getNotesList()).endsWith("Service other also uses shop_key, and gets that version too");
    }

    @Test
    void aFailureStaysIfNothingWorkedBeforeOrTheOwnerAsks() {
        deploy(spec("new", BROKEN));
        reach(Phase.FAILED);
        assertThat(image("new")).isEqualTo(BROKEN);

        deploy(request -> request.addKeepFailedServices("shop_web"), spec("web", BROKEN));
        reach(Phase.FAILED);
        assertThat(update().getKeptReason()).isEqualTo("service shop_web has the failure_action pause");
        assertThat(image("web")).isEqualTo(BROKEN);
    }

    @Test
    void aKeptAnonymousVolumeMayHaveBeenUpgradedButNoSocket() {
        ServiceSpec.Builder store = spec("store", "app:1");
        store.getAnnotationsBuilder().putLabels("io.skep.volumes", "keep");
        store.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setTarget("/data");
        ServiceSpec.Builder agent = spec("agent", "app:1");
        agent.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/run/app.sock")
                .setTarget("/app.sock");
        deploy(request -> request.addRemoveServices("shop_db"), agent);
        reach(Phase.SUCCEEDED);
        agent.getTaskBuilder().getContainerBuilder().setImage(CRASHING);
        deploy(agent);
        reach(Phase.ROLLED_BACK);

        deploy(store);
        reach(Phase.SUCCEEDED);
        store.getTaskBuilder().getContainerBuilder().setImage("app:2");
        deploy(store, after(job(BROKEN), "shop_store"));
        // This node takes no copy, so the deployment gives that up.
        pass(35);
        reach(Phase.ROLLED_BACK);
        assertThat(update().getKeptServicesList()).containsExactly("shop_store");
    }

    @Test
    void aDetachedDeploymentStaysWhileTheOwnerMovesItsData() {
        ServiceSpec.Builder db = db("app:1");
        db.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==elsewhere");
        deploy(db);
        pass(80);
        reach(Phase.ROLLED_BACK);

        deploy(request -> request.setDetached(true), db);
        pass(80);
        reach(Phase.FAILED);
        assertThat(update().getKeptReason()).isEqualTo("its tasks wait for a node with their data");
    }

    @Test
    void aRollbackSkipsTheDeploymentsThatNeverCameUp() {
        deploy(request -> request.setKeepFailed(true), spec("web", BROKEN), spec("extra", "extra:1"));
        reach(Phase.FAILED);
        deploy(db(BROKEN));
        reach(Phase.ROLLED_BACK);

        pass(10);
        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1");
    }

    @Test
    void aVersionThatCameUpLateIsReturnedTo() {
        deploy(request -> request.getTimeoutBuilder().setSeconds(1), spec("new", "app:2"));
        cluster.advance(Duration.ofSeconds(2));
        assertThat(update().getPhase()).isEqualTo(Phase.FAILED);
        pass(10);

        deploy(db(BROKEN));
        reach(Phase.ROLLED_BACK);
        assertThat(running()).contains("shop_new app:2");
    }

    @Test
    void anotherChangeSupersedesIt() {
        deploy(spec("web", "app:2"));
        deploy(spec("web", "app:3"));
        assertThat(StackUpdates.history(cluster.state(), "shop"))
                .map(StackUpdate::getPhase)
                .containsExactly(Phase.SUCCEEDED, Phase.SUPERSEDED, Phase.STARTING);

        Command.Builder scale = Command.newBuilder();
        scale.getUpdateServiceBuilder()
                .setServiceId(service("web").getId())
                .setSpec(service("web").getSpec())
                .getSpecBuilder()
                .getReplicatedBuilder()
                .setReplicas(2);
        assertThat(cluster.rejection(scale)).isNotNull();
        assertThat(update().getPhase()).isEqualTo(Phase.STARTING);
        scale.getUpdateServiceBuilder()
                .setServiceVersion(service("web").getMeta().getVersion());
        run(scale);
        assertThat(update().getPhase()).isEqualTo(Phase.SUPERSEDED);

        deploy(db(BROKEN));
        Command.Builder remove = Command.newBuilder();
        remove.getRemoveServiceBuilder().setServiceId(service("db").getId());
        run(remove);
        pass(30);
        assertThat(running()).containsExactly("shop_web app:3", "shop_web app:3");
    }

    @Test
    void cancelingRestoresEverything() {
        deploy(request -> request.setKeepFailed(true), db("app:2"));
        pass(2);
        Command.Builder cancel = Command.newBuilder();
        cancel.getChangeStackUpdateBuilder().setStack("shop").getCancelBuilder();
        run(cancel);

        reach(Phase.ROLLED_BACK);
        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1");
    }

    @Test
    void theProgressNamesTheFailedJobAndTheServiceThatWaitsForIt() {
        Instant since = cluster.world.now();
        deploy(job(BROKEN), after(spec("new", "app:2"), "shop_job:service_completed_successfully"));
        reach(Phase.FAILED);

        List<StackProgress.Entry> entries = StackProgress.of(
                cluster.state(), "shop", StackUpdates.services(cluster.state(), "shop"), since, cluster.world.now());

        assertThat(entries)
                .map(entry -> entry.name() + " " + entry.status().replaceFirst(";.*", "")
                        + (entry.problem().isEmpty() ? ", healthy" : "") + (entry.failed() ? ", failed" : "")
                        + (entry.blocked() ? ", blocked" : ""))
                .containsExactly(
                        "shop_db 1/1 running, healthy",
                        "shop_job 0/1 completed, failed",
                        "shop_new 0/1 running: waiting for service shop_job to complete, blocked",
                        "shop_web 1/1 running, healthy");
    }

    @Test
    void itTakesMoreThanAThousandServicesAndFourMebibytes() {
        for (String image : List.of("app:1", "app:2")) {
            deploy(IntStream.range(0, 1100)
                    .mapToObj(i -> {
                        ServiceSpec.Builder spec = spec("s" + i, image);
                        spec.getReplicatedBuilder().setReplicas(0);
                        spec.getTaskBuilder().getContainerBuilder().addEnv("A=" + "a".repeat(5000));
                        return spec;
                    })
                    .toArray(ServiceSpec.Builder[]::new));
            reach(Phase.SUCCEEDED);
            assertThat(image("s1099")).isEqualTo(image);
        }
        assertThat(update().getPreviousCount()).isEqualTo(1102);

        cluster.node("a", node -> node.getDescriptionBuilder().setTaskLimit(TaskLimit.ofHeap(64 << 20)));
        assertThat(cluster.rejection(byOtto("app:2", _ -> {})))
                .endsWith("exceed 4 MiB; raise SKEP_HEAP_MEGABYTES on the managers, or split the stack");
    }

    @Test
    void anOperatorOfOneServiceDeploysItAndUndoesNothingElse() {
        Cluster.Builder restricted = Lookups.requireCluster(cluster.state()).toBuilder();
        restricted
                .getAccessBuilder()
                .setEnabled(true)
                .addRulesBuilder()
                .setSubject("otto")
                .setRole(Role.OPERATOR)
                .addLabels("team=web");
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, restricted.build()));
        deploy(ofTeam(spec("web", "app:1")));
        reach(Phase.SUCCEEDED);
        deploy(request -> request.setKeepFailed(true), db(BROKEN));
        Command.Builder cancel = byOtto("app:2", _ -> {});
        cancel.getChangeStackUpdateBuilder().getCancelBuilder();
        assertThat(cluster.rejection(cancel)).contains("is not an operator of stack shop");
        reach(Phase.FAILED);

        run(byOtto(BROKEN, _ -> {}));
        reach(Phase.ROLLED_BACK);
        assertThat(List.of(image("web"), image("db"))).containsExactly("app:1", BROKEN);
        run(byOtto("app:2", _ -> {}));
        run(cancel);
        reach(Phase.ROLLED_BACK);
        run(byOtto("app:2", _ -> {}));
        reach(Phase.SUCCEEDED);
        assertThat(image("web")).isEqualTo("app:2");

        for (Consumer<StartStackUpdate.Builder> excess : List.<Consumer<StartStackUpdate.Builder>>of(
                request -> request.setPlain(false),
                request -> request.setKey("commit"),
                request -> request.addRemoveServices("shop_db"),
                request -> request.addServices(ofTeam(spec("db", "app:2"))),
                request -> request.addServices(ofTeam(spec("new", "app:2"))))) {
            assertThat(cluster.rejection(byOtto("app:3", excess))).contains("is not an operator of stack shop");
        }
    }

    private static Command.Builder byOtto(String image, Consumer<StartStackUpdate.Builder> options) {
        Command.Builder command =
                Command.newBuilder().setCaller(ApiCaller.newBuilder().setName("otto"));
        options.accept(command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(true)
                .addServices(ofTeam(spec("web", image))));
        return command;
    }

    private static ServiceSpec.Builder ofTeam(ServiceSpec.Builder spec) {
        spec.getAnnotationsBuilder().putLabels("team", "web");
        return spec;
    }

    private void deploy(ServiceSpec.Builder... specs) {
        deploy(_ -> {}, specs);
    }

    private void deploy(Consumer<StartStackUpdate.Builder> options, ServiceSpec.Builder... specs) {
        Command.Builder command = Command.newBuilder();
        StartStackUpdate.Builder request =
                command.getChangeStackUpdateBuilder().setStack("shop").getStartBuilder();
        request.setPlain(true).getObjectsBuilder();
        List.of(specs).forEach(request::addServices);
        options.accept(request);
        run(command);
    }

    private String createSecret(String name) {
        Command.Builder command = Command.newBuilder();
        command.getCreateSecretBuilder()
                .getSpecBuilder()
                .setAnnotations(owned(name))
                .setData(ByteString.copyFromUtf8("one"));
        run(command);
        return Objects.requireNonNull(cluster.state().secrets().byName(name)).getId();
    }

    private String rotate(String id, String content) {
        Command.Builder command = Command.newBuilder();
        command.getRotateDataBuilder().setSecretId(id).setFromStack(true).setData(ByteString.copyFromUtf8(content));
        run(command);
        return Objects.requireNonNull(cluster.state().secrets().byName("shop_key"))
                .getId();
    }

    private String secretOf(String service) {
        return Objects.requireNonNull(cluster.state().services().byName(service))
                .getSpec()
                .getTask()
                .getContainer()
                .getSecrets(0)
                .getSecretId();
    }

    private void reach(Phase phase) {
        for (int second = 0; second < 120 && !update().hasFinishedAt(); second++) {
            cluster.changeLeader();
            pass(1);
        }
        assertThat(update().getPhase()).as(update().getError()).isEqualTo(phase);
    }

    private void pass(int seconds) {
        for (int second = 0; second < seconds; second++) {
            Command.Builder command = Command.newBuilder();
            command.getReportSessionsBuilder().setManagerId("a").addNodeIds("a");
            run(command);
            cluster.advance(Duration.ofSeconds(1));
        }
    }

    /** The node pulls images at once. */
    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
        VolumeOperations.ofNode(cluster.state(), "a").stream()
                .filter(VolumeOperation::hasPull)
                .forEach(pull -> run(Command.newBuilder()
                        .setReportVolume(VolumeReport.newBuilder()
                                .setNodeId("a")
                                .setStack(pull.getStack())
                                .setOperationId(pull.getId())
                                .setState(VolumeReport.State.SUCCEEDED))));
    }

    private StackUpdate update() {
        return StackUpdates.history(cluster.state(), "shop").stream()
                .filter(update -> !StackUpdates.isDirect(update))
                .toList()
                .getLast();
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName("shop_" + name));
    }

    private String image(String name) {
        return service(name).getSpec().getTask().getContainer().getImage();
    }

    private List<Task> tasks(String name) {
        return cluster.tasks(task -> task.getServiceAnnotations().getName().equals("shop_" + name));
    }

    private List<String> running() {
        return cluster.tasks(TaskStates::isServing).stream()
                .map(task -> task.getServiceAnnotations().getName() + " "
                        + task.getSpec().getContainer().getImage())
                .sorted()
                .toList();
    }

    private static ServiceSpec.Builder db(String image) {
        ServiceSpec.Builder spec = spec("db", image);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/srv/db")
                .setTarget("/data");
        return spec;
    }

    private static ServiceSpec.Builder job(String image) {
        return spec("job", image).setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
    }

    private static ServiceSpec.Builder spec(String name, String image) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1).setAnnotations(owned("shop_" + name));
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        return spec;
    }

    private static ServiceSpec.Builder after(ServiceSpec.Builder spec, String dependency) {
        spec.getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), dependency);
        return spec;
    }

    private static ServiceSpec.Builder using(ServiceSpec.Builder spec, String secretId) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addSecretsBuilder()
                .setSecretId(secretId)
                .setSecretName("shop_key")
                .setFile(FileTarget.newBuilder().setName("key").setUid("0").setGid("0"));
        return spec;
    }

    private static Annotations.Builder owned(String name) {
        return Annotations.newBuilder().setName(name).putLabels(StackLabels.NAMESPACE, "shop");
    }
}
