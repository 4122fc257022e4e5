package io.skep.agent.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.exec.ReplicaDevice.Disk;
import io.skep.agent.exec.ReplicaDevice.Link;
import io.skep.agent.exec.ReplicaDevice.Peer;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaRepair.Phase;
import io.skep.wire.ReplicaReport;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Safety lies in the order of reports and changes of the device, so one list has both. A report reads EVENT@EPOCH. */
final class ReplicaControllerTest {
    private static final Peer PEER = new Peer("other", "", "");
    private static final Peer FORMER_PEER = new Peer("former", "", "");
    private static final long GENERATION = 3;
    private static final String PROMOTE = "promote in generation " + GENERATION;

    private final List<String> actions = new ArrayList<>();
    private final ScriptedReplica replica = new ScriptedReplica(actions);
    private final ReplicaController controller =
            new ReplicaController(replica, (report, _) -> answer(report), GENERATION);
    private final ReplicaOrder.Builder order = ReplicaOrder.newBuilder().setPeerId(PEER.nodeId());
    private Instant now = Instant.EPOCH;
    private boolean leaderAccepts = true;

    @Test
    void aBootedPrimaryWaitsTenSecondsForItsStandby() {
        replica.disk = Disk.DOWN;
        assertThat(step(State.IN_SYNC, 1)).containsExactly("attach");
        now = now.plusMillis(9_999);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("connect");
        now = now.plusMillis(1);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("ALONE@1", "permit", PROMOTE, "mount");
    }

    @Test
    void neitherAnOrderNorAnEarlierPermissionPromotes() {
        replica.permitted = true;
        leaderAccepts = false;
        assertThat(step(State.ALONE, 1)).containsExactly("revoke", "ALONE@1", "connect");
        leaderAccepts = true;
        assertThat(step(State.ALONE, 1)).containsExactly("ALONE@1", "permit", PROMOTE, "mount");
    }

    @Test
    void anOutdatedReplicaIsPromotedOnlyByForceAndAnIncompleteOneNever() {
        replica.disk = Disk.OUTDATED;
        assertThat(step(State.ALONE, 1)).containsExactly("connect");
        order.getPairBuilder().setForce(true);
        replica.disk = Disk.INCONSISTENT;
        assertThat(step(State.ALONE, 2)).isEmpty();
        replica.disk = Disk.OUTDATED;
        assertThat(step(State.ALONE, 2)).containsExactly("ALONE@2", "permit", "force in generation 3", "mount");
    }

    @Test
    void aConnectedReplicaIsPromotedOnceItIsCurrentAndHasNoRival() {
        replica.inSyncWith(PEER);
        assertThat(step(State.PROMOTING, 1)).isEmpty();
        replica.peerPrimary = true;
        assertThat(step(State.IN_SYNC, 2)).isEmpty();
        replica.peerPrimary = false;
        replica.disk = Disk.CONSISTENT;
        assertThat(step(State.IN_SYNC, 2)).isEmpty();
        replica.disk = Disk.UP_TO_DATE;
        assertThat(step(State.IN_SYNC, 2)).containsExactly(PROMOTE, "mount");
    }

    @Test
    void aConnectionToAFormerStandbyDoesNotPromote() {
        replica.inSyncWith(FORMER_PEER);
        assertThat(step(State.ALONE, 1)).containsExactly("disconnect", "connect");
    }

    @Test
    void aRestoredRecordPromotesNothingBeforeTheReplicasAreCompared() {
        assertThat(step(State.RECOVERING, 1)).containsExactly("connect");
        now = now.plusSeconds(3_600);
        assertThat(step(State.RECOVERING, 1)).isEmpty();
        replica.inSyncWith(PEER);
        replica.peerPrimary = true;
        assertThat(step(State.RECOVERING, 1)).isEmpty();
        replica.peerPrimary = false;
        assertThat(step(State.RECOVERING, 1)).containsExactly("IN_SYNC@1");
        assertThat(step(State.RECOVERING, 1)).isEmpty();
    }

