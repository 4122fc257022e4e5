package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.CallerHints;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.Explainer;
import io.skep.control.status.explain.FindingCauses;
import io.skep.control.status.explain.RecentDeployments;
import io.skep.control.status.explain.StackUpdateFindings;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.FileTarget;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReplicatedService;
import io.skep.wire.ReportSessions;
import io.skep.wire.RotateData;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateBackups;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The stack shop has the services db, with a volume on node a, and web. The leader changes in every phase. */
final class StackUpdateTest {
    private static final String BROKEN = "app:broken";

    private final TestCluster cluster = new TestCluster(
            1, skep("a").build(), skep("b").setRole(NodeRole.MANAGER).build());
    private final List<VolumeOperation> performed = new ArrayList<>();
    private Predicate<VolumeOperation> fails = _ -> false;
    private boolean hangs;

    @BeforeEach
    void deploy() {
        cluster.failingImages.add(BROKEN);
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        cluster.setAvailability("b", NodeSpec.Availability.PAUSE);
        run(start(db("app:1"), web("app:1")));
        reach(Phase.SUCCEEDED);
        cluster.setAvailability("b", NodeSpec.Availability.ACTIVE);
        cluster.invariant = state -> {
            if (update().getPhase() == Phase.COPYING || update().getPhase() == Phase.RESTORING) {
                assertThat(state.tasks().values())
                        .allMatch(task -> TaskStates.isStopped(state, task)
                                || StackUpdates.stackOf(task.getServiceAnnotations())
                                        .equals("pg"));
            }
        };
    }

    @Test
    void aFailureRestoresChangedPrunedAndAddedServices() {
        Command.Builder command = start(db(BROKEN), spec("extra", "app:2"));
        command.getChangeStackUpdateBuilder().getStartBuilder().addRemoveServices("shop_web");
        run(command);
        reach(Phase.ROLLED_BACK);

        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1", "shop_web app:1");
        assertThat(update().getError()).startsWith("service shop_db failed").doesNotContain("timed out");
        assertThat(performed.getLast().getRestoreCheckpoint().getId()).isEqualTo(update().getId());
        assertThat(StackUpdates.specs(update())).isEmpty();
        assertThat(StackUpdateFindings.of(cluster.state(), cluster.world.now()))
                .singleElement()
                .matches(Finding::isSilent);
    }

    @Test
    void aServiceStopsAfterItsDependentsAndTheOldVersionNeverRestarts() {
        run(start(web("app:2")));
        performOperations();
        performOperations();
        assertThat(update().getPhase()).isEqualTo(Phase.STOPPING);
        assertThat(running()).containsExactly("shop_db app:1");

        cluster.invariant = _ -> assertThat(running()).doesNotContain("shop_web app:1");
        reach(Phase.SUCCEEDED);
        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:2", "shop_web app:2");
    }

    @Test
    void onlyAnOperatorRestoresAVersionThatWasHealthyAndOnlyOnce() {
        run(start(db("app:2")));
        reach(Phase.SUCCEEDED);
        String id = update().getId();
        cluster.failingImages.add("app:2");
        cluster.report(cluster.running(service("db").getId()).getFirst().getId(), TaskState.FAILED);
        pass(30);
        assertThat(performed).noneMatch(VolumeOperation::hasRestoreCheckpoint);

        run(rollBack());
        reach(Phase.SUCCEEDED);
        assertThat(performed.getLast().getRestoreCheckpoint().getId()).isEqualTo(id);
        assertThat(running()).contains("shop_db app:1");
        assertThat(cluster.rejection(rollBack())).contains("has no copy");
    }

    @Test
    void aFailedPullOrCopyStopsNothing() {
        List<Task> before = cluster.tasks(TaskStates::isServing);
        for (Predicate<VolumeOperation> kind :
                List.<Predicate<VolumeOperation>>of(VolumeOperation::hasPull, VolumeOperation::hasCheckpoint)) {
            fails = kind;
            run(start(db("app:2")));
            reach(Phase.ABORTED);
            assertThat(update().getError()).isEqualTo("node host-a: disk full");
            assertThat(cluster.tasks(TaskStates::isServing)).isEqualTo(before);
        }
    }

