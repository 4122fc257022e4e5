package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.verdict.ProtectionFindings;
import io.skep.control.data.verdict.ProtectionOutlook;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.status.explain.DataFindings;
import io.skep.store.Kind;
import io.skep.wire.BindSource;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.DataUse;
import io.skep.wire.KeptFiles;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicOrder.Role;
import io.skep.wire.PeriodicReport;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaReport;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PeriodicFailoverTest {
    private PeriodicCluster nodes = new PeriodicCluster(ReplicatedCluster.ofThreeWorkers());

    private void protect(PeriodicSettings.Builder settings) {
        nodes.replicas.deploy("db", "pinned", "data");
        nodes.replicas.deploy("web", "pinned", "photos");
        nodes.enable(settings, "data", "photos");
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
    }

    private void protectMixed(PeriodicSettings.Builder settings) {
        nodes.replicas.deploy("web", "pinned", "data", "photos");
        assertThat(nodes.update("data", update -> update.setReplicate(true))).isNull();
        nodes.enable(settings, "photos");
        nodes.settle();
    }

    private @Nullable String failOver() {
        return nodes.rejection("photos", ChangePeriodicCopy.Builder::getFailOverBuilder);
    }

    private void move(String target) {
        nodes.replicas.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("photos").setTargetId(target)));
    }

    private Failover.Outlook outlook() {
        VolumeRecord volume = nodes.volume("photos");
        return Failover.outlook(
                nodes.cluster.state(),
                volume,
                ProtoTimes.instant(volume.getMeta().getUpdatedAt()),
                NodeFit.RULES);
    }

    @Test
    void theCommandFencesThenInstallsAndTheWayHomeKeepsNewerFiles() {
        protect(PeriodicCluster.manual());
        assertThat(failOver()).contains("is up", "skep volume move");
        assertThat(outlook().whyManual()).isEqualTo("no loss has been accepted");
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.cluster.tasksOf(nodes.replicas.service("web").getId()))
                .anyMatch(task -> task.getStatus().getErr().contains("skep app failover shop"));
        assertThat(failOver()).isNull();
        nodes.settleExcept(Role.GRANT_LEASE);
        assertThat(nodes.operations(Role.INSTALL)).isEmpty();
        assertThat(nodes.report(nodes.operation(Role.HOLD_LEASE), PeriodicReport.Event.UNLEASED))
                .isFalse();
        nodes.settleExcept(Role.INSTALL);
        assertThat(nodes.roles("photos")).isEqualTo("a PROMOTING b");
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("db")).containsExactly("b");
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");

        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settleExcept(Role.KEEP);
        assertThat(nodes.operations(Role.RECEIVE)).isEmpty();
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("b IN_SYNC a");
        assertThat(PeriodicCopies.copy(nodes.volume("photos")).getLocation().getHome())
                .isTrue();
        nodes.run("photos", change -> change.setFailBack(true));
        nodes.settleExcept(PeriodicOrder::getLast);
        assertThat(nodes.replicas.nodesOf("db")).isEmpty();
        assertThat(nodes.replicas.nodesOf("web")).isEmpty();
        assertThat(nodes.operations(Role.INSTALL)).isEmpty();
        nodes.settleExcept(Role.INSTALL);
        VolumeReport.Builder installed = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
        installed.getPeriodicBuilder().addKeptBuilder().setVolume("photos").setLocation("photos.replaced");
        assertThat(nodes.report(nodes.operation(Role.INSTALL), installed)).isTrue();
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("db")).containsExactly("a");
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
        assertThat(PeriodicCopies.isAway(nodes.volume("photos"))).isFalse();
        assertThat(nodes.volume("photos").getPeriodic().getKept(0).getNewerNamesList())
                .containsExactly("new.jpg");
        assertThat(nodes.volume("data").getPeriodic().getKeptList()).isEmpty();
        nodes.run("data", change -> change.setForgetKept(true));
        assertThat(nodes.volume("photos").getPeriodic().getKeptList()).isEmpty();
    }

    @Test
    void aFailoverJustAfterAnUpdateStartsTheImagesOfTheCopy() {
        protect(PeriodicCluster.unattended());
        String copied = image("web");
        updateWeb();

        loseTheSource();

        assertThat(image("web")).isEqualTo(copied);
        assertThat(nodes.cluster.running(nodes.replicas.service("web").getId()))
                .filteredOn(task -> task.getNodeId().equals("b"))
                .extracting(task -> task.getSpec().getContainer().getImage())
                .containsExactly(copied);
    }

    @Test
    void theNewImageStaysIfTheStandbyMayHaveCommittedItsData() {
        protect(PeriodicCluster.unattended());
        updateWeb();
        nodes.cluster.advance(Duration.ofMinutes(16));
        assertThat(nodes.report(nodes.operation(Role.RECEIVE), PeriodicReport.Event.NONE))
                .isTrue();

        loseTheSource();

        assertThat(image("web")).isEqualTo("web:2");
    }

    @Test
    void theNewImageStaysIfAReplicaHasItsWrites() {
        protectMixed(PeriodicCluster.unattended());
        updateWeb();

        loseTheSource();

        assertThat(image("web")).isEqualTo("web:2");
    }

    private void updateWeb() {
        nodes.cluster.setImage(nodes.replicas.service("web").getId(), "web:2");
        nodes.cluster.runUntilIdle();
    }

    private void loseTheSource() {
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
    }

    private String image(String service) {
        return nodes.replicas
                .service(service)
                .getSpec()
                .getTask()
                .getContainer()
                .getImage();
    }

    private void completePassOnOldData(String name) {
        VolumeReport.Builder done = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
        done.getPeriodicBuilder().addKeptBuilder().setVolume(name);
        assertThat(nodes.report(nodes.operation(Role.RECEIVE), done)).isTrue();
    }

    @Test
    void oldDataThatHasBecomeTheCopyIsForgotten() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settleExcept(Role.RECEIVE);
        completePassOnOldData("photos");
        assertThat(nodes.volume("photos").getPeriodic().getKeptList()).isEmpty();
        assertThat(nodes.volume("data").getPeriodic().getKeptList()).hasSize(1);

        nodes.run("photos", change -> change.setFailBack(true));
        nodes.settleExcept(
                order -> order.getRole() == Role.RECEIVE && order.getPeerId().equals("a"));
        completePassOnOldData("photos");
        nodes.run("photos", change -> change.setDisable(true));
        nodes.settle();

        assertThat(nodes.volume("photos").getStaleCopiesList()).isEmpty();
        assertThat(nodes.volume("data").getStaleCopiesList()).hasSize(1);
        assertThat(DataFindings.of(nodes.cluster.state(), nodes.cluster.state()))
                .isEmpty();
    }

    @Test
    void oldDataWithoutNewerFilesSharesOneNotice() {
        nodes.replicas.deploy("redis", "pinned", "cache");
        nodes.enable(PeriodicCluster.unattended(), "cache");
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        for (VolumeOperation keep : nodes.operations(Role.KEEP)) {
            String name = keep.getVolumes(0).getName();
            if (!name.equals("photos")) {
                VolumeReport.Builder done = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
                done.getPeriodicBuilder().addKeptBuilder().setVolume(name).setLocation(name);
                assertThat(nodes.report(keep, done)).isTrue();
            }
        }
        nodes.settle();

        assertThat(ProtectionFindings.of(nodes.cluster.state(), nodes.cluster.state(), Instant.EPOCH))
                .filteredOn(finding -> finding.code() == FindingCode.FAILOVER_FILES_KEPT)
                .extracting(Finding::message)
                .containsExactly(
                        "node host-a keeps old data, with no file newer than the copy that took over, in volume cache, volume data",
                        "node host-a keeps old data of volume photos in volume photos; 1 file is newer than the copy that took over: new.jpg");
    }

    @Test
    void aRollingRebootIsAwaitedDespiteTheLease() {
        protectMixed(PeriodicCluster.unattended());
        nodes.cluster.setAvailability("a", NodeSpec.Availability.PAUSE);
        assertThat(outlook().unattended()).isTrue();
        Cluster.Builder cluster = Objects.requireNonNull(nodes.cluster.state().cluster()).toBuilder();
        cluster.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.CLUSTER_REBOOT.key(), "{}");
        nodes.cluster.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));

        assertRebootIsAwaited();
    }

    @Test
    void aRebootThatHasGivenUpItsLeaseIsAwaited() {
        protectMixed(PeriodicCluster.unattended());
        assertThat(nodes.report(nodes.operation(Role.HOLD_LEASE), PeriodicReport.Event.UNLEASED))
                .isTrue();

        assertRebootIsAwaited();
    }

    private void assertRebootIsAwaited() {
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(outlook().whyManual()).contains("reboot");

        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.cluster.setAvailability("a", NodeSpec.Availability.ACTIVE);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        assertThat(outlook().unattended()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aReplicaThatSharesNoTaskWithTheSetGoesHomeToo(boolean drain) {
        nodes.replicas.deploy("search", "pinned", "index");
        assertThat(nodes.update("index", update -> update.setReplicate(true))).isNull();
        protect(PeriodicCluster.unattended());
        if (drain) {
            nodes.cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        } else {
            nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        }
        nodes.settle();
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.cluster.setAvailability("a", NodeSpec.Availability.ACTIVE);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("search")).containsExactly("b");

        nodes.run("photos", change -> change.setFailBack(true));
        nodes.run("index", change -> change.setFailBack(true));
        nodes.settle();

        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        assertThat(nodes.replicas.roles("index")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.volume("index").hasPeriodic()).isFalse();
    }

    @Test
    void noPlainMoveReplacesTheNewerFilesAtHome() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.run("photos", change -> change.setFailBack(true));
        nodes.run("data", change -> change.setDisable(true));
        nodes.run("photos", change -> change.setDisable(true));
        nodes.settle();
        assertThat(nodes.volume("photos").getMove().getError()).contains("turned off meanwhile");
        assertThat(nodes.rejection("photos", change -> change.setFailBack(true)))
                .contains("it has another copy")
                .doesNotContain("volume rm");
        assertThat(nodes.volume("photos").getStaleCopiesList()).hasSize(1).noneMatch(StaleCopy::hasExpiresAt);
    }

    @Test
    void dataThatWasAddedAfterAFailoverSharesTheHomeAndTheNextCopy() {
        protect(PeriodicCluster.unattended());
        nodes.replicas.deploy("redis", "pinned", "cache");
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.update("cache", update -> update.getAdoptBuilder().setNodeId("b")))
                .isNull();
        nodes.enable(PeriodicCluster.unattended().setStandbyId("c"), "cache");
        nodes.settle();
        nodes.cluster.setNodeState("b", NodeStatus.State.DOWN);
        nodes.settleExcept(Role.DELETE);
        assertThat(nodes.roles("cache")).isEqualTo("c ALONE b");
        assertThat(nodes.volume("cache").getPeriodic().getHomeId()).isEqualTo("a");
        assertThat(nodes.operations(Role.DELETE))
                .extracting(VolumeOperation::getNodeId)
                .doesNotContain("b");
    }

    @Test
    void aCopyThatIsTooOldWaitsForTheCommand() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.advance(Duration.ofMinutes(61));
        assertThat(outlook().unattended()).isFalse();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.volume("photos").getNodeId()).isEqualTo("a");
        assertThat(nodes.update("photos", update -> update.getAdoptBuilder().setNodeId("b")))
                .isNull();
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("db")).containsExactly("b");
    }

    @Test
    void aCopyFromBeforeAnImportWaitsForTheCommand() {
        protect(PeriodicCluster.unattended());
        assertThat(nodes.update("photos", update -> update.getAdoptBuilder().setNodeId("a")))
                .isNull();
        assertThat(nodes.operations(Role.SEND)).hasSize(1);
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
        assertThat(outlook().whyManual()).contains("before a restore");
    }

    @Test
    void withoutALeaseTheOwnerHasToSwitchTheSourceOff() {
        protect(PeriodicCluster.unattended());
        VolumeOperation lease = nodes.operation(Role.HOLD_LEASE);
        assertThat(nodes.report(lease, PeriodicReport.Event.UNLEASED)).isTrue();
        assertThat(nodes.report(lease, PeriodicReport.Event.LEASED)).isFalse();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(failOver()).contains("holds no lease");
        nodes.run("photos", change -> change.getFailOverBuilder().setSourceIsOff(true));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
    }

    @Test
    void withoutPausingThereIsNoLeaseUntilALossIsAccepted() {
        protect(PeriodicCluster.manual().setPausesOnlyUnattended(true));
        assertThat(nodes.operations(Role.HOLD_LEASE)).isEmpty();

        nodes.enable(PeriodicCluster.unattended().setPausesOnlyUnattended(true), "data", "photos");
        nodes.settle();
        assertThat(outlook().unattended()).isTrue();

        // Data that shares the set, and keeps the earlier setting.
        nodes.enable(PeriodicCluster.manual(), "data");
        nodes.enable(PeriodicCluster.manual().setPausesOnlyUnattended(true), "photos");
        assertThat(nodes.operations(Role.HOLD_LEASE)).hasSize(1);

        nodes.enable(PeriodicCluster.manual().setPausesOnlyUnattended(true), "data");
        assertThat(nodes.operations(Role.HOLD_LEASE)).isEmpty();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(failOver()).contains("--node-is-off");
    }

    private void join(String id, String hostname) {
        nodes.cluster.advance(Duration.ofSeconds(1));
        Node.Builder node = ReplicatedCluster.worker(id);
        node.getDescriptionBuilder().setHostname(hostname);
        nodes.cluster.change(transaction -> transaction.put(Kind.NODE, node.build()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"before the failover", "after the failover", "after its removal"})
    void homeIsTheMachineUnderAnyId(String rejoins) {
        protect(PeriodicCluster.manual());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        if (rejoins.equals("before the failover")) {
            join("a2", "host-a");
        }
        assertThat(failOver()).isNull();
        nodes.settle();
        if (rejoins.equals("after its removal")) {
            nodes.cluster.change(transaction -> transaction.remove(Kind.NODE, "a"));
        }
        if (!rejoins.equals("before the failover")) {
            join("a2", "host-a");
        }
        nodes.settle();
        assertThat(nodes.volume("photos").getPeriodic().getKeptList())
                .extracting(KeptFiles::getNodeId)
                .isEqualTo(rejoins.equals("after its removal") ? List.of() : List.of("a2"));

        nodes.run("photos", change -> change.setFailBack(true));
        nodes.settle();

        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a2");
        assertThat(PeriodicCopies.isAway(nodes.volume("photos"))).isFalse();
        assertThat(nodes.volume("photos").getPeriodic().hasHome()).isFalse();
    }

    @Test
    void aNamesakeThatRanBesideTheHomeIsAnotherMachine() {
        protect(PeriodicCluster.unattended());
        join("early", "host-a");
        nodes.cluster.advance(Duration.ofMinutes(15));
        nodes.settle();
        loseTheSource();
        assertThat(nodes.volume("photos").getPeriodic().getHomeId()).isEqualTo("a");

        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        join("late", "host-a");
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.volume("photos").getPeriodic().getHomeId()).isEqualTo("a");
    }

    @Test
    void theCommandAcceptsACopyThatWasEditedAndTheStatusNamesTheFile() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settleExcept(Role.INSTALL);
        VolumeOperation unattended = nodes.operation(Role.INSTALL);
        assertThat(unattended.getPeriodic().getAcceptChanges()).isFalse();
        nodes.fail(Role.INSTALL, "the copy has changed");

        assertThat(failOver()).isNull();
        VolumeOperation requested = nodes.operation(Role.INSTALL);
        assertThat(requested.getId()).isNotEqualTo(unattended.getId());
        assertThat(requested.getPeriodic().getAcceptChanges()).isTrue();
        VolumeReport.Builder done = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
        done.getPeriodicBuilder().setCopyChanges("beach.jpg was changed");
        assertThat(nodes.report(requested, done)).isTrue();
        nodes.settle();

        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
        assertThat(findings(FindingCode.FAILOVER_COPY_CHANGED))
                .singleElement()
                .asString()
                .endsWith("beach.jpg was changed");
        nodes.run("data", change -> change.setForgetKept(true));
        assertThat(findings(FindingCode.FAILOVER_COPY_CHANGED)).isEmpty();
    }

    @Test
    void namesWhatTheCpuOfTheStandbyLacks() {
        protect(PeriodicCluster.manual());
        nodes.cluster.node(
                "a",
                node -> node.getDescriptionBuilder().getCpuFeaturesBuilder().addNames("AVX"));
        assertThat(findings(FindingCode.STANDBY_CPU_LACKS_FEATURES))
                .as("an older node does not say")
                .isEmpty();

        nodes.cluster.node("b", node -> node.getDescriptionBuilder().getCpuFeaturesBuilder());
        String lack = "the CPU of node host-b lacks AVX, which host-a has";
        assertThat(findings(FindingCode.STANDBY_CPU_LACKS_FEATURES))
                .singleElement()
                .asString()
                .contains(lack);
        assertThat(new ProtectionOutlook(nodes.cluster.state(), "shop").notes())
                .anyMatch(note -> note.startsWith(lack));

        nodes.cluster.node(
                "b",
                node -> node.getDescriptionBuilder().getCpuFeaturesBuilder().addNames("AVX"));
        assertThat(findings(FindingCode.STANDBY_CPU_LACKS_FEATURES)).isEmpty();
    }

    private List<String> findings(FindingCode code) {
        return ProtectionFindings.of(nodes.cluster.state(), nodes.cluster.state(), Instant.EPOCH).stream()
                .filter(finding -> finding.code() == code)
                .map(Finding::message)
                .toList();
    }

    @Test
    void aSourceThatReturnsInTimeKeepsItsDataAndVoidsTheFence() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        VolumeOperation fence = nodes.operation(Role.GRANT_LEASE);
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(nodes.report(fence, PeriodicReport.Event.FENCED)).isFalse();
        assertThat(nodes.operations(Role.INSTALL)).isEmpty();
    }

    @Test
    void aSourceThatReturnsDuringTheInstallationStartsNothingUnlessThatFails() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settleExcept(Role.INSTALL);
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settleExcept(Role.INSTALL);
        assertThat(nodes.replicas.nodesOf("web")).isEmpty();
        nodes.fail(Role.INSTALL, "read error");
        nodes.settleExcept(Role.DELETE);
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        assertThat(nodes.volume("photos").getPeriodic().getAbandonedCount()).isOne();
    }

    @Test
    void anInstallationOutlastsAFailureAndARebootOfTheStandby() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settleExcept(Role.INSTALL);
        String first = nodes.operation(Role.INSTALL).getId();
        nodes.fail(Role.INSTALL, "the disk is not mounted");
        nodes.cluster.setNodeState("b", NodeStatus.State.DOWN);
        nodes.cluster.advance(Duration.ofMinutes(60));
        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        nodes.cluster.setNodeState("b", NodeStatus.State.READY);
        assertThat(nodes.operation(Role.INSTALL).getId()).isNotEqualTo(first);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
    }

    @Test
    void aSourceWhoseDiskHasFailedIsStoppedFirst() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.advance(Duration.ofMinutes(15));
        nodes.fail(Role.SEND, "it is missing", "photos");
        assertThat(failOver()).isNull();
        assertThat(nodes.operations(Role.INSTALL)).isEmpty();
        nodes.settleExcept(Role.GRANT_LEASE);
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
    }

    @Test
    void aRemovedSourceCanStillBeFailedOver() {
        protect(PeriodicCluster.manual());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.cluster.change(transaction -> transaction.remove(Kind.NODE, "a"));
        assertThat(failOver()).isNull();
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("b IN_SYNC c");
        assertThat(PeriodicCopies.isAway(nodes.volume("photos"))).isFalse();
    }

    @Test
    void bothMethodsChangeTheirOwnerTogetherInBothDirections() {
        protectMixed(PeriodicCluster.unattended());
        nodes.cluster.invariant = state -> assertThat(state.volumes().values().stream()
                        .map(VolumeRecord::getNodeId)
                        .distinct())
                .hasSize(1);
        assertThat(outlook().unattended()).isTrue();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.follow(nodes.operation(Role.GRANT_LEASE));
        assertThat(nodes.operations(Role.INSTALL)).isEmpty();
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settle();
        nodes.run("photos", change -> change.setFailBack(true));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        assertThat(nodes.replicas.roles("data")).isEqualTo("a IN_SYNC b");
    }

    @Test
    void aDrainWhoseTargetCannotMountAReplicaReturnsBothMethods() {
        protectMixed(PeriodicCluster.manual());
        nodes.cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        nodes.settleExcept(Role.INSTALL);
        nodes.cluster.setAvailability("c", NodeSpec.Availability.PAUSE);
        nodes.follow(nodes.operation(Role.INSTALL));
        nodes.replicas.report(
                nodes.replicas.operation("data", ReplicaOrder.Role.PRIMARY),
                ReplicaReport.Event.UNAVAILABLE,
                "the mount failed");
        nodes.follow(nodes.operation(Role.RECEIVE));
        nodes.cluster.runUntilIdle();
        nodes.replicas.report(
                nodes.replicas.operation("data", ReplicaOrder.Role.STANDBY), ReplicaReport.Event.FENCED, "");
        nodes.follow(nodes.operation(Role.INSTALL));
        nodes.replicas.idle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
        assertThat(nodes.volume("photos").getMove().getError()).contains("the mount failed");
        assertThat(PeriodicCopies.isAway(nodes.volume("photos"))).isFalse();
    }

    @Test
    void twoNodesNeedNoLeaseAndFailOverWithOneCommand() {
        nodes = new PeriodicCluster(
                new ReplicatedCluster(ReplicatedCluster.worker("a"), ReplicatedCluster.manager("b")));
        protectMixed(PeriodicCluster.unattended());
        assertThat(nodes.operations(Role.HOLD_LEASE)).isEmpty();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(Replicas.pair(nodes.volume("data")).getObstacle())
                .contains("needed for the quorum", "skep app failover shop");
        nodes.run("photos", change -> change.getFailOverBuilder().setSourceIsOff(true));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
        assertThat(Replicas.kept(nodes.volume("data"))).hasSize(1);
    }

    @Test
    void unprotectedDataOfTheTasksPreventsAFailover() {
        nodes.replicas.deploy("web", "pinned", "data", "photos");
        nodes.enable(PeriodicCluster.unattended(), "photos");
        nodes.settle();
        String predicted = outlook().obstacle();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(predicted).contains("volume data, which is not replicated");
        assertThat(failOver()).contains(predicted);
    }

    @Test
    void aMoveToAThirdNodeTakesTheWholeSet() {
        protect(PeriodicCluster.manual());
        move("c");
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("db")).containsExactly("c");
        assertThat(nodes.roles("photos")).isEqualTo("c IN_SYNC a");
        assertThat(PeriodicCopies.isAway(nodes.volume("photos"))).isFalse();
    }

    @Test
    void aFailedLastPassOrInstallationReturnsTheTasks() {
        protect(PeriodicCluster.manual());
        for (Role role : List.of(Role.RECEIVE, Role.INSTALL)) {
            move("b");
            nodes.settleExcept(order -> order.getRole() == role && (role == Role.INSTALL || order.getLast()));
            nodes.fail(role, "no space");
            nodes.settle();
            assertThat(nodes.volume("photos").getMove().getError()).isEqualTo("node host-b: no space");
            assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
            assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
        }
    }

    @Test
    void aDrainWhoseSourceDiesDuringTheInstallationEndsOnTheStandby() {
        protect(PeriodicCluster.manual());
        nodes.cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        nodes.settleExcept(Role.INSTALL);
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("b");
    }

    @Test
    void aRestoredStateTrustsNeitherTheLeaseNorATakeover() {
        protect(PeriodicCluster.unattended());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.cluster.change(transaction -> transaction
                .state()
                .volumes()
                .values()
                .forEach(volume -> transaction.put(Kind.VOLUME, RestoredVolumes.restore(volume, Duration.ofHours(1)))));
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
    }

    @Test
    void aProjectsDirectoryFollowsAndReturns() {
        Service.Builder service = ControlFixtures.service("app", 1);
        service.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(StackLabels.NAMESPACE, "shop")
                .putLabels(SkepLabel.BINDS.key(), MountLabels.LOCATE)
                .putLabels(SkepLabel.DATA_MOUNTS.key(), "/data")
                .putLabels(SkepLabel.PROJECT_MOUNTS.key(), "/data")
                .putLabels(SkepLabel.PROJECT_DIRECTORY.key(), "/srv/shop")
                .putLabels(SkepLabel.PROJECT_NODE.key(), "a");
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/srv/shop/data")
                .setTarget("/data");
        nodes.cluster.create(service);
        nodes.settle();
        nodes.cluster.node(
                "b",
                node -> node.addBindSourcesBuilder()
                        .setPath("/srv/shop/data")
                        .setPresence(BindSource.Presence.MISSING));
        String name = BackupMounts.bindName("app", "/srv/shop/data");
        nodes.enable(PeriodicCluster.unattended(), name);
        nodes.settle();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("app")).containsExactly("b");
        assertThat(DataRecords.latestCopies(nodes.cluster.state(), "/srv/shop/data"))
                .extracting(DataUse::getNodeId)
                .containsExactly("b");

        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.cluster.setImage("app-id", "localhost/app:2");
        // A deployment names the node that has the project's paths at that time.
        nodes.replicas.update("app", spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.PROJECT_NODE.key(), "b"));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("app")).containsExactly("b");
        nodes.run(name, change -> change.setFailBack(true));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("app")).containsExactly("a");

        assertThat(nodes.volume(name).getStaleCopiesList()).hasSize(1);
        nodes.run(name, change -> change.setCopyNow(true));
        completePassOnOldData(name);
        assertThat(nodes.volume(name).getStaleCopiesList()).isEmpty();
        assertThat(DataFindings.of(nodes.cluster.state(), nodes.cluster.state()))
                .noneMatch(finding -> finding.code() == FindingCode.DATA_SECOND_COPY);

        nodes.replicas.update("app", spec -> spec.getAnnotationsBuilder().removeLabels(SkepLabel.DATA_MOUNTS.key()));
        nodes.settle();

        assertThat(nodes.cluster.state().volumes().values()).isEmpty();
        nodes.cluster.setImage("app-id", "localhost/app:3");
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("app")).containsExactly("a");
    }
}