    @Test
    void anOutdatedOrderDoesNotRenewAPermissionThatWasGivenUp() {
        writeAlone();
        replica.inSyncWith(PEER);
        assertThat(step(State.ALONE, 2)).containsExactly("revoke", "IN_SYNC@2");
        replica.losePeer();
        leaderAccepts = false;
        assertThat(step(State.ALONE, 2)).containsExactly("ALONE@2");
        leaderAccepts = true;
        assertThat(step(State.ALONE, 2)).containsExactly("ALONE@2", "permit", "resume");
    }

    @Test
    void aSyncIsReportedOnANewEpochUntilItIsAccepted() {
        writeAlone();
        replica.link = Link.SYNCING;
        assertThat(step(State.ALONE, 2)).containsExactly("SYNCING@2");
        replica.inSyncWith(PEER);
        assertThat(step(State.ALONE, 2)).containsExactly("revoke");
        leaderAccepts = false;
        assertThat(step(State.SYNCING, 3)).containsExactly("IN_SYNC@3");
        leaderAccepts = true;
        assertThat(step(State.SYNCING, 3)).containsExactly("IN_SYNC@3");
        assertThat(step(State.SYNCING, 3)).isEmpty();
    }

    @Test
    void whatWasSeenBeforeThePermissionEndedIsNotReported() {
        writeAlone();
        replica.inSyncWith(PEER);
        replica.meanwhile = replica::losePeer;
        assertThat(step(State.ALONE, 2)).containsExactly("revoke");
    }

    @ParameterizedTest
    @ValueSource(strings = {"link", "disk", "peer's disk", "peer"})
    void aPairIsNotInSyncWithAnother(String difference) {
        writeAlone();
        replica.inSyncWith(PEER);
        switch (difference) {
            case "link" -> replica.link = Link.SYNCING;
            case "disk" -> replica.disk = Disk.INCONSISTENT;
            case "peer's disk" -> replica.peerDisk = Disk.OUTDATED;
            default -> replica.peer = FORMER_PEER;
        }
        assertThat(step(State.ALONE, 2)).noneMatch(action -> action.startsWith("IN_SYNC"));
    }

    @Test
    void aPrimaryWhoseStandbyTheQuorumNeedsKeepsItsPermissionUntilItsDiskFails() {
        serve();
        order.getPairBuilder().setManual(true);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("ALONE@1", "permit");
        assertThat(step(State.ALONE, 2)).containsExactly("IN_SYNC@2");
        replica.disk = Disk.FAILED;
        assertThat(step(State.IN_SYNC, 3)).containsExactly("revoke", "PRIMARY_OUTDATED@3");
    }

    @Test
    void aPrimaryWithoutADiskVouchesOnlyForItsPresentStandby() {
        serve();
        replica.disk = Disk.FAILED;
        replica.peer = FORMER_PEER;
        assertThat(step(State.ALONE, 1)).containsExactly("release");
    }

    @Test
    void aPrimaryDoesNotCreateItsMissingReplica() {
        replica.disk = Disk.DOWN;
        replica.attachFails = true;
        assertThat(step(State.IN_SYNC, 1)).containsExactly("attach", "UNAVAILABLE@1");
    }

    @Test
    void aDemotionIsReportedAfterTheRelease() {
        serve();
        order.setDemote(true);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("release");
        assertThat(step(State.IN_SYNC, 1)).containsExactly("DEMOTED@1");
    }

    @Test
    void aShutdownIsReportedOnceTheReplicaIsDown() throws IOException {
        serve();
        order.getPairBuilder().setEpoch(4);
        controller.shutDown(order.build());
        assertThat(actions).containsExactly("down", "UNAVAILABLE@4");
    }

    @Test
    void aStandbyCutsThePrimaryOffAndDoesNotPromoteItself() {
        standBy();
        assertThat(step(State.IN_SYNC, 1)).isEmpty();
        assertThat(step(State.PROMOTING, 2)).containsExactly("disconnect", "FENCED@2");
        order.getPairBuilder().setReleased(true);
        assertThat(step(State.PROMOTING, 2)).isEmpty();
    }

    @Test
    void aStandbyThatCouldStillConnectHasNotFenced() {
        standBy();
        replica.losePeer();
        replica.meanwhile = replica::losePeer;
        assertThat(step(State.PROMOTING, 1)).containsExactly("disconnect");
    }