    @Test
    void dataThatCannotBeCopiedMustBeDisposable() {
        ServiceSpec.Builder web = web("app:2");
        web.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/srv")
                .setTarget("/uploads");
        web.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("cache")
                .setTarget("/cache");
        assertThat(cluster.rejection(start(web)))
                .contains("/uploads of service shop_web cannot be copied", "volume cache is not pinned");

        assertThat(cluster.rejection(start(labelled(web.clone(), SkepLabel.BACKUP_ELSEWHERE.key(), "/uploads,/cache"))))
                .contains("/uploads of service shop_web cannot be copied", "volume cache is not pinned");
        assertThat(cluster.rejection(start(labelled(web.clone(), SkepLabel.BACKUP_ELSEWHERE.key(), "uploads"))))
                .contains("invalid value \"uploads\" for label io.skep.backup.elsewhere");

        run(start(labelled(web, SkepLabel.BACKUP_DISPOSABLE.key(), "/uploads/, /cache")));
        assertThat(update().getVolumesList()).containsExactly("shop_data");
    }

    @Test
    void anotherStackNeverUsesTheVolumeMeanwhile() {
        run(start(db("app:2")));
        reach(Phase.STARTING);
        run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder()
                        .setSpec(db("other:1").setAnnotations(ControlFixtures.name("other")))));
        pass(2);
        assertThat(running()).doesNotContain("other other:1");

        reach(Phase.SUCCEEDED);
        pass(2);
        assertThat(running()).contains("other other:1");
        assertThat(cluster.rejection(start(db("app:3")))).contains("also used outside the stack");
    }

    @Test
    void anAutomaticUpdateWaitsWhileAUserHasStoppedAContainer() {
        reportStoppedByUser(true);
        Command.Builder automatic = start(web("app:2"));
        automatic.getChangeStackUpdateBuilder().getStartBuilder().setAutomatic(true);
        run(automatic);
        pass(60);
        assertThat(update().getPhase()).isEqualTo(Phase.WAITING);
        assertThat(update().getAwaited()).contains("stopped container of service shop_db");

        reportStoppedByUser(false);
        reach(Phase.SUCCEEDED);
        assertThat(running()).contains("shop_db app:1", "shop_web app:2");
    }

    private void reportStoppedByUser(boolean stopped) {
        Task task = cluster.tasksOf(service("db").getId()).getFirst();
        Command.Builder report = Command.newBuilder();
        report.getReportTaskStatusBuilder()
                .addNodesBuilder()
                .setNodeId(task.getNodeId())
                .addUpdatesBuilder()
                .setTaskId(task.getId())
                .setStatus(task.getStatus())
                .getStatusBuilder()
                .getContainerBuilder()
                .setStoppedByUser(stopped);
        run(report);
    }

    @Test
    void aRollingUpdateKeepsServingAndRunsItsMigrationFirst() {
        cluster.invariant = _ -> assertThat(running()).contains("shop_db app:1", "shop_web app:1");
        List<Task> before = cluster.tasks(TaskStates::isServing);
        run(start(
                labelled(job(BROKEN), SkepLabel.SAFE_UPDATE.key(), "Rolling"),
                labelled(web("app:2"), SkepLabel.DEPENDS_ON.key(), "shop_job:service_completed_successfully")));
        reach(Phase.ROLLED_BACK);
        assertThat(cluster.tasks(TaskStates::isServing)).isEqualTo(before);

        cluster.rejectedImages.add(BROKEN);
        run(start(web(BROKEN), labelled(db("app:1"), SkepLabel.SAFE_UPDATE.key(), "rolling")));
        reach(Phase.ROLLED_BACK);
        assertThat(running()).containsExactly("shop_db app:1", "shop_web app:1", "shop_web app:1");

        run(start(web("app:1").setReplicated(ReplicatedService.newBuilder().setReplicas(3))));
        reach(Phase.SUCCEEDED);
        assertThat(performed).allMatch(VolumeOperation::hasPull);
    }

    @Test
    void aFailingRestoreKeepsTheStackStoppedAndItsJobsWaiting() {
        run(start(labelled(job("app:1"), "io.skep.schedule", "* * * * *")));
        reach(Phase.SUCCEEDED);
        fails = VolumeOperation::hasRestoreCheckpoint;
        run(start(db(BROKEN)));
        reach(Phase.RESTORING);
        pass(130);
        assertThat(service("job").getSchedule().getRunsList()).isEmpty();
        assertThat(StackUpdateFindings.of(cluster.state(), cluster.world.now())
                        .getFirst()
                        .severity())
                .isEqualTo(Finding.Severity.CRITICAL);

        fails = _ -> false;
        reach(Phase.ROLLED_BACK);
        assertThat(service("job").getSchedule().getRunsList()).hasSize(1);
    }

    @Test
    void onlyAbandoningEndsARestoreAndItKeepsTheCopy() {
        fails = VolumeOperation::hasRestoreCheckpoint;
        run(start(db("app:2")));
        reach(Phase.STARTING);
        run(cancel(false));
        reach(Phase.RESTORING);
        run(cancel(false));
        pass(5);
        assertThat(running()).isEmpty();

        run(cancel(true));
        performed.clear();
        pass(10);
        assertThat(update().getPhase()).isEqualTo(Phase.ABANDONED);
        assertThat(running()).containsExactly("shop_db app:2", "shop_web app:1", "shop_web app:1");
        assertThat(performed).isEmpty();
        assertThat(cluster.rejection(cancel(true))).contains("no safe update in progress");

        fails = _ -> false;
        run(rollBack());
        reach(Phase.SUCCEEDED);
        assertThat(running()).contains("shop_db app:1");
    }

    @Test
    void itWaitsForABackup() {
        run(Command.newBuilder()
                .setUpdateBackups(UpdateBackups.newBuilder()
                        .setSettings(BackupSettings.newBuilder()
                                .setPassword("administrator")
                                .setRepository(BackupRepository.newBuilder().setPassword("nodes"))
                                .setDowntimeLimitSeconds(600))));
        run(Command.newBuilder().setUpdateBackups(UpdateBackups.newBuilder().setBackUpVolume("shop_data")));
        run(start(db("app:2")));
        cluster.advance(Duration.ofSeconds(2));
        assertThat(UpdateText.status(update())).isEqualTo("waiting for the backup of volume shop_data");

        reach(Phase.SUCCEEDED);
    }

    @Test
    void itWaitsForARotationAndARestoreKeepsTheNewSecret() {
        run(Command.newBuilder()
                .setCreateSecret(CreateSecretRequest.newBuilder()
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(ControlFixtures.name("key"))
                                .setData(ByteString.copyFromUtf8("one")))));
        String first = secretId();
        ServiceSpec.Builder web = web("app:1");
        web.getTaskBuilder()
                .getContainerBuilder()
                .addSecretsBuilder()
                .setSecretId(first)
                .setSecretName("key")
                .setFile(FileTarget.newBuilder().setName("key").setUid("0").setGid("0"));
        run(start(web));
        reach(Phase.SUCCEEDED);

        run(Command.newBuilder()
                .setRotateData(RotateData.newBuilder()
                        .setSecretId(first)
                        .setData(ByteString.copyFromUtf8("two"))
                        .setUpdateServices(true)));
        run(start(db(BROKEN)));
        pass(1);
        assertThat(UpdateText.status(update()))
                .isEqualTo("waiting for the rotation of a secret or config of service shop_web");

        pass(30);
        reach(Phase.ROLLED_BACK);
        assertThat(service("web")
                        .getSpec()
                        .getTask()
                        .getContainer()
                        .getSecrets(0)
                        .getSecretId())
                .isEqualTo(secretId())
                .isNotEqualTo(first);
    }

    @Test
    void aVolumeOnADockerEngineIsRefused() {
        cluster.node(
                "a", node -> node.getDescriptionBuilder().clearFeatureLevel().clearEngine());
        assertThat(cluster.rejection(start(web("app:2"))))
                .contains("volume shop_data is on node host-a, which runs Docker Engine;");
    }

    @Test
    void theVolumeOfAnImageIsKeptAndCopiedBeforeItsTaskStops() {
        String volume = "shop_db.1.anonymous-cache";
        String task = reportImageVolume("db", "/cache");
        run(start(web(BROKEN)));
        pass(2);
        assertThat(UpdateText.status(update())).contains("waiting for a node to keep the volume at /cache");
        assertThat(cluster.task(task)).matches(TaskStates::isServing);

        reach(Phase.ROLLED_BACK);
        assertThat(update().getVolumesList()).containsExactly("shop_data", volume);
        assertThat(VolumeRecords.claim(cluster.running(service("db").getId()).getFirst(), volume))
                .isNotNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"io.skep.backup.mounts", "io.skep.backup.elsewhere", "io.skep.backup.disposable"})
    void theVersionThatLabelsTheVolumeOfItsImageIsDeployed(String label) {
        reportImageVolume("db", "/cache");
        run(start(labelled(db("app:2"), label, "/cache")));
        reach(Phase.SUCCEEDED);

        boolean kept = !label.endsWith("disposable");
        assertThat(update().getVolumesList()).hasSize(kept ? 2 : 1);
        assertThat(cluster.running(service("db").getId()).getFirst().getVolumeClaimsList())
                .hasSize(kept ? 2 : 1);
    }

    @Test
    void aGlobalServiceKeepsTheVolumeOfItsImageOnlyIfItsSpecMountsIt() {
        ServiceSpec.Builder agent = spec("agent", "app:1").setGlobal(GlobalService.getDefaultInstance());
        run(start(agent));
        reach(Phase.SUCCEEDED);
        reportImageVolume("agent", "/cache");
        assertThat(cluster.rejection(start(db("app:2"))))
                .contains("/cache of service shop_agent cannot be copied: it is an anonymous volume");
        run(Command.newBuilder()
                .setRemoveService(RemoveServiceRequest.newBuilder()
                        .setServiceId(service("agent").getId())));

        Mount.Builder mount = agent.getTaskBuilder().getContainerBuilder().addMountsBuilder();
        mount.setType(Mount.Type.VOLUME).setTarget("/cache");
        mount.getVolumeOptionsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        run(start(labelled(agent, SkepLabel.VOLUMES.key(), "keep"), db(BROKEN)));
        reach(Phase.ROLLED_BACK);
        assertThat(UpdateText.details(cluster.state(), update()))
                .contains("not restored: /cache of service shop_agent, and any data outside the stack");
    }

    @Test
    void aFailureNamesTheDatabaseInAnotherStackAsNotRestored() {
        Command.Builder network = Command.newBuilder();
        network.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(ControlFixtures.name("backend"));
        run(network);
        ServiceSpec.Builder postgres = labelled(db("postgres:1"), StackLabels.NAMESPACE, "pg");
        postgres.getAnnotationsBuilder().setName("pg_db");
        postgres.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setSource("pg_data");
        postgres.getTaskBuilder().addNetworksBuilder().setTarget("backend");
        run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(postgres)));
        ServiceSpec.Builder web = web(BROKEN);
        web.getTaskBuilder().addNetworksBuilder().setTarget("backend");

        run(start(web));
        reach(Phase.ROLLED_BACK);
        assertThat(UpdateText.status(update())).endsWith("volumes were restored, but not the data of other stacks");
        assertThat(UpdateText.details(cluster.state(), update()))
                .contains(
                        "restored: the services, and the volume shop_data",
                        "not restored: the data of service pg_db, and any other data outside the stack");
        grant("shop");
        ClusterState visible = AuthorizedView.of(
                cluster.state(),
                CallerPermissions.of(
                        CallerPermissions.access(cluster.state()),
                        ApiCaller.newBuilder().setName("anna").build()));
        assertThat(UpdateText.details(visible, update())).noneMatch(line -> line.contains("pg_db"));
    }

    @Test
    void findingsNameADeploymentAndHowToUndoItForADay() {
        Command.Builder commit = start(db("app:2"));
        commit.getChangeStackUpdateBuilder().getStartBuilder().setOrigin("commit 1a2b3c4");
        run(commit);
        reach(Phase.SUCCEEDED);
        assertThat(why(cluster.world.now())).isEmpty();
        cluster.failingImages.add("app:2");
        cluster.report(cluster.running(service("db").getId()).getFirst().getId(), TaskState.FAILED);
        Instant later = cluster.world.now().plus(Duration.ofHours(23));

        Finding finding = onlyFinding(later);
        assertThat(finding.details().getFirst())
                .isEqualTo("deployment 2 (commit 1a2b3c4) changed stack shop 23 hours ago");
        assertThat(finding.hints())
                .map(Hint::command)
                .endsWith("skep stack rollback shop --to 1", "skep stack rollback shop --to 1 --data")
                .doesNotHaveDuplicates();
        assertThat(why(later)).last().isEqualTo(finding.details().getFirst());
        assertThat(FindingCauses.problems(cluster.state(), List.of(finding), later)
                        .getFirst()
                        .text())
                .contains("deployment 2", "shop.before-2", "--to 1 --data");

        grant("shop");
        Hint undo = finding.hints().getLast();
        Access access = CallerPermissions.access(cluster.state());
        for (String name : List.of("anna", "ben")) {
            CallerPermissions rights = CallerPermissions.of(
                    access, ApiCaller.newBuilder().setName(name).build());
            assertThat(CallerHints.adapt(cluster.state(), rights, undo).command())
                    .isEqualTo(name.equals("anna") ? undo.command() : "");
        }
        assertThat(onlyFinding(later.plus(Duration.ofHours(1))).toString()).doesNotContain("deployment");
    }

    private Finding onlyFinding(Instant now) {
        List<Member> members = List.of(new Member("b", "b:2377", true, true, true));
        List<Finding> findings = new ClusterStatus(cluster.state(), cluster.state(), members, now).findings();
        assertThat(findings).hasSize(1);
        return new RecentDeployments(cluster.state(), cluster.state(), now).addTo(findings.getFirst());
    }

    private List<String> why(Instant now) {
        return new Explainer(cluster.state(), cluster.state(), now)
                .explain(service("db")).findings().stream()
                        .map(Explanation.Entry::text)
                        .toList();
    }

    /** Returns the ID of the task that has it. */
    private String reportImageVolume(String service, String target) {
        Task.Builder task = cluster.running(service(service).getId()).getFirst().toBuilder();
        task.getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumesBuilder()
                .setTarget(target)
                .setName("0a1b");
        cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
        return task.getId();
    }

    @Test
    void otherChangesAreRejectedAndADrainWaits() {
        run(start(db("app:2")));
        assertThat(cluster.rejection(start(db("app:3")))).contains("is in progress");
        assertThat(cluster.rejection(Command.newBuilder()
                        .setRemoveService(RemoveServiceRequest.newBuilder()
                                .setServiceId(service("web").getId()))))
                .contains("is in progress");
        assertThat(cluster.rejection(Command.newBuilder()
                        .setUpdateVolume(UpdateVolume.newBuilder()
                                .setName("shop_data")
                                .setRelease(UpdateVolume.Release.getDefaultInstance()))))
                .contains("safe update");

        cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        reach(Phase.STARTING);
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).noneMatch(VolumeOperation::hasSend);
        reach(Phase.SUCCEEDED);
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).anyMatch(VolumeOperation::hasSend);
    }

    @Test
    void itActsWithTheCallersCurrentPermissions() {
        ApiCaller anna = ApiCaller.newBuilder().setName("anna").build();
        grant("blog");
        assertThat(cluster.rejection(start(web("app:2")).setCaller(anna))).contains("not an operator of stack shop");
        assertThat(cluster.rejection(rollBack().setCaller(anna))).contains("not an operator");
        assertThat(visibleTo(anna)).isEmpty();

        grant("shop");
        ServiceSpec.Builder web = web("app:2");
        web.getTaskBuilder().getContainerBuilder().addEnv("PASSWORD=hidden");
        run(start(web).setCaller(anna));
        assertThat(visibleTo(anna))
                .hasSize(2)
                .noneMatch(update -> update.toString().matches("(?s).*(hidden|spec \\{|services \\{).*"));
        grant("blog");
        reach(Phase.ABORTED);
    }

    @Test
    void anOperatorsFilesStayAnOperatorsInAnAdministratorsEditor() {
        grant("shop");
        assertThat(storesAsAdministrator(start(web("app:2")), true)).isTrue();
        assertThat(storesAsAdministrator(start(web("app:3")), false)).isTrue();
        assertThat(storesAsAdministrator(
                        start(web("app:4")).setCaller(ApiCaller.newBuilder().setName("anna")), true))
                .isFalse();
        assertThat(storesAsAdministrator(start(web("app:5")), false)).isFalse();
        assertThat(storesAsAdministrator(start(web("app:6")), true)).isTrue();
    }

    private boolean storesAsAdministrator(Command.Builder command, boolean fromOrigin) {
        command.getChangeStackUpdateBuilder()
                .getStartBuilder()
                .getSourceBuilder()
                .setFromOrigin(fromOrigin);
        run(command);
        reach(Phase.SUCCEEDED);
        return Objects.requireNonNull(
                        StackSources.latest(cluster.state(), "shop", new StackHistory(cluster.state(), "shop")))
                .getByAdministrator();
    }

    @Test
    void anOperatorRestoresNoDataOfAPrivilegedService() {
        ServiceSpec.Builder db = db("app:2");
        db.getTaskBuilder().getContainerBuilder().addCapabilityAdd("NET_ADMIN");
        run(start(db));
        reach(Phase.SUCCEEDED);
        ApiCaller anna = ApiCaller.newBuilder().setName("anna").build();
        grant("shop");
        run(start(web("app:2")).setCaller(anna));
        reach(Phase.SUCCEEDED);

        assertThat(cluster.rejection(rollBack().setCaller(anna))).contains("access denied", "service shop_db");
        run(rollBack());
        reach(Phase.SUCCEEDED);
    }

    @Test
    void aStateFromABackupRestoresNoData() {
        run(start(db(BROKEN)));
        reach(Phase.STARTING);
        cluster.change(transaction -> UpdateRecords.abandonAll(transaction, cluster.world.now()));
        pass(30);
        assertThat(update().getPhase()).isEqualTo(Phase.ABANDONED);
        assertThat(performed).noneMatch(VolumeOperation::hasRestoreCheckpoint);
        assertThat(cluster.state().volumes().values()).noneMatch(VolumeRecords::isReserved);
    }

    @Test
    void aKeyRunsOnceAndHistoryAndCopiesAreBounded() {
        for (int version = 2; version < 14; version++) {
            Command.Builder command = start(db("app:" + version));
            command.getChangeStackUpdateBuilder().getStartBuilder().setKey("key" + version);
            run(command);
            reach(Phase.SUCCEEDED);
            run(command);
            assertThat(update().getNumber()).isEqualTo(version);
        }
        assertThat(cluster.state().stackUpdates().values())
                .filteredOn(KeptCopies::exists)
                .hasSize(12);
        pass(1);
        cluster.advance(Duration.ofDays(7));
        pass(1);
        assertThat(performed).filteredOn(VolumeOperation::hasDiscardCheckpoint).hasSize(12);
        assertThat(cluster.state().stackUpdates().values()).hasSize(10).noneMatch(KeptCopies::exists);
    }

    @Test
    void aWaitingUpdateLocksNothing() {
        run(start(labelled(job("app:1"), "io.skep.schedule", "* * * * *")));
        reach(Phase.SUCCEEDED);
        run(changeState(ChangeServiceState.Action.STOP));
        cluster.setAvailability("a", NodeSpec.Availability.PAUSE);
        run(start(db("app:2")));
        pass(70);

        assertThat(service("job").getSchedule().getRunsList()).isNotEmpty();
        run(changeState(ChangeServiceState.Action.START));
        assertThat(update().getPhase()).isEqualTo(Phase.WAITING);

        run(start(db("app:3")));
        run(Command.newBuilder()
                .setRemoveService(RemoveServiceRequest.newBuilder()
                        .setServiceId(service("web").getId())));
        assertThat(StackUpdates.history(cluster.state(), "shop"))
                .map(StackUpdate::getPhase)
                .containsSequence(Phase.SUPERSEDED, Phase.ABORTED);
    }

    @Test
    void updatesWaitForACommandWithoutVolumes() {
        Command.Builder oneOff = Command.newBuilder();
        oneOff.getChangeOneOffTaskBuilder()
                .setServiceId(service("web").getId())
                .getCreateBuilder()
                .addCommand("migrate");
        run(oneOff);
        pass(1);
        String task = cluster.tasks(Task::hasOneOff).getFirst().getId();
        for (boolean plain : List.of(true, false)) {
            Command.Builder automatic = start(db("app:2"));
            automatic
                    .getChangeStackUpdateBuilder()
                    .getStartBuilder()
                    .setAutomatic(true)
                    .setPlain(plain);
            assertThat(cluster.rejection(automatic)).contains("has to wait for");
        }

        run(start(db("app:2")));
        pass(10);
        assertThat(update().getPhase()).isEqualTo(Phase.WAITING);
        assertThat(cluster.task(task)).matches(TaskStates::isDesired);

        oneOff.getChangeOneOffTaskBuilder().setRemove(task);
        run(oneOff);
        reach(Phase.SUCCEEDED);
    }

    @Test
    void aHoldDoesNotCountAgainstAPlainDeployment() {
        Command.Builder lease = Command.newBuilder();
        lease.getChangeActivityBuilder()
                .setBegin(ActivityLeases.request(Activity.of(ActivityKind.IMPORT, "shop_data")));
        run(lease);
        String id = cluster.state().activityLeases().values().iterator().next().getId();
        lease.getChangeActivityBuilder().setHold(id);
        run(lease);
        Command.Builder plain = start(db("app:2"));
        plain.getChangeStackUpdateBuilder()
                .getStartBuilder()
                .setPlain(true)
                .getTimeoutBuilder()
                .setSeconds(30);
        run(plain);

        lease.getChangeActivityBuilder().setRenew(id);
        for (int i = 0; i < 10; i++) {
            pass(10);
            run(lease);
        }
        pass(60);

        assertThat(update().getPhase()).isEqualTo(Phase.SUCCEEDED);
    }

    @Test
    void aCopyThatHangsRestartsTheStack() {
        run(start(db("app:2")));
        reach(Phase.COPYING);
        hangs = true;
        pass(15 * 60 + 5);

        reach(Phase.ABORTED);
        assertThat(update().getError()).contains("took more than 15 minutes");
        assertThat(running()).contains("shop_db app:1");
    }

    @Test
    void aRollbackBeginsAGenerationThatOlderCopiesAndAWaitingMoveFollow() {
        for (String image : List.of("app:2", "app:3")) {
            run(start(db(image)));
            reach(Phase.SUCCEEDED);
        }
        run(rollBack());
        run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("shop_data").setTargetId("b")));
        reach(Phase.SUCCEEDED);

        VolumeRecord volume = Objects.requireNonNull(cluster.state().volumes().get("shop_data"));
        assertThat(volume.getGeneration()).isEqualTo(2);
        assertThat(volume).matches(VolumeRecords::isMoving);
        assertThat(StackUpdates.history(cluster.state(), "shop").get(1))
                .matches(older -> KeptCopies.isRestorable(cluster.state(), older));
        assertThat(StackUpdateFindings.of(cluster.state(), cluster.world.now()))
                .singleElement()
                .asString()
                .contains("do not move to node host-b");
    }

    @ParameterizedTest
    @ValueSource(strings = {"stack", "data", "service", "failure", "later"})
    void aRollbackFollowsAChainOfRenames(String kind) {
        run(start(db("app:2")));
        reach(Phase.SUCCEEDED);
        rename("shop_data", "shop_between");
        rename("shop_between", "shop_orders");

        Command.Builder back = rollBack();
        switch (kind) {
            case "stack" ->
                back.getChangeStackUpdateBuilder().getRollBackBuilder().setSpecsOnly(true);
            case "service" ->
                back.getUpdateServiceBuilder()
                        .setServiceId(service("db").getId())
                        .setServiceVersion(service("db").getMeta().getVersion())
                        .setRollback(UpdateServiceRequest.Rollback.PREVIOUS);
            case "failure" -> back = start(renamedDb(BROKEN));
            case "later" -> {
                for (String image : List.of("app:3", "app:4")) {
                    run(start(renamedDb(image)));
                    reach(Phase.SUCCEEDED);
                }
                assertThat(cluster.state().volumes().values()).hasSize(1);
                back.getChangeStackUpdateBuilder().getRollBackBuilder().setTo(1);
            }
            default -> {}
        }
        run(back);
        pass(90);

        assertThat(running()).contains(kind.equals("failure") ? "shop_db app:2" : "shop_db app:1");
        assertThat(cluster.running(service("db").getId())
                        .getFirst()
                        .getVolumeClaims(0)
                        .getName())
                .isEqualTo("shop_orders");
    }

    @Test
    void aRollbackDoesNotFollowAVolumeToAnotherStack() {
        run(start(db("app:2")));
        reach(Phase.SUCCEEDED);
        rename("shop_data", "blog_data");

        assertThat(cluster.rejection(rollBack())).contains("skep volume rename blog_data shop_data");
    }

    private void rename(String from, String to) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateVolumeBuilder()
                .setName(from)
                .getRenameBuilder()
                .setFrom(from)
                .setTo(to)
                .setNodeId("a");
        run(command);
        pass(5);
    }

    private static ServiceSpec.Builder renamedDb(String image) {
        ServiceSpec.Builder spec = db(image);
        spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setSource("shop_orders");
        return spec;
    }

    private Command.Builder changeState(ChangeServiceState.Action action) {
        return Command.newBuilder()
                .setChangeServiceState(ChangeServiceState.newBuilder()
                        .setServiceId(service("db").getId())
                        .setAction(action));
    }

    private String secretId() {
        return Objects.requireNonNull(cluster.state().secrets().byName("key")).getId();
    }

    private void grant(String stack) {
        cluster.change(transaction -> transaction.put(
                Kind.CLUSTER,
                Lookups.requireCluster(transaction.state()).toBuilder()
                        .setAccess(Access.newBuilder()
                                .setEnabled(true)
                                .addRules(AccessRule.newBuilder()
                                        .setSubject("anna")
                                        .setRole(Role.OPERATOR)
                                        .addStacks(stack)))
                        .build()));
    }

    private Collection<StackUpdate> visibleTo(ApiCaller caller) {
        return AuthorizedView.of(
                        cluster.state(), CallerPermissions.of(CallerPermissions.access(cluster.state()), caller))
                .stackUpdates()
                .values();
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
                    .setReportSessions(ReportSessions.newBuilder()
                            .setManagerId("b")
                            .addNodeIds("a")
                            .addNodeIds("b")));
            if (!hangs) {
                performOperations();
            }
            cluster.advance(Duration.ofSeconds(1));
        }
    }

    private void performOperations() {
        for (String node : List.of("a", "b")) {
            for (VolumeOperation operation : VolumeOperations.ofNode(cluster.state(), node)) {
                performed.add(operation);
                VolumeReport.Builder report = VolumeReport.newBuilder()
                        .setNodeId(node)
                        .setStack(operation.getStack())
                        .setVolume(
                                operation.hasJob() || operation.hasRename()
                                        ? operation.getVolumes(0).getName()
                                        : "")
                        .setOperationId(operation.getId())
                        .setState(
                                operation.hasCheckpoint()
                                                && !operation.getCheckpoint().getLast()
                                        ? VolumeReport.State.READY
                                        : VolumeReport.State.SUCCEEDED);
                run(Command.newBuilder()
                        .setReportVolume(
                                fails.test(operation)
                                        ? report.setState(VolumeReport.State.FAILED)
                                                .setError("disk full")
                                        : report));
            }
        }
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private StackUpdate update() {
        return StackUpdates.history(cluster.state(), "shop").getLast();
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName("shop_" + name));
    }

    private List<String> running() {
        return cluster.tasks(TaskStates::isServing).stream()
                .map(task -> task.getServiceAnnotations().getName() + " "
                        + task.getSpec().getContainer().getImage())
                .sorted()
                .toList();
    }

    private static Command.Builder start(ServiceSpec.Builder... specs) {
        Command.Builder command = Command.newBuilder();
        List.of(specs)
                .forEach(command.getChangeStackUpdateBuilder().setStack("shop").getStartBuilder()::addServices);
        return command;
    }

    private static Command.Builder cancel(boolean abandon) {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getCancelBuilder()
                .setForce(abandon);
        return command;
    }

    private static Command.Builder rollBack() {
        return Command.newBuilder()
                .setChangeStackUpdate(ChangeStackUpdate.newBuilder()
                        .setStack("shop")
                        .setRollBack(ChangeStackUpdate.RollBack.getDefaultInstance()));
    }

    private static ServiceSpec.Builder db(String image) {
        ServiceSpec.Builder spec = spec("db", image);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("shop_data")
                .setTarget("/data");
        return spec;
    }

    private static ServiceSpec.Builder web(String image) {
        return labelled(spec("web", image), SkepLabel.DEPENDS_ON.key(), "shop_db")
                .setReplicated(ReplicatedService.newBuilder().setReplicas(2));
    }

    private static ServiceSpec.Builder job(String image) {
        return spec("job", image).setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
    }

    private static ServiceSpec.Builder spec(String name, String image) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1);
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        return labelled(spec, StackLabels.NAMESPACE, "shop");
    }

    private static ServiceSpec.Builder labelled(ServiceSpec.Builder spec, String key, String value) {
        spec.getAnnotationsBuilder().putLabels(key, value);
        return spec;
    }

    private static Node.Builder skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    @Test
    void aWindowsServiceIsRefusedWithAdviceThatWorksThere() {
        Node.Builder windows = ControlFixtures.node("win");
        windows.getDescriptionBuilder()
                .clearFeatureLevel()
                .clearEngine()
                .getPlatformBuilder()
                .setOs("windows");
        cluster.change(transaction -> transaction.put(Kind.NODE, windows.build()));
        ServiceSpec.Builder web = web("app:2");
        web.getTaskBuilder().getPlacementBuilder().clearConstraints().addConstraints("node.platform.os==windows");
        assertThat(cluster.rejection(start(web))).contains("needs a Windows node", "a stack without safe updates");

        cluster.node("a", node -> node.setDescription(windows.getDescription()));
        assertThat(cluster.rejection(start(web)))
                .contains("is on a Windows node")
                .doesNotContain("upgrade");
    }
}
