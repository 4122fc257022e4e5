package io.skep.control.deployment.update;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.NodeCondition;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.deployment.follow.StackDrift;
import io.skep.control.model.SpecFingerprints;
import io.skep.control.model.StackUpdates;
import io.skep.control.status.explain.RecentDeployments;
import io.skep.store.Kind;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.DeploymentPolicy;
import io.skep.wire.FileTarget;
import io.skep.wire.FollowedStack;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.ReportSessions;
import io.skep.wire.RotateData;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeSettings;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The stack shop has the services a and b, each with a volume on the node of its name. The leader keeps changing. */
final class StackHistoryTest {
    private static final String BROKEN = "app:broken";
    private static final String REJECTED = "app:rejected";
    private static final long MIB = 1 << 20;

    private final TestCluster cluster = new TestCluster(
            1, skep("a").build(), skep("b").setRole(NodeRole.MANAGER).build());
    private final Disk a = new Disk("a");
    private final Disk b = new Disk("b");

    /** A node's disk, whose volume and copies all have one size. */
    private static final class Disk {
        final String node;
        final Map<String, Integer> checkpoints = new TreeMap<>();
        final Map<String, Integer> setAside = new TreeMap<>();
        int rows = 86;
        long percent = 1;
        boolean blocksRestores;

        Disk(String node) {
            this.node = node;
        }

        VolumeReport.Builder perform(VolumeOperation operation) {
            VolumeReport.Builder report = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
            if (operation.hasCheckpoint()) {
                VolumeOperation.Checkpoint wanted = operation.getCheckpoint();
                checkpoints.keySet().retainAll(wanted.getKeepIdsList());
                long free = 100 - percent * (1 + checkpoints.size() + setAside.size());
                if (percent > free - 5) {
                    report.setState(VolumeReport.State.FAILED)
                            .setError("not enough free space")
                            .setMissingBytes((percent + 5 - free) * MIB);
                } else if (wanted.getLast()) {
                    checkpoints.put(wanted.getId(), rows);
                } else {
                    report.setState(VolumeReport.State.READY)
                            .getProgressBuilder()
                            .setTotalBytes(percent * MIB);
                }
            } else if (operation.hasRestoreCheckpoint()) {
                Integer copy = blocksRestores
                        ? null
                        : checkpoints.remove(operation.getRestoreCheckpoint().getId());
                if (blocksRestores) {
                    report.setState(VolumeReport.State.FAILED).setError("container debug uses the volume");
                } else if (copy == null) {
                    report.addUnrestoredVolumes("shop_" + node);
                } else {
                    setAside.put(operation.getRestoreCheckpoint().getKeptSuffix(), rows);
                    rows = copy;
                }
            } else if (operation.hasDiscardCheckpoint()) {
                checkpoints.remove(operation.getDiscardCheckpoint());
                setAside.remove(operation.getDiscardKeptSuffix());
            }
            return report;
        }
    }

