package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.verdict.ProtectionFindings;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.status.explain.DataFindings;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.CompleteCopy;
import io.skep.wire.CopyLocation;
import io.skep.wire.KeptFiles;
import io.skep.wire.MoveVolume;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicOrder.Role;
import io.skep.wire.PeriodicReport;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class PeriodicPassesTest {
    private final PeriodicCluster nodes = new PeriodicCluster(ReplicatedCluster.ofThreeWorkers());

    private void protect(PeriodicSettings.Builder settings) {
        nodes.replicas.deploy("db", "pinned", "data");
        nodes.replicas.deploy("web", "pinned", "photos");
        nodes.enable(settings, "data", "photos");
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
    }

    private String status() {
        return PeriodicStatus.describe(nodes.cluster.state(), nodes.volume("photos"));
    }

    @Test
    void onePassCopiesTheWholeStackAndCountsFromItsStart() {
        protect(PeriodicCluster.manual());
        assertThat(nodes.operations(Role.SEND)).isEmpty();
        nodes.cluster.advance(Duration.ofMinutes(15));
        VolumeOperation receive = nodes.operation(Role.RECEIVE);
        assertThat(receive.getVolumesList()).extracting(VolumeClaim::getName).containsExactly("data", "photos");
        nodes.cluster.advance(Duration.ofMinutes(3));
        nodes.follow(receive);
        assertThat(PeriodicCopies.copy(nodes.volume("photos")).getAsOf())
                .isEqualTo(receive.getPeriodic().getAsOf());
        assertThat(nodes.operations(Role.SEND)).isEmpty();
    }

    @Test
    void aRestoreCancelsThePassBeforeItCommits() {
        protect(PeriodicCluster.manual());
        nodes.cluster.advance(Duration.ofMinutes(15));
        VolumeOperation receive = nodes.operation(Role.RECEIVE);
        Command.Builder begin = Command.newBuilder();
        begin.getChangeActivityBuilder()
                .setBegin(ActivityLeases.request(Activity.of(ActivityKind.FILE_RESTORE, "photos")));
        nodes.replicas.run(begin);
        assertThat(nodes.operations(Role.SEND)).isEmpty();
        assertThat(status()).contains("waiting for the file restore");

        nodes.cluster.advance(Duration.ofMinutes(1));
        assertThat(nodes.report(receive, PeriodicReport.Event.NONE)).isFalse();
        assertThat(nodes.report(nodes.operation(Role.RECEIVE), PeriodicReport.Event.NONE))
                .isTrue();
    }

    @Test
    void aFailedOrStalledPassIsRepeatedAndLeavesTheCopy() {
        protect(PeriodicCluster.manual());
        CompleteCopy copy = PeriodicCopies.copy(nodes.volume("photos"));
        nodes.cluster.advance(Duration.ofMinutes(15));
        nodes.fail(Role.SEND, "read error");
        assertThat(nodes.operations(Role.SEND)).isEmpty();
        assertThat(status()).contains("node host-a: read error");
        nodes.cluster.advance(Duration.ofMinutes(20));
        assertThat(status()).contains("no progress");
        assertThat(PeriodicCopies.copy(nodes.volume("photos"))).isEqualTo(copy);
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
    }

    @Test
    void onlyTheOwnerAcceptsAnEmptiedSourceAndOnlyOnce() {
        protect(PeriodicCluster.manual());
        nodes.cluster.advance(Duration.ofMinutes(15));
        nodes.fail(Role.RECEIVE, "it is empty", "photos");
        nodes.cluster.advance(Duration.ofMinutes(1));
        assertThat(nodes.operation(Role.SEND).getPeriodic().getMayBeEmptyList()).isEmpty();
        nodes.run("data", change -> change.setAcceptEmpty(true));
        assertThat(nodes.operation(Role.SEND).getPeriodic().getMayBeEmptyList()).containsExactly("photos");
        nodes.settle();
        nodes.cluster.advance(Duration.ofMinutes(15));
        assertThat(nodes.operation(Role.SEND).getPeriodic().getMayBeEmptyList()).isEmpty();
    }

    @Test
    void emptinessCanBeAcceptedBeforeAPassHasRefusedIt() {
        protect(PeriodicCluster.manual());

        nodes.run("photos", change -> change.setAcceptEmpty(true));

        assertThat(nodes.operation(Role.SEND).getPeriodic().getMayBeEmptyList()).containsExactly("photos");
    }

    @Test
    void theFormerFilesOfEmptiedDataAreNamedUntilTheyAreDismissedOrGone() {
        protect(PeriodicCluster.manual());
        nodes.cluster.advance(Duration.ofMinutes(15));
        KeptFiles wipe = emptiedNow("photos.replaced-1");
        completeWith(wipe);
        assertThat(findings()).singleElement().satisfies(finding -> {
            assertThat(finding.severity()).isEqualTo(Severity.WARNING);
            assertThat(finding.message())
                    .contains("node host-b keeps its former files in volume photos.replaced-1 until");
        });

        nodes.cluster.advance(Duration.ofMinutes(15));
        completeWith(wipe);
        assertThat(findings()).hasSize(1);

        nodes.run("photos", change -> change.setForgetKept(true));
        nodes.cluster.advance(Duration.ofMinutes(15));
        completeWith(wipe, emptiedNow("photos.replaced-2"));
        assertThat(findings())
                .singleElement()
                .matches(finding -> finding.message().contains("replaced-2"));

        nodes.cluster.advance(Duration.ofMinutes(15));
        completeWith();
        assertThat(findings()).isEmpty();
    }

    @Test
    void aFormerStandbyKeepsItsCopyIfTheNewOneGotEmptiedData() {
        protect(PeriodicCluster.manual());
        nodes.enable(PeriodicCluster.manual().setStandbyId("c"), "data", "photos");

        completeWith();

        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        assertThat(findings()).isNotEmpty().allMatch(finding -> finding.code() == FindingCode.PERIODIC_COPY_UNUSED);
    }

    @Test
    void noHintDeletesTheCopiesThatOlderDataHasReplaced() {
        protect(PeriodicCluster.manual());
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.settle();
        List.of("data", "photos")
                .forEach(name -> assertThat(nodes.update(
                                name, update -> update.getAdoptBuilder().setNodeId("c")))
                        .isNull());
        nodes.cluster.setNodeState("a", NodeStatus.State.READY);
        nodes.settle();

        List<Finding> all = new ArrayList<>(findings());
        all.addAll(DataFindings.of(nodes.cluster.state(), nodes.cluster.state()));
        assertThat(all).extracting(Finding::code).contains(FindingCode.PERIODIC_COPY_UNUSED);
        assertThat(all.stream().flatMap(finding -> finding.hints().stream()))
                .noneMatch(hint -> hint.command().startsWith("skep volume rm data"))
                .anyMatch(hint -> hint.text().contains("no other copy has; its files are in skep-standby"));
    }

    @Test
    void turningCopiesOffKeepsTheLastCopyOfMissingData() {
        protect(PeriodicCluster.manual());
        nodes.cluster.advance(Duration.ofMinutes(15));
        nodes.fail(Role.SEND, "it is missing", "photos");

        List.of("data", "photos").forEach(name -> nodes.run(name, change -> change.setDisable(true)));

        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        assertThat(findings()).extracting(Finding::code).containsExactly(FindingCode.PERIODIC_COPY_UNUSED);
    }

    private KeptFiles emptiedNow(String location) {
        return KeptFiles.newBuilder()
                .setVolume("photos")
                .setLocation(location)
                .setEmptiedAt(nodes.operation(Role.RECEIVE).getPeriodic().getAsOf())
                .setLasting(true)
                .build();
    }

    private void completeWith(KeptFiles... emptied) {
        assertThat(nodes.report(
                        nodes.operation(Role.RECEIVE),
                        VolumeReport.newBuilder()
                                .setState(VolumeReport.State.SUCCEEDED)
                                .setPeriodic(PeriodicReport.newBuilder()
                                        .setWasEmptied(true)
                                        .addAllEmptiedFiles(List.of(emptied)))))
                .isTrue();
    }

    private List<Finding> findings() {
        return ProtectionFindings.of(nodes.cluster.state(), nodes.cluster.state(), nodes.cluster.world.now());
    }

    @Test
    void theOldCopyStaysUntilTheNewStandbyHasAllData() {
        protect(PeriodicCluster.manual());
        nodes.enable(PeriodicCluster.manual().setStandbyId("c").setDirectory("/mnt/usb"), "data", "photos");
        assertThat(nodes.operation(Role.RECEIVE).getPeriodic().getLocation().getDirectory())
                .isEqualTo("/mnt/usb");
        nodes.fail(Role.RECEIVE, "no space");
        assertThat(nodes.roles("photos")).isEqualTo("a ALONE b");
        assertThat(nodes.operations(Role.DELETE)).isEmpty();

        nodes.settleExcept(Role.DELETE);
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC c");
        assertThat(nodes.operation(Role.DELETE).getNodeId()).isEqualTo("b");
        assertThat(nodes.operation(Role.GRANT_LEASE).getNodeId()).isEqualTo("c");
    }

    @Test
    void anAbsentStandbyEndsTheLeaseAndIsReplacedUnlessItReturns() {
        protect(PeriodicCluster.manual());
        CopyLocation location = PeriodicCopies.copy(nodes.volume("data")).getLocation();
        nodes.cluster.setNodeState("b", NodeStatus.State.DOWN);
        assertThat(nodes.operations(Role.HOLD_LEASE)).isEmpty();
        nodes.cluster.advance(Duration.ofMinutes(29));
        assertThat(nodes.operations(Role.RECEIVE)).isEmpty();
        nodes.cluster.advance(Duration.ofMinutes(2));
        assertThat(nodes.operation(Role.RECEIVE).getNodeId()).isEqualTo("c");
        nodes.cluster.setNodeState("b", NodeStatus.State.READY);
        assertThat(nodes.operation(Role.RECEIVE).getPeriodic().getLocation()).isEqualTo(location);
        assertThat(nodes.operation(Role.DELETE).getNodeId()).isEqualTo("c");
        assertThat(nodes.replicas.nodesOf("web")).containsExactly("a");
    }

    @Test
    void aStandbyWithoutRoomIsPassedOver() {
        nodes.replicas.deploy("web", "pinned", "photos");
        nodes.enable(PeriodicCluster.manual(), "photos");
        nodes.fail(Role.RECEIVE, "no space");
        nodes.fail(Role.RECEIVE, "no space");
        assertThat(status()).contains("node host-c: no space");
        nodes.settle();
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC c");
    }

    @Test
    void addedDataJoinsTheCopyAndNeedsANewLease() {
        protect(PeriodicCluster.manual());
        CopyLocation location = PeriodicCopies.copy(nodes.volume("data")).getLocation();
        nodes.replicas.deploy("redis", "pinned", "cache");
        nodes.enable(PeriodicCluster.manual(), "cache");
        assertThat(nodes.operation(Role.RECEIVE).getPeriodic().getLocation()).isEqualTo(location);
        assertThat(nodes.operation(Role.RECEIVE).getVolumesCount()).isEqualTo(3);
        assertThat(nodes.operation(Role.HOLD_LEASE).getPeriodic().getLeased()).isFalse();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(nodes.rejection("data", change -> change.getFailOverBuilder().setSourceIsOff(true)))
                .contains("cache has no complete copy", "skep volume release cache");
        assertThat(nodes.update("cache", UpdateVolume.Builder::getReleaseBuilder))
                .isNull();
        nodes.run("data", change -> change.getFailOverBuilder().setSourceIsOff(true));
        nodes.settle();
        assertThat(nodes.replicas.nodesOf("db")).containsExactly("b");
    }

    @Test
    void turningItOffDeletesTheCopyWithTheLastVolume() {
        protect(PeriodicCluster.manual());
        nodes.run("data", change -> change.setDisable(true));
        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        assertThat(nodes.operation(Role.SEND).getVolumesList())
                .extracting(VolumeClaim::getName)
                .containsExactly("photos");
        nodes.run("photos", change -> change.setDisable(true));
        String first = nodes.operation(Role.DELETE).getId();
        nodes.fail(Role.DELETE, "the disk is not mounted");
        nodes.cluster.advance(Duration.ofMinutes(2));
        assertThat(nodes.operation(Role.DELETE).getId()).isNotEqualTo(first);
        nodes.settle();
        assertThat(nodes.cluster.state().volumes().values()).noneMatch(VolumeRecord::hasPeriodic);
    }

    @Test
    void aRemovedVolumeKeepsItsRecordUntilItsCopyIsDeleted() {
        protect(PeriodicCluster.manual());
        List.of("db", "web")
                .forEach(name ->
                        nodes.cluster.remove(nodes.replicas.service(name).getId()));
        nodes.settle();
        assertThat(nodes.update("data", UpdateVolume.Builder::getRemoveBuilder)).isNull();
        assertThat(nodes.update("photos", UpdateVolume.Builder::getRemoveBuilder))
                .isNull();
        nodes.follow(nodes.operation(Role.DELETE));
        assertThat(nodes.cluster.state().volumes().values()).isEmpty();
    }

    @Test
    void theLastCopyOutlivesTurningItOffAndStartingEmpty() {
        protect(PeriodicCluster.manual());
        CopyLocation location = PeriodicCopies.copy(nodes.volume("data")).getLocation();
        nodes.cluster.setNodeState("a", NodeStatus.State.DOWN);
        nodes.run("data", change -> change.setDisable(true));
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.update("data", UpdateVolume.Builder::getReleaseBuilder))
                .isNull();
        assertThat(nodes.update("photos", UpdateVolume.Builder::getReleaseBuilder))
                .isNull();
        nodes.settleExcept(Role.DELETE);
        assertThat(nodes.operations(Role.DELETE)).isEmpty();
        assertThat(PeriodicCopies.copy(nodes.volume("photos")).getLocation().getId())
                .isNotIn("", location.getId());

        assertThat(nodes.update("data", update -> update.getRemoveCopyBuilder().setNodeId("b")))
                .isNull();
        assertThat(nodes.update(
                        "photos", update -> update.getRemoveCopyBuilder().setNodeId("b")))
                .isNull();
        assertThat(nodes.operation(Role.DELETE).getPeriodic().getLocation()).isEqualTo(location);
    }

    @Test
    void aSplitSetKeepsItsCopyUntilBothPartsHaveTheirOwn() {
        protect(PeriodicCluster.manual());
        nodes.cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                nodes.volume("photos").toBuilder().setStack("album").build()));
        CopyLocation location = PeriodicCopies.copy(nodes.volume("data")).getLocation();
        assertThat(nodes.operations(Role.RECEIVE))
                .extracting(operation -> operation.getPeriodic().getLocation())
                .hasSize(2)
                .doesNotHaveDuplicates()
                .doesNotContain(location);
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.roles("photos")).isEqualTo("a IN_SYNC b");
        assertThat(PeriodicCopies.copy(nodes.volume("data")).getLocation())
                .isNotEqualTo(PeriodicCopies.copy(nodes.volume("photos")).getLocation());
    }

    @Test
    void bothMethodsShareTheStandbyThatThePreviewNames() {
        nodes.replicas.deploy("db", "replicated", "data");
        nodes.replicas.deploy("web", "pinned", "photos");
        nodes.settle();
        nodes.enable(PeriodicCluster.manual(), "photos");
        assertThat(nodes.roles("photos")).isEqualTo("a SYNCING b");
        nodes.enable(PeriodicCluster.manual().setStandbyId("c"), "photos");
        assertThat(Standbys.preview(nodes.cluster.state(), nodes.volume("data"), NodeFit.RULES)
                        .node())
                .isEqualTo(nodes.cluster.node("c"));
        nodes.settle();
        assertThat(nodes.replicas.roles("data")).isEqualTo("a IN_SYNC c");
    }

    @Test
    void theDataOfOneStackOnTwoNodesFormsTwoSets() {
        nodes.replicas.deploy("redis", "pinned", "cache");
        assertThat(nodes.update("cache", update -> update.getAdoptBuilder().setNodeId("c")))
                .isNull();
        protect(PeriodicCluster.unattended());
        nodes.enable(PeriodicCluster.unattended(), "cache");
        assertThat(nodes.operation(Role.SEND).getVolumesCount()).isOne();
        assertThat(PeriodicCopies.otherSources(nodes.cluster.state(), "shop", "a"))
                .containsExactly("c");
        nodes.settle();

        nodes.replicas.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("cache").setTargetId("a")));
        nodes.settle();
        assertThat(nodes.roles("cache")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.operation(Role.HOLD_LEASE).getVolumesCount()).isEqualTo(3);
    }

    @Test
    void badSettingsAreRefused() {
        nodes.replicas.deploy("web", "pinned", "photos");
        assertThat(nodes.rejection("photos", change -> change.getEnableBuilder().getIntervalBuilder()))
                .contains("between 1 second");
        assertThat(nodes.rejection("photos", change -> change.getEnableBuilder().setDirectory("usb")))
                .contains("absolute path");
        assertThat(nodes.rejection("photos", change -> change.getEnableBuilder().setStandbyId("x")))
                .contains("not found");
        assertThat(nodes.rejection("photos", change -> change.setCopyNow(true))).contains("has no periodic copy");
    }
}
