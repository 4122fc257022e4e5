package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlLoop;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Command;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicOrder.Role;
import io.skep.wire.PeriodicReport;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Adds to a {@link ReplicatedCluster} nodes that follow the orders of periodic copies as healthy ones do. */
public final class PeriodicCluster {
    public final ReplicatedCluster replicas;
    public final TestCluster cluster;

    public PeriodicCluster(ReplicatedCluster replicas) {
        this.replicas = replicas;
        this.cluster = replicas.cluster;
    }

    public static PeriodicSettings.Builder manual() {
        return PeriodicSettings.newBuilder();
    }

    public static PeriodicSettings.Builder unattended() {
        return manual().setAcceptedLoss(ProtoTimes.toProto(Duration.ofHours(1)));
    }

    public void enable(PeriodicSettings.Builder settings, String... volumes) {
        for (String volume : volumes) {
            run(volume, change -> change.setEnable(settings));
        }
    }

    public void run(String volume, Consumer<ChangePeriodicCopy.Builder> change) {
        assertThat(rejection(volume, change)).isNull();
    }

    public @Nullable String rejection(String volume, Consumer<ChangePeriodicCopy.Builder> change) {
        return update(volume, update -> change.accept(update.getPeriodicBuilder()));
    }

    /** Returns why the command was refused, or null. */
    public @Nullable String update(String volume, Consumer<UpdateVolume.Builder> change) {
        Command.Builder command = Command.newBuilder();
        change.accept(command.getUpdateVolumeBuilder().setName(volume));
        return cluster.rejection(command);
    }

    /** Lets the nodes that are up follow all their orders. */
    public void settle() {
        settleExcept(_ -> false);
    }

    public void settleExcept(Role role) {
        settleExcept(order -> order.getRole() == role);
    }

    public void settleExcept(Predicate<PeriodicOrder> ignored) {
        for (int round = 0; round < 30; round++) {
            replicas.settle();
            List<VolumeRecord> before = List.copyOf(cluster.state().volumes().values());
            operations().stream()
                    .filter(operation -> Nodes.isReady(cluster.state(), operation.getNodeId())
                            && !ignored.test(operation.getPeriodic()))
                    .forEach(this::follow);
            if (before.equals(List.copyOf(cluster.state().volumes().values()))) {
                return;
            }
        }
        throw new AssertionError("the periodic copies do not come to rest");
    }

    public void follow(VolumeOperation operation) {
        PeriodicOrder order = operation.getPeriodic();
        VolumeReport.Builder done = VolumeReport.newBuilder().setState(VolumeReport.State.SUCCEEDED);
        operation.getVolumesList().forEach(claim -> done.getPeriodicBuilder().putSizeBytes(claim.getName(), 100));
        var _ = switch (order.getRole()) {
            case HOLD_LEASE -> !order.getLeased() && report(operation, PeriodicReport.Event.LEASED);
            case GRANT_LEASE -> order.getFence() && report(operation, PeriodicReport.Event.FENCED);
            case KEEP -> {
                VolumeClaim claim = operation.getVolumes(0);
                done.getPeriodicBuilder()
                        .addKeptBuilder()
                        .setVolume(claim.getName())
                        .setLocation(claim.getHostPath().isEmpty() ? claim.getName() : claim.getHostPath())
                        .setNewerFiles(1)
                        .addNewerNames("new.jpg");
                yield report(operation, done);
            }
            case RECEIVE, INSTALL, DELETE -> report(operation, done);
            case SEND, UNRECOGNIZED -> false;
        };
    }

    public List<VolumeOperation> operations() {
        return cluster.state().volumes().values().stream()
                .flatMap(volume -> VolumeOperations.of(cluster.state(), volume).stream())
                .filter(VolumeOperation::hasPeriodic)
                .toList();
    }

    public List<VolumeOperation> operations(Role role) {
        return operations().stream()
                .filter(operation -> operation.getPeriodic().getRole() == role)
                .toList();
    }

    public VolumeOperation operation(Role role) {
        assertThat(operations(role)).as(role.name()).hasSize(1);
        return operations(role).getFirst();
    }

    public void fail(Role role, String error, String... emptied) {
        assertThat(report(
                        operation(role),
                        VolumeReport.newBuilder()
                                .setState(VolumeReport.State.FAILED)
                                .setError(error)
                                .setPeriodic(PeriodicReport.newBuilder().addAllEmptied(List.of(emptied)))))
                .isTrue();
    }

    public boolean report(VolumeOperation operation, PeriodicReport.Event event) {
        return report(
                operation,
                VolumeReport.newBuilder()
                        .setState(VolumeReport.State.READY)
                        .setPeriodic(PeriodicReport.newBuilder()
                                .setEvent(event)
                                .setEpoch(operation.getPeriodic().getEpoch())));
    }

    /** Returns whether a new leader accepts the report. */
    public boolean report(VolumeOperation operation, VolumeReport.Builder report) {
        cluster.changeLeader();
        ControlLoop.Outcome outcome = cluster.outcome(Command.newBuilder()
                .setReportVolume(report.setOperationId(operation.getId())
                        .setVolume(operation.getVolumes(0).getName())
                        .setNodeId(operation.getNodeId())));
        assertThat(outcome.error()).isNull();
        return CommandResults.ofId(operation.getId()).equals(outcome.result());
    }

    public VolumeRecord volume(String name) {
        return replicas.volume(name);
    }

    /** Returns the source, the state and the standby, such as "a IN_SYNC b". */
    public String roles(String name) {
        VolumeRecord volume = volume(name);
        return (volume.getNodeId() + " " + PeriodicCopies.state(volume) + " " + PeriodicCopies.standbyId(volume))
                .strip();
    }
}