    @BeforeEach
    void deploy() {
        cluster.failingImages.add(BROKEN);
        cluster.rejectedImages.add(REJECTED);
        run(Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(VolumeSettings.Policy.PINNED)));
        finish(safe(db("a", "app:1"), db("b", "app:1")), Phase.SUCCEEDED);
        // With this policy, only the safe updates take a copy.
        StackUpdate first = last().toBuilder()
                .setStackPolicy(DeploymentPolicy.getDefaultInstance())
                .build();
        cluster.change(transaction -> transaction.put(Kind.STACK_UPDATE, first));
    }

    @Test
    void theRowsFromBeforeABadMigrationSurviveItsRevert() {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        a.rows = 3;
        finish(safe(db("a", "app:1")), Phase.SUCCEEDED);
        assertThat(entry(2).getChangesList()).containsExactly("a: image app:1 -> app:2");
        assertThat(KeptCopies.bytes(entry(2))).isEqualTo(2 * MIB);
        assertThat(cluster.rejection(rollBack(3, true)))
                .contains("it is the current one; to undo it, run \"skep stack rollback shop --to 2 --data\"");

        finish(rollBack(true), Phase.SUCCEEDED);
        assertThat(a.rows).isEqualTo(3);
        assertThat(cluster.rejection(rollBack(true)))
                .contains(
                        "has no copy of its data",
                        "for the data from before deployment 2, run \"skep stack rollback shop --to 1 --data\"");

        finish(rollBack(1, true), Phase.SUCCEEDED);
        assertThat(a.rows).isEqualTo(86);
        assertThat(images()).containsExactly("app:1", "app:1");
        assertThat(last().getReturnsTo()).isEqualTo(1);
        assertThat(cluster.rejection(rollBack(1, true))).contains("was used by deployment 5");
        assertThat(cluster.rejection(rollBack(false))).contains("its last deployment was a rollback");

        finish(rollBack(4, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:2", "app:1");
        assertThat(a.rows).isEqualTo(86);

        cluster.advance(Duration.ofDays(8));
        pass(2);
        assertThat(a.setAside).as("acknowledged writes").hasSize(2);
    }

    @Test
    void theOldestCopyGivesWayAndTheDeploymentSaysSo() {
        a.percent = 30;
        for (int version = 2; version <= 3; version++) {
            finish(safe(db("a", "app:" + version)), Phase.SUCCEEDED);
            assertThat(last().getNotesList()).isEmpty();
        }
        finish(safe(db("a", "app:4")), Phase.SUCCEEDED);

        assertThat(UpdateText.details(cluster.state(), last()))
                .contains("to free space on node host-a, the oldest copy, shop.before-2 (30 MiB), is no longer kept");
        assertThat(a.checkpoints).containsOnlyKeys(entry(3).getId(), entry(4).getId());
        assertThat(b.checkpoints).containsOnlyKeys(entry(3).getId(), entry(4).getId());
        assertThat(cluster.rejection(rollBack(1, true))).contains("gave way to deployment 4 on node host-a");
        finish(rollBack(1, false), Phase.SUCCEEDED);
    }

    @Test
    void noCopyGivesWayInVain() {
        b.percent = 37;
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        // This node pulls an image first, so the other one is short of space earlier.
        a.percent = 49;
        finish(safe(db("a", "app:3")), Phase.ABORTED);
        assertThat(last().getError()).startsWith("node host-a: not enough free space");
        assertThat(last().getNotesList()).singleElement().asString().contains("enough space on node host-a");
        assertThat(b.checkpoints).containsOnlyKeys(entry(2).getId());

        a.percent = 1;
        finish(safe(db("a", "app:3")), Phase.SUCCEEDED);
        assertThat(b.checkpoints).containsOnlyKeys(entry(4).getId());
    }

    @Test
    void failedDataGivesWayFirst() {
        a.percent = 30;
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        finish(safe(db("a", BROKEN)), Phase.ROLLED_BACK);
        finish(safe(db("a", "app:3")), Phase.SUCCEEDED);
        assertThat(last().getNotesList())
                .containsExactly("to free space on node host-a, the data of failed deployment 3 is no longer kept");
        assertThat(a.setAside).isEmpty();
        assertThat(a.checkpoints).containsOnlyKeys(entry(2).getId(), entry(4).getId());
    }

    @Test
    void twentyFailuresCostNoEarlierEntryAndTheirDataIsBounded() {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        for (int i = 0; i < 20; i++) {
            finish(safe(db("a", BROKEN)), Phase.ROLLED_BACK);
        }
        assertThat(numbers()).containsExactly(1L, 2L, 13L, 14L, 15L, 16L, 17L, 18L, 19L, 20L, 21L, 22L);
        assertThat(a.setAside)
                .containsOnlyKeys(entry(21).getKeptSuffix(), entry(22).getKeptSuffix());
        assertThat(cluster.rejection(rollBack(22, false))).contains("it failed");
        assertThat(cluster.rejection(rollBack(23, false))).contains("has no deployment 23");

        cluster.advance(Duration.ofDays(8));
        pass(2);
        assertThat(a.setAside).isEmpty();
        assertThat(a.checkpoints).isEmpty();
        assertThat(cluster.rejection(rollBack(1, true))).contains("has expired");

        cluster.advance(Duration.ofDays(400));
        pass(2);
        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:1", "app:1");
    }

    @Test
    void failuresWhoseChangesStayCostNoEarlierEntryEither() {
        finish(plain(db("a", "app:2")), Phase.SUCCEEDED);
        for (int i = 0; i < 20; i++) {
            cluster.failingImages.add(BROKEN + i);
            Command.Builder command = plain(db("a", BROKEN + i));
            command.getChangeStackUpdateBuilder().getStartBuilder().setKeepFailed(true);
            finish(command, Phase.FAILED);
        }
        assertThat(numbers()).hasSize(12).startsWith(1L, 2L);
        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(last().getReturnsTo()).isEqualTo(2);
        assertThat(images()).containsExactly("app:2", "app:1");
        finish(rollBack(1, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:1", "app:1");
    }

    @Test
    void tenVersionsAreKeptWithTheirSecretsAndACopyOutlastsThem() {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        createSecret();
        for (int version = 3; version <= 14; version++) {
            run(Command.newBuilder()
                    .setRotateData(RotateData.newBuilder()
                            .setSecretId(secretId())
                            .setFromStack(true)
                            .setData(ByteString.copyFromUtf8("key" + version))));
            finish(plain(withSecret(db("a", "app:" + version))), Phase.SUCCEEDED);
        }
        assertThat(numbers()).containsExactly(1L, 2L, 5L, 6L, 7L, 8L, 9L, 10L, 11L, 12L, 13L, 14L);
        assertThat(cluster.state().secrets().size()).isEqualTo(10);
        assertThat(cluster.rejection(rollBack(4, false))).contains("it is not kept");

        finish(rollBack(5, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:5", "app:1");
        assertThat(Objects.requireNonNull(cluster.state().secrets().byName("shop_key"))
                        .getSpec()
                        .getData()
                        .toStringUtf8())
                .isEqualTo("key5");
        finish(rollBack(1, true), Phase.SUCCEEDED);
    }

    @Test
    void copiesAreBoundedAndCanBeDeleted() {
        for (int version = 2; version <= 24; version++) {
            finish(safe(db("a", "app:" + version)), Phase.SUCCEEDED);
        }
        assertThat(a.checkpoints).hasSize(20);
        assertThat(numbers()).isEqualTo(LongStream.rangeClosed(4, 24).boxed().toList());

        run(change(ChangeStackUpdate.newBuilder().setDeleteCopy(24)));
        pass(1);
        assertThat(a.checkpoints).hasSize(19).doesNotContainKey(entry(24).getId());
        assertThat(cluster.rejection(rollBack(true))).contains("has no copy");

        run(rollBack(22, true));
        assertThat(cluster.rejection(change(ChangeStackUpdate.newBuilder().setDeleteCopy(23))))
                .isEqualTo("copy shop.before-23 is being restored; wait for the rollback");
    }

    @Test
    void aFullDiskLosesAllButTheLastCopy() {
        for (int version = 2; version <= 4; version++) {
            finish(safe(db("a", "app:" + version)), Phase.SUCCEEDED);
        }
        cluster.node(
                "a",
                node -> node.getDescriptionBuilder()
                        .addConditionsBuilder()
                        .setType(NodeCondition.Type.DISK_FULL.id())
                        .setSubject("/var/lib/skep"));
        pass(10);
        assertThat(a.checkpoints).containsOnlyKeys(entry(3).getId(), entry(4).getId());
        pass(90);
        assertThat(a.checkpoints).containsOnlyKeys(entry(4).getId());
    }

    @Test
    void undoingTheLastDeploymentLeavesOtherServicesAloneAndHappensOnce() {
        assertThat(cluster.rejection(rollBack(false))).contains("has no previous deploy");
        finish(plain(db("a", "app:2"), stateless("new", "app:2")), Phase.SUCCEEDED);
        assertThat(last().getChangesList()).containsExactly("a: image app:1 -> app:2", "new: added");
        edit(db("b", "app:manual"));
        pass(10);

        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:1", "app:manual");
        run(rollBack(false));
        assertThat(numbers()).containsExactly(1L, 2L, 3L, 4L);
    }

    @Test
    void aDeploymentByAnotherClientIsOneEntryWhichARollbackUndoes() {
        finish(plain(db("a", "app:2")), Phase.SUCCEEDED);
        for (int repetition = 0; repetition < 2; repetition++) {
            edit(fromDocker(db("a", "app:3")));
            cluster.changeLeader();
            edit(fromDocker(stateless("new", "app:3")));
            pass(10);
        }
        assertThat(new StackHistory(cluster.state(), "shop").current()).isEqualTo(3);
        assertThat(last().getChangesList())
                .hasSize(2)
                .endsWith("new: added")
                .first()
                .asString()
                .contains("a: image app:2 -> app:3");

        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:2", "app:1");
        finish(rollBack(3, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:3", "app:1", "app:3");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void directChangesAreBoundedAndCostNoDeploymentOrCopy(boolean deployments) {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        a.rows = 3;
        finish(plain(db("a", "app:3")), Phase.SUCCEEDED);
        for (int i = 4; i <= 50; i++) {
            edit(deployments ? fromDocker(db("b", "app:" + i)) : db("b", "app:" + i));
        }
        pass(10);
        assertThat(numbers()).hasSize(14).startsWith(1L, 2L, 3L, 4L, 41L);

        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).isEqualTo(deployments ? List.of("app:3", "app:49") : List.of("app:2", "app:50"));
        finish(rollBack(3, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:3", "app:1");
        finish(rollBack(true), Phase.SUCCEEDED);
        assertThat(a.rows).isEqualTo(86);
    }

    @Test
    void aRollbackLooksPastScalingAndRestartingAServiceOfAnotherClient() {
        ServiceSpec.Builder worker = fromDocker(stateless("worker", "app:1"));
        edit(worker);
        finish(plain(db("a", "app:2")), Phase.SUCCEEDED);
        worker.getReplicatedBuilder().setReplicas(2);
        edit(worker);
        worker.getTaskBuilder().setForceUpdate(1);
        edit(worker);
        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).containsOnly("app:1");
    }

    @Test
    void aFailureReturnsToTheDeploymentOfAnotherClient() {
        run(plain(db("a", "app:2"), db("b", BROKEN)));
        edit(fromDocker(db("a", "app:3")));
        pass(10);
        finish(plain(db("a", REJECTED)), Phase.ROLLED_BACK);
        assertThat(images()).startsWith("app:3");
    }

    @Test
    void aRemovedWorkerReturnsAsOne() {
        Service worker = StackUpdates.services(cluster.state(), "shop").getFirst();
        cluster.create(worker.toBuilder().setRepeats(true));
        remove("shop_a");
        finish(rollBack(1, false), Phase.SUCCEEDED);
        assertThat(StackUpdates.services(cluster.state(), "shop"))
                .map(Service::getRepeats)
                .containsExactly(true, false);
    }

    @Test
    void aLongSeriesOfChangesIsNotWrittenOnceForEach() {
        Set<Long> versions = new HashSet<>();
        for (int i = 0; i < 50; i++) {
            edit(stateless("s" + i, "app:1"));
            versions.add(entry(2).getMeta().getVersion().getIndex());
        }
        cluster.changeLeader();
        pass(10);
        assertThat(versions).hasSize(10);
        assertThat(last().getServicesList()).hasSize(50);

        remove("shop_s7");
        assertThat(entry(3).getChangesList()).containsExactly("s7: removed");
    }

    @Test
    void aServiceWithoutAStackAndARemovedStackOfAnotherClientHaveNoHistory() {
        edit(ControlFixtures.spec("single", 1));
        assertThat(cluster.state().stackUpdates().size()).isEqualTo(1);
        ServiceSpec.Builder moved = ControlFixtures.spec("single", 1);
        moved.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "trial");
        edit(moved);
        assertThat(StackUpdates.history(cluster.state(), "trial")).hasSize(1);
        remove("single");
        assertThat(cluster.state().stackUpdates().size()).isEqualTo(1);
    }

    @Test
    void aRollbackAfterAPlainDeploymentThatWasUndoneGoesNoFurtherBack() {
        finish(plain(db("a", "app:2")), Phase.SUCCEEDED);
        finish(plain(db("a", REJECTED)), Phase.ROLLED_BACK);
        run(rollBack(false));
        assertThat(numbers()).containsExactly(1L, 2L, 3L);
        assertThat(new StackHistory(cluster.state(), "shop").current()).isEqualTo(2);
    }

    @Test
    void aRollbackReturnsTheServicesThatAFailureHasKept() {
        finish(plain(db("a", REJECTED), db("b", "other:2")), Phase.ROLLED_BACK);
        assertThat(images()).containsExactly("app:1", "other:2");
        finish(rollBack(false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:1", "app:1");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anAbandonedRestoreOffersTheRemainingCopy(boolean byOperator) {
        abandonRestore(byOperator);
        assertThat(last().getNotesList())
                .containsExactly("restored: shop_a; the restore of shop_b did not finish, and"
                        + " \"skep stack rollback shop --to 1 --data\" completes it");

        finish(rollBack(true), Phase.SUCCEEDED);
        assertThat(List.of(a.rows, b.rows)).containsExactly(86, 86);
        assertThat(images()).containsExactly("app:1", "app:1");
        assertThat(last().getVolumesList()).containsExactly("shop_b");
        assertThat(last().getUnrestoredVolumesList()).containsExactly("shop_a");
    }

    @Test
    void aRestoreThatFoundItsCopyUsedIsNotReported() {
        abandonRestore(false);
        b.checkpoints.clear();
        finish(rollBack(true), Phase.SUCCEEDED);
        assertThat(last().getVolumesList()).isEmpty();
        assertThat(UpdateText.keptVolumes(cluster.state(), last())).isEmpty();
        assertThat(last().getNotesList()).singleElement().asString().startsWith("not restored: shop_a, shop_b;");
    }

    private void abandonRestore(boolean byOperator) {
        b.blocksRestores = true;
        run(safe(db("a", byOperator ? "app:2" : BROKEN)));
        reach(byOperator ? Phase.SUCCEEDED : Phase.STARTING);
        a.rows = 3;
        b.rows = 3;
        if (byOperator) {
            run(rollBack(true));
        }
        reach(Phase.RESTORING);
        pass(3);
        run(change(ChangeStackUpdate.newBuilder()
                .setCancel(ChangeStackUpdate.Cancel.newBuilder().setForce(true))));
        pass(3);
        assertThat(List.of(a.rows, b.rows)).containsExactly(86, 3);
        b.blocksRestores = false;
    }

    @Test
    void aCopyOfTheLastReleaseCanBeRestoredAfterLaterUpdates() {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        a.rows = 3;
        // That release recorded neither the plain first deployment nor these fields.
        StackUpdate.Builder old =
                entry(2).toBuilder().setNumber(1).clearReplaces().clearChanges();
        old.getNodesBuilderList().forEach(work -> work.clearBytes());
        String first = entry(1).getId();
        cluster.change(transaction -> {
            transaction.remove(Kind.STACK_UPDATE, first);
            transaction.put(Kind.STACK_UPDATE, old.build());
        });
        finish(safe(db("a", "app:3")), Phase.SUCCEEDED);

        finish(rollBack(0, true), Phase.SUCCEEDED);
        assertThat(a.rows).isEqualTo(86);
        assertThat(images()).containsExactly("app:1", "app:1");
    }

    @Test
    void aRemovedStackKeepsOnlyItsCopiesWhichOutliveItsSecrets() {
        createSecret();
        finish(plain(withSecret(db("a", "app:2"))), Phase.SUCCEEDED);
        finish(safe(withSecret(db("a", "app:3"))), Phase.SUCCEEDED);
        a.rows = 3;
        StackUpdates.services(cluster.state(), "shop")
                .forEach(service -> run(Command.newBuilder()
                        .setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(service.getId()))));
        run(Command.newBuilder()
                .setRemoveSecret(RemoveSecretRequest.newBuilder().setSecretId(secretId())));
        pass(5);
        assertThat(entry(2).getPreviousList()).isEmpty();

        createSecret();
        finish(plain(withSecret(db("a", "app:3")), db("b", "app:1")), Phase.SUCCEEDED);
        assertThat(cluster.rejection(rollBack(false))).contains("has no previous deploy");
        finish(rollBack(2, true), Phase.SUCCEEDED);
        assertThat(a.rows).isEqualTo(86);
        assertThat(images()).containsExactly("app:2", "app:1");
    }

    /** Creates or updates one service. */
    private void edit(ServiceSpec.Builder spec) {
        Service service =
                cluster.state().services().byName(spec.getAnnotations().getName());
        Command.Builder command = Command.newBuilder();
        if (service == null) {
            command.getCreateServiceBuilder().setSpec(spec);
        } else {
            command.getUpdateServiceBuilder()
                    .setServiceId(service.getId())
                    .setServiceVersion(service.getMeta().getVersion())
                    .setSpec(spec);
        }
        run(command);
    }

    private void remove(String name) {
        Service service = Objects.requireNonNull(cluster.state().services().byName(name));
        run(Command.newBuilder()
                .setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(service.getId())));
    }

    private static ServiceSpec.Builder fromDocker(ServiceSpec.Builder spec) {
        spec.getAnnotationsBuilder()
                .putLabels(
                        "com.docker.stack.image", spec.getTask().getContainer().getImage());
        return spec;
    }

    @Test
    void aFindingBlamesTheEditThatBrokeItsService() {
        finish(plain(stateless("web", "app:1")), Phase.SUCCEEDED);
        editAndWait(stateless("web", BROKEN));
        assertThat(blame("web"))
                .containsExactly("if deployment 3 is the cause, undo it: skep stack rollback shop --to 2");

        finish(plain(stateless("other", "app:1")), Phase.SUCCEEDED);
        ServiceSpec.Builder attempt = stateless("web", BROKEN);
        attempt.getTaskBuilder().getContainerBuilder().addEnv("DEBUG=1");
        editAndWait(attempt);
        assertThat(blame("web"))
                .containsExactly(
                        "if deployment 3 is the cause, undo it and all later ones: skep stack rollback shop --to 2");

        finish(rollBack(2, false), Phase.SUCCEEDED);
        assertThat(images()).containsExactly("app:1", "app:1", "app:1");
    }

    @Test
    void aCrashIsNotBlamedOnOtherServicesLabelsOrRestarts() {
        finish(plain(stateless("web", "app:2")), Phase.SUCCEEDED);
        ServiceSpec.Builder spec = db("a", "app:1");
        spec.getAnnotationsBuilder().putLabels("team", "a");
        editAndWait(spec);
        spec.getTaskBuilder().setForceUpdate(1);
        editAndWait(spec);
        cluster.failingImages.add("app:1");
        cluster.report(cluster.running(subject("a").id()).getFirst().getId(), TaskState.FAILED);

        assertNotBlamed(FindingCode.SERVICE_DOWN, subject("a"));
    }

    @Test
    void aDeploymentIsBlamedOnlyForWhatItsSpecsCanCause() {
        finish(safe(db("a", "app:2")), Phase.SUCCEEDED);
        Finding.Subject volume = new Finding.Subject("volume", "shop_a", "shop_a");
        assertThat(blamed(FindingCode.BACKUP_SUSPECT, volume).hints())
                .map(Hint::command)
                .containsExactly("skep stack rollback shop --to 1", "skep stack rollback shop --to 1 --data");
        assertNotBlamed(FindingCode.BACKUP_SUSPECT, new Finding.Subject("volume", "shop_b", "shop_b"));
        assertNotBlamed(FindingCode.REPLICATION_OUT_OF_SYNC, volume);
        assertNotBlamed(FindingCode.GIT_UNREACHABLE, Finding.Subject.stack("shop"));

        assertThat(blame("a")).isNotEmpty();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertNotBlamed(FindingCode.SERVICE_DOWN, subject("a"));
    }

    private void editAndWait(ServiceSpec.Builder spec) {
        edit(spec);
        pass(20);
    }

    private Finding.Subject subject(String service) {
        String name = "shop_" + service;
        return new Finding.Subject(
                "service",
                Objects.requireNonNull(cluster.state().services().byName(name)).getId(),
                name);
    }

    private List<String> blame(String service) {
        return blamed(FindingCode.SERVICE_DOWN, subject(service)).hints().stream()
                .map(hint -> hint.text() + ": " + hint.command())
                .toList();
    }

    private void assertNotBlamed(FindingCode code, Finding.Subject subject) {
        assertThat(blamed(code, subject).details()).isEmpty();
        assertThat(blamed(code, subject).hints()).isEmpty();
    }

    private Finding blamed(FindingCode code, Finding.Subject subject) {
        return new RecentDeployments(cluster.state(), cluster.state(), cluster.world.now())
                .addTo(new Finding(code, Finding.Severity.WARNING, subject, "a problem", List.of(), List.of()));
    }

    @Test
    void theLabelThatRepeatsTheImageIsNoChangeOfItsOwn() {
        ServiceSpec.Builder first = fromDocker(stateless("web", "app:1"));
        ServiceSpec.Builder next = fromDocker(stateless("web", "app:2"));
        finish(plain(first), Phase.SUCCEEDED);
        FollowedStack followed = FollowedStack.newBuilder()
                .setId("shop")
                .setAppliedCommit("1a2b3c4")
                .putAppliedServices(
                        "shop_web",
                        SpecFingerprints.of(cluster.service(subject("web").id()).getSpec()))
                .build();

        finish(plain(next), Phase.SUCCEEDED);
        assertThat(last().getChangesList()).containsExactly("web: image app:1 -> app:2");
        assertThat(StackDrift.of(cluster.state(), followed)).contains("service shop_web: image app:1 -> app:2");

        next.getAnnotationsBuilder().putLabels("team", "a");
        finish(plain(next), Phase.SUCCEEDED);
        assertThat(last().getChangesList()).containsExactly("web: labels changed");
        assertThat(StackDrift.of(cluster.state(), followed))
                .contains("service shop_web: image app:1 -> app:2, labels changed");
    }

    @Test
    void theHistoryNamesTheNumberThatUndoesItsLastEdit() {
        finish(safe(db("a", BROKEN)), Phase.ROLLED_BACK);
        editAndWait(db("a", "app:2"));
        assertThat(new StackHistory(cluster.state(), "shop").beforeLastEdit()).contains(1L);

        finish(rollBack(1, false), Phase.SUCCEEDED);
        assertThat(new StackHistory(cluster.state(), "shop").beforeLastEdit()).isEmpty();
    }

    @Test
    void onePassReapsEachStackByItsOwnHistory() {
        finish(withFiles(plain(stateless("web", "app:1")), "one"), Phase.SUCCEEDED);
        cluster.change(transaction -> List.of("blog", "shop", "wiki")
                .forEach(stack -> transaction.put(
                        Kind.STACK_SOURCE,
                        StackSource.newBuilder()
                                .setId(stack + "/9")
                                .setStack(stack)
                                .build())));
        pass(1);

        assertThat(cluster.state().table(Kind.STACK_SOURCE).values())
                .map(StackSource::getId)
                .containsExactly("shop/2");
    }

    @Test
    void filesFollowTheDeploymentThatIsInEffect() {
        finish(withFiles(plain(stateless("web", "app:1")), "one"), Phase.SUCCEEDED);
        long first = last().getNumber();
        assertThat(last().getRequest().hasSource())
                .as("viewers read this record")
                .isFalse();
        run(change(ChangeStackUpdate.newBuilder().setPutSource(source("one, with a comment"))));
        assertThat(last().getNumber()).isEqualTo(first);

        finish(withFiles(plain(stateless("web", "app:2")), "two"), Phase.SUCCEEDED);
        assertThat(files()).isEqualTo("two");
        finish(withFiles(safe(stateless("web", BROKEN)), "three"), Phase.ROLLED_BACK);
        assertThat(files()).isEqualTo("two");
        finish(rollBack(first, false), Phase.SUCCEEDED);
        assertThat(files()).isEqualTo("one, with a comment");

        for (int version = 10; version < 23; version++) {
            finish(plain(stateless("web", "app:" + version)), Phase.SUCCEEDED);
        }
        assertThat(numbers()).doesNotContain(first);
        assertThat(files()).isEqualTo("one, with a comment");
        assertThat(cluster.state().table(Kind.STACK_SOURCE).values())
                .extracting(source -> source.getFiles().toStringUtf8())
                .doesNotContain("two");

        removeAllServices();
        assertThat(cluster.state().table(Kind.STACK_SOURCE).values())
                .extracting(source -> source.getFiles().toStringUtf8())
                .containsExactly("one, with a comment");

        long newest = last().getNumber();
        cluster.advance(Duration.ofDays(100));
        assertThat(numbers()).doesNotContain(newest);
        assertThat(files()).isEqualTo("one, with a comment");
        assertThat(RemovedStackFiles.all(cluster.state())
                        .getFirst()
                        .getRemoval()
                        .getSpecsList())
                .extracting(spec -> spec.getTask().getContainer().getImage())
                .contains("app:22");

        cluster.changeLeader();
        for (String name : List.of("shop_a", "shop_b")) {
            assertThat(RemovedStackFiles.all(cluster.state())).hasSize(1);
            Command.Builder removal = Command.newBuilder();
            removal.getUpdateVolumeBuilder().setName(name).getRemoveBuilder();
            run(removal);
            pass(1);
        }
        assertThat(cluster.state().table(Kind.STACK_SOURCE).values()).isEmpty();
    }

    @Test
    void aNewStackDoesNotInheritTheFilesOfARemovedOne() {
        finish(withFiles(plain(stateless("web", "app:1")), "one"), Phase.SUCCEEDED);
        removeAllServices();

        finish(plain(stateless("web", "other:1")), Phase.SUCCEEDED);
        assertThat(StackSources.latest(cluster.state(), "shop", new StackHistory(cluster.state(), "shop")))
                .isNull();
        assertThat(RemovedStackFiles.all(cluster.state())).isEmpty();
    }

    private void removeAllServices() {
        for (Service service : StackUpdates.services(cluster.state(), "shop")) {
            Command.Builder removal = Command.newBuilder();
            removal.getRemoveServiceBuilder().setServiceId(service.getId());
            run(removal);
        }
        pass(1);
    }

    @Test
    void filesAreBounded() {
        for (int version = 1; version <= 5; version++) {
            finish(
                    withFiles(
                            plain(stateless("web", "app:" + version)),
                            String.valueOf(version).repeat(300_000)),
                    Phase.SUCCEEDED);
        }
        assertThat(cluster.state().table(Kind.STACK_SOURCE).values())
                .extracting(source -> source.getFiles().toStringUtf8().charAt(0))
                .containsExactlyInAnyOrder('3', '4', '5');
        assertThat(cluster.rejection(withFiles(plain(stateless("web", "app:6")), "6".repeat(600_000))))
                .contains("the files are limited to 512 KiB");
        assertThat(images()).contains("app:5");
    }

    private static StackSource.Request.Builder source(String files) {
        return StackSource.Request.newBuilder().setFiles(ByteString.copyFromUtf8(files));
    }

    private static Command.Builder withFiles(Command.Builder command, String files) {
        command.getChangeStackUpdateBuilder().getStartBuilder().setSource(source(files));
        return command;
    }

    private String files() {
        StackHistory history = new StackHistory(cluster.state(), "shop");
        return Objects.requireNonNull(StackSources.latest(cluster.state(), "shop", history))
                .getFiles()
                .toStringUtf8();
    }

    private void finish(Command.Builder command, Phase outcome) {
        run(command);
        reach(outcome);
        pass(1);
    }

    private void reach(Phase phase) {
        cluster.changeLeader();
        for (int second = 0; second < 200 && last().getPhase() != phase && !last().hasFinishedAt(); second++) {
            pass(1);
        }
        assertThat(last().getPhase()).as(last().getError()).isEqualTo(phase);
    }

    private void pass(int seconds) {
        for (int second = 0; second < seconds; second++) {
            run(Command.newBuilder()
                    .setReportSessions(ReportSessions.newBuilder()
                            .setManagerId("b")
                            .addNodeIds("a")
                            .addNodeIds("b")));
            for (Disk disk : List.of(a, b)) {
                for (VolumeOperation operation : VolumeOperations.ofNode(cluster.state(), disk.node)) {
                    run(Command.newBuilder()
                            .setReportVolume(disk.perform(operation)
                                    .setNodeId(disk.node)
                                    .setStack(operation.getStack())
                                    .setOperationId(operation.getId())));
                }
            }
            cluster.advance(Duration.ofSeconds(1));
        }
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private StackUpdate last() {
        return StackUpdates.history(cluster.state(), "shop").getLast();
    }

    private StackUpdate entry(long number) {
        return new StackHistory(cluster.state(), "shop").entry(number).orElseThrow();
    }

    private List<Long> numbers() {
        return StackUpdates.history(cluster.state(), "shop").stream()
                .map(StackUpdate::getNumber)
                .toList();
    }

    private List<String> images() {
        return StackUpdates.services(cluster.state(), "shop").stream()
                .map(service -> service.getSpec().getTask().getContainer().getImage())
                .toList();
    }

    private void createSecret() {
        run(Command.newBuilder()
                .setCreateSecret(CreateSecretRequest.newBuilder()
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(
                                        ControlFixtures.name("shop_key").putLabels(StackLabels.NAMESPACE, "shop"))
                                .setData(ByteString.copyFromUtf8("key")))));
    }

    private String secretId() {
        return Objects.requireNonNull(cluster.state().secrets().byName("shop_key"))
                .getId();
    }

    private ServiceSpec.Builder withSecret(ServiceSpec.Builder spec) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addSecretsBuilder()
                .setSecretId(secretId())
                .setSecretName("shop_key")
                .setFile(FileTarget.newBuilder().setName("key").setUid("0").setGid("0"));
        return spec;
    }

    private static Command.Builder safe(ServiceSpec.Builder... specs) {
        ChangeStackUpdate.Builder change = ChangeStackUpdate.newBuilder();
        List.of(specs).forEach(change.getStartBuilder()::addServices);
        return change(change);
    }

    private static Command.Builder plain(ServiceSpec.Builder... specs) {
        Command.Builder command = safe(specs);
        command.getChangeStackUpdateBuilder().getStartBuilder().setPlain(true);
        return command;
    }

    private static Command.Builder rollBack(boolean data) {
        return change(ChangeStackUpdate.newBuilder()
                .setRollBack(ChangeStackUpdate.RollBack.newBuilder().setSpecsOnly(!data)));
    }

    private static Command.Builder rollBack(long number, boolean data) {
        Command.Builder command = rollBack(data);
        command.getChangeStackUpdateBuilder().getRollBackBuilder().setTo(number);
        return command;
    }

    private static Command.Builder change(ChangeStackUpdate.Builder change) {
        return Command.newBuilder().setChangeStackUpdate(change.setStack("shop"));
    }

    private static ServiceSpec.Builder stateless(String name, String image) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1);
        spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        return spec;
    }

    private static ServiceSpec.Builder db(String node, String image) {
        ServiceSpec.Builder spec = stateless(node, image);
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==" + node);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("shop_" + node)
                .setTarget("/data");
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
}
