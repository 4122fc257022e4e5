package io.skep.control.data.replica;

import static io.skep.wire.NodeStatus.State.DOWN;
import static io.skep.wire.NodeStatus.State.READY;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.data.volume.Replicas;
import io.skep.wire.Command;
import io.skep.wire.MoveVolume;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.VolumeOperation;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Which reports the leader believes, and when it exchanges the roles. One task has the volumes data and wal. */
final class ReplicaReportsTest {
    private final ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();

    @BeforeEach
    void deployInSync() {
        nodes.deploy("db", "replicated", "data", "wal");
        nodes.settle();
        assertRoles("a IN_SYNC b");
    }

    @ParameterizedTest
    @CsvSource({
        "PRIMARY, UNAVAILABLE, a PROMOTING b",
        "PRIMARY, PRIMARY_OUTDATED, a PROMOTING b",
        "STANDBY, PRIMARY_OUTDATED, a PROMOTING b",
        "STANDBY, STANDBY_OUTDATED, a ALONE b"
    })
    void aFaultCountsOnlyInItsEpoch(Role role, Event event, String roles) {
        VolumeOperation earlier = nodes.operation("data", role);
        resync();
        nodes.report(earlier, event, "");
        assertRoles("a IN_SYNC b");
        report("data", role, event);
        assertRoles(roles);
    }

    @ParameterizedTest
    @EnumSource(names = {"ALONE", "SYNCING"})
    void aDelayedSyncDoesNotUndoALaterPermission(Event request) {
        report("data", Role.PRIMARY, request);
        VolumeOperation earlier = nodes.operation("data", Role.PRIMARY);
        nodes.report(earlier, request, "");
        nodes.report(earlier, Event.IN_SYNC, "");
        setPrimaryNode(DOWN);
        assertRoles("a " + request + " b");
    }

    @ParameterizedTest
    @EnumSource(names = {"ALONE", "SYNCING"})
    void onlyACurrentRequestShowsThatThePrimaryIsBack(Event request) {
        VolumeOperation earlier = nodes.operation("data", Role.PRIMARY);
        report("data", Role.PRIMARY, Event.UNAVAILABLE);
        nodes.report(earlier, request, "");
        assertRoles("a PROMOTING b");
        report("data", Role.PRIMARY, request);
        assertRoles("a IN_SYNC b");
    }

    @Test
    void aFailoverWaitsUntilEachVolumeIsFencedInThisAttempt() {
        setPrimaryNode(DOWN);
        VolumeOperation earlier = nodes.operation("data", Role.STANDBY);
        nodes.report(earlier, Event.FENCED, "");
        setPrimaryNode(READY);
        assertRoles("a IN_SYNC b");

        setPrimaryNode(DOWN);
        report("wal", Role.STANDBY, Event.FENCED);
        nodes.report(earlier, Event.FENCED, "");
        assertRoles("a PROMOTING b");
        report("data", Role.STANDBY, Event.FENCED);
        assertRoles("b ALONE a");
    }

    @ParameterizedTest
    @EnumSource(names = {"ALONE", "SYNCING", "IN_SYNC", "DEMOTED", "FENCED"})
    void thePrimaryHasNoSayDuringAFailover(Event event) {
        setPrimaryNode(DOWN);
        var before = Replicas.pair(nodes.volume("data"));
        report("data", Role.PRIMARY, event);
        assertThat(Replicas.pair(nodes.volume("data"))).isEqualTo(before);
    }

    @Test
    void aReportFromAnEarlierGenerationIsIgnored() {
        VolumeOperation deposed = nodes.operation("data", Role.PRIMARY);
        move();
        nodes.settle();
        nodes.report(deposed, Event.ALONE, "");
        assertRoles("b IN_SYNC a");
    }

    @Test
    void aMoveWaitsUntilEachVolumeIsDemotedInThisEpoch() {
        VolumeOperation earlier = nodes.operation("data", Role.PRIMARY);
        resync();
        move();
        report("wal", Role.PRIMARY, Event.DEMOTED);
        nodes.report(earlier, Event.DEMOTED, "");
        report("data", Role.STANDBY, Event.FENCED);
        assertRoles("a IN_SYNC b");
        report("data", Role.PRIMARY, Event.DEMOTED);
        assertRoles("b IN_SYNC a");
    }

    private void move() {
        nodes.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setTargetId("b")));
        nodes.idle();
    }

    private void resync() {
        report("data", Role.PRIMARY, Event.ALONE);
        report("data", Role.PRIMARY, Event.IN_SYNC);
    }

    private void report(String volume, Role role, Event event) {
        nodes.report(nodes.operation(volume, role), event, "");
    }

    private void setPrimaryNode(NodeStatus.State state) {
        nodes.cluster.setNodeState("a", state);
        nodes.idle();
    }

    private void assertRoles(String roles) {
        nodes.idle();
        assertThat(nodes.roles("data")).isEqualTo(roles);
    }
}