    @ParameterizedTest
    @EnumSource(names = {"OUTDATED", "INCONSISTENT", "FAILED"})
    void aStandbyIsJudgedByItsDiskAfterTheCut(Disk disk) {
        standBy();
        replica.meanwhile = () -> replica.disk = disk;
        assertThat(step(State.PROMOTING, 1)).containsExactly("disconnect");
        assertThat(step(State.PROMOTING, 1)).containsExactly("STANDBY_OUTDATED@1");
    }

    @Test
    void onlyACurrentStandbyReportsThePrimarysDisk() {
        standBy();
        replica.peerDisk = Disk.FAILED;
        replica.disk = Disk.INCONSISTENT;
        assertThat(step(State.SYNCING, 1)).isEmpty();
        replica.disk = Disk.UP_TO_DATE;
        assertThat(step(State.SYNCING, 1)).containsExactly("PRIMARY_OUTDATED@1");
    }

    @Test
    void aDeposedPrimaryReleasesTheVolumeBeforeItDiscardsItsWrites() {
        order.setRole(Role.STANDBY);
        replica.primary = true;
        assertThat(step(State.ALONE, 1)).containsExactly("release");
        assertThat(step(State.ALONE, 1)).containsExactly("connect and discard");
    }

    @Test
    void aStandbyThatIsNewerThanItsOrderDiscardsNothing() {
        order.setRole(Role.STANDBY);
        replica.generation = GENERATION + 1;
        assertThat(step(State.IN_SYNC, 1)).containsExactly("down", "STANDBY_OUTDATED@1");
        assertThat(step(State.RECOVERING, 2)).containsExactly("attach", "connect");
    }

    @Test
    void aBlankStandbyUsesOnlyTheAnswerToItsOwnRequest() {
        order.setRole(Role.STANDBY)
                .getPairBuilder()
                .getSeedBuilder()
                .setRequest(4)
                .setGeneration(8);
        replica.disk = Disk.DOWN;
        replica.seedRequest = 5;
        assertThat(step(State.ALONE, 1)).containsExactly("seed 5");
        order.getPairBuilder().getSeedBuilder().clear().setRequest(5);
        assertThat(step(State.ALONE, 1)).isEmpty();
        order.getPairBuilder().getSeedBuilder().setGeneration(8);
        assertThat(step(State.ALONE, 1)).containsExactly("create", "attach or create", "connect and discard");
    }

    @Test
    void aPrimaryDescribesItsDataOnlyAfterItHasLeftItsFormerStandby() {
        serve();
        replica.inSyncWith(FORMER_PEER);
        order.getPairBuilder().getSeedBuilder().setRequest(5);
        leaderAccepts = false;
        assertThat(step(State.ALONE, 1)).containsExactly("ALONE@1");
        leaderAccepts = true;
        assertThat(step(State.ALONE, 1))
                .containsExactly("ALONE@1", "permit", "disconnect", "connect", "describe", "seed 5");
    }

    @Test
    void aStandbyWithoutRoomLeavesEvenWithoutAQuorumAndReturnsWithRoom() {
        standBy();
        replica.hasSpace = false;
        leaderAccepts = false;
        assertThat(step(State.IN_SYNC, 1)).containsExactly("down", "STANDBY_OUTDATED@1");
        assertThat(step(State.IN_SYNC, 1)).containsExactly("STANDBY_OUTDATED@1");
        assertThat(step(State.ALONE, 2)).isEmpty();
        replica.hasSpace = true;
        assertThat(step(State.ALONE, 2)).startsWith("attach or create");
    }

    @Test
    void aStandbyWithoutRoomStaysWhileItMayBeNeeded() {
        standBy();
        replica.hasSpace = false;
        replica.peerDisk = Disk.FAILED;
        assertThat(step(State.IN_SYNC, 1)).containsExactly("PRIMARY_OUTDATED@1");
        replica.peerDisk = Disk.UP_TO_DATE;
        assertThat(step(State.PROMOTING, 2)).containsExactly("disconnect", "FENCED@2");
    }

