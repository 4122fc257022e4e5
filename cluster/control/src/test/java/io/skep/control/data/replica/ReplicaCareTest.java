package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.FindingCode;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.Replicas;
import io.skep.control.status.explain.ReplicaFindings;
import io.skep.wire.Command;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaRepair.Phase;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The leader's part in sparse replicas, their health and their repair. */
final class ReplicaCareTest {
    private ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();

    @BeforeEach
    void deploy() {
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
    }

    @Test
    void aNewVolumeIsSparse() {
        assertThat(pair().getSparse()).isTrue();
    }

    @Test
    void anAnswerCountsOnlyForTheLastRequestAndUntilTheSyncBegins() {
        report(Role.STANDBY, seen -> seen.getSeedBuilder().setRequest(1));
        report(Role.STANDBY, seen -> seen.getSeedBuilder().setRequest(2));
        report(Role.PRIMARY, seen -> seen.getSeedBuilder().setRequest(1).setGeneration(8));
        assertThat(pair().getSeed().getGeneration()).isZero();
        report(Role.PRIMARY, seen -> seen.getSeedBuilder().setRequest(2).setGeneration(10));
        report(Role.STANDBY, seen -> seen.getSeedBuilder().setRequest(2));
        assertThat(pair().getSeed().getGeneration()).isEqualTo(10);
        report(Role.PRIMARY, seen -> seen.setEvent(Event.SYNCING));
        assertThat(pair().hasSeed()).isFalse();
    }

    @Test
    void damageStaysWithItsNodeUntilAComparisonFindsNoDifference() {
        report(
                Role.PRIMARY,
                seen -> seen.getHealthBuilder()
                        .setDamaged(true)
                        .setDifferingBytes(4096)
                        .setGrowthError("resize2fs failed"));
        assertThat(ReplicaFindings.of(nodes.cluster.state(), nodes.cluster.state()).stream()
                        .map(finding -> finding.code()))
                .contains(FindingCode.REPLICA_DAMAGED, FindingCode.REPLICAS_DIFFER, FindingCode.REPLICA_FULL);
        failOver();
        report(Role.STANDBY, seen -> seen.getHealthBuilder().setDiskBytes(1));
        report(Role.PRIMARY, seen -> seen.getHealthBuilder().setDiskBytes(1));
        assertThat(pair().getStandbyHealth().getDamaged()).isTrue();
        report(
                Role.PRIMARY,
                seen -> seen.getHealthBuilder().getComparedAtBuilder().setSeconds(1));
        assertThat(pair().getStandbyHealth().getDamaged()).isFalse();
    }

    @Test
    void aRepairStopsTheTasksOnlyForItsCheck() {
        assertThat(nodes.cluster.rejection(repair("b"))).contains("run \"skep volume move data --to");
        assertThat(nodes.cluster.rejection(repair("c"))).contains("has no current copy");
        beginCheck();
        report(Role.PRIMARY, seen -> seen.getRepairBuilder().setNumber(7).setPhase(Phase.SUCCEEDED));
        assertThat(new Activities(nodes.cluster.state()).on("data"))
                .extracting(Activity::title)
                .containsExactly("the repair of volume data");
        report(Role.PRIMARY, seen -> seen.getRepairBuilder().setNumber(1).setPhase(Phase.SUCCEEDED));
        assertThat(nodes.nodesOf("db")).containsExactly("a");
    }

    @Test
    void aFailoverEndsARepair() {
        beginCheck();
        failOver();
        assertThat(pair().getRepair().getPhase()).isEqualTo(Phase.FAILED);
        assertThat(nodes.nodesOf("db")).containsExactly("b");
    }

    private void beginCheck() {
        nodes.run(repair(""));
        nodes.idle();
        assertThat(nodes.nodesOf("db")).containsExactly("a");
        report(Role.PRIMARY, seen -> seen.getRepairBuilder().setNumber(1).setPhase(Phase.STOPPING));
        assertThat(nodes.nodesOf("db")).isEmpty();
        assertThat(pair().getRepair().getPhase()).isEqualTo(Phase.CHECKING);
    }

    private void failOver() {
        report(Role.PRIMARY, seen -> seen.setEvent(Event.UNAVAILABLE));
        report(Role.STANDBY, seen -> seen.setEvent(Event.FENCED));
        assertThat(nodes.roles("data")).isEqualTo("b ALONE a");
    }

    private static Command.Builder repair(String fromId) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateVolumeBuilder().setName("data").setRepairFrom(fromId);
        return command;
    }

    private void report(Role role, Consumer<ReplicaReport.Builder> content) {
        VolumeOperation operation = nodes.operation("data", role);
        Command.Builder command = Command.newBuilder();
        content.accept(command.getReportVolumeBuilder()
                .setOperationId(operation.getId())
                .setVolume("data")
                .setNodeId(operation.getNodeId())
                .setState(VolumeReport.State.READY)
                .getReplicaBuilder()
                .setEpoch(pair().getEpoch()));
        nodes.cluster.changeLeader();
        nodes.run(command);
        nodes.idle();
    }

    private ReplicaPair pair() {
        return Replicas.pair(nodes.volume("data"));
    }
}