    @Test
    void aStandbyThatBootsWithAFullDiskIsNotPromoted() {
        order.setRole(Role.STANDBY);
        replica.disk = Disk.DOWN;
        replica.hostFull = true;
        assertThat(step(State.PROMOTING, 1)).containsExactly("STANDBY_OUTDATED@1");
    }

    @Test
    void aPrimaryThatCannotMountHandsOverOnceUnlessTheOtherHasFailedToo() {
        order.getPairBuilder().getStandbyHealthBuilder().setDamaged(true);
        replica.inSyncWith(PEER);
        replica.mountFails = true;
        assertThat(step(State.IN_SYNC, 1)).containsExactly(PROMOTE, "mount");
        assertThat(step(State.IN_SYNC, 1)).containsExactly("compare");
        order.getPairBuilder().clearStandbyHealth();
        assertThat(step(State.IN_SYNC, 1)).containsExactly("release", "UNAVAILABLE@1");
        now = now.plusSeconds(30);
        assertThat(step(State.IN_SYNC, 1)).containsExactly(PROMOTE, "mount");
        assertThat(step(State.IN_SYNC, 1)).isEmpty();
    }

    @Test
    void differencesAreOverwrittenUnaskedOnlyIfTheStandbyAloneHasShownDamage() {
        serveWithDifferences();
        assertThat(step(State.IN_SYNC, 1)).isEmpty();
        order.getPairBuilder().getStandbyHealthBuilder().setDamaged(true);
        replica.health.setDamaged(true);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("compare");
        replica.health.setDamaged(false);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("ALONE@1", "permit", "disconnect");
    }

    @Test
    void aRepairChoosesNoCopyOfAFileByItself() {
        serveWithDifferences();
        order.getPairBuilder().getRepairBuilder().setNumber(1).setGeneration(GENERATION);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("compare", "FAILED");
        order.getPairBuilder().getRepairBuilder().setNumber(2).setKeepPrimary(true);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("compare", "STOPPING");
        order.getPairBuilder().getRepairBuilder().setPhase(Phase.CHECKING).setGeneration(GENERATION - 1);
        assertThat(step(State.IN_SYNC, 1))
                .as("the choice of the former primary")
                .isEmpty();
        order.getPairBuilder().getRepairBuilder().setGeneration(GENERATION);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("ALONE@1", "permit", "disconnect");
        replica.health.clear();
        assertThat(step(State.ALONE, 2)).containsExactly("connect", "repair", "SUCCEEDED");
        assertThat(step(State.ALONE, 2)).containsExactly("SUCCEEDED");
    }

    @Test
    void aRepairChangesNothingIfThePrimaryHasTheDamagedCopy() {
        serveWithDifferences();
        replica.outsideFiles = true;
        replica.sound = false;
        order.getPairBuilder().getRepairBuilder().setNumber(1).setGeneration(GENERATION);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("compare", "STOPPING");
        order.getPairBuilder().getRepairBuilder().setPhase(Phase.CHECKING);
        assertThat(step(State.IN_SYNC, 1)).containsExactly("check", "FAILED");
    }

    private void serveWithDifferences() {
        serve();
        replica.health.setDifferingBytes(4096);
    }

    private void serve() {
        replica.primary = true;
        replica.mounted = true;
        replica.inSyncWith(PEER);
    }

    private void writeAlone() {
        serve();
        replica.losePeer();
        assertThat(step(State.IN_SYNC, 1)).containsExactly("ALONE@1", "permit", "resume");
    }

    private void standBy() {
        order.setRole(Role.STANDBY);
        replica.inSyncWith(PEER);
        replica.peerPrimary = true;
    }

    /** Returns what the controller does in one pass. */
    private List<String> step(State state, long epoch) {
        actions.clear();
        order.getPairBuilder().setState(state).setEpoch(epoch);
        controller.step(order.build(), now);
        return List.copyOf(actions);
    }

    private boolean answer(ReplicaReport report) {
        if (report.getEvent() != ReplicaReport.Event.NONE) {
            actions.add(report.getEvent() + "@" + report.getEpoch());
        }
        if (report.hasSeed()) {
            actions.add("seed " + report.getSeed().getRequest());
        } else if (report.hasRepair()) {
            actions.add(report.getRepair().getPhase().name());
        }
        return leaderAccepts;
    }
}
