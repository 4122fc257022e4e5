package io.skep.control.data.activity;

import static io.skep.control.data.activity.ActivityKind.BACKUP;
import static io.skep.control.data.activity.ActivityKind.CONVERSION;
import static io.skep.control.data.activity.ActivityKind.DEPLOYMENT;
import static io.skep.control.data.activity.ActivityKind.EXPORT;
import static io.skep.control.data.activity.ActivityKind.FILE_RESTORE;
import static io.skep.control.data.activity.ActivityKind.IMPORT;
import static io.skep.control.data.activity.ActivityKind.MOVE;
import static io.skep.control.data.activity.ActivityKind.REMOVAL;
import static io.skep.control.data.activity.ActivityKind.RENAME;
import static io.skep.control.data.activity.ActivityKind.RESTORE;
import static io.skep.control.data.activity.ActivityKind.RUN;
import static io.skep.control.data.activity.ActivityKind.SAFE_UPDATE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import io.skep.control.ControlLoop;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.rename.VolumeRenames;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.ActivityLease;
import io.skep.wire.ChangeActivity;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.ReportSessions;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The stack shop, whose service db runs on node a with pinned volumes, and the commands that work on them. */
final class BusyStack {
    final ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();
    final TestCluster cluster = nodes.cluster;

    /** Makes each request differ from the one before, which it would otherwise merely repeat. */
    private int requests;

    BusyStack(String... volumes) {
        Command.Builder configure = Command.newBuilder();
        configure
                .getUpdateBackupsBuilder()
                .getSettingsBuilder()
                .setDowntimeLimitSeconds(600)
                .getRepositoryBuilder()
                .setPassword("nodes");
        execute(configure);
        nodes.deploy("db", "pinned", volumes);
    }

    ClusterState state() {
        return cluster.state();
    }

    VolumeRecord data() {
        return nodes.volume("data");
    }

    String execute(Command.Builder command) {
        ControlLoop.Outcome outcome = cluster.outcome(command);
        if (outcome.error() != null) {
            throw outcome.error();
        }
        return Objects.requireNonNull(outcome.result()).getId();
    }

    String start(ActivityKind kind) {
        return execute(command(kind, "data"));
    }

    Command.Builder command(ActivityKind kind, String volume) {
        requests++;
        Command.Builder command = Command.newBuilder();
        // An expression, so that a new kind does not compile until it has a command.
        Message.Builder _ = switch (kind) {
            case MOVE -> command.getMoveVolumeBuilder().setName(volume).setTargetId(requests % 2 == 1 ? "b" : "c");
            case RENAME ->
                command.getUpdateVolumeBuilder()
                        .setName(volume)
                        .getRenameBuilder()
                        .setFrom(volume)
                        .setTo("new" + requests)
                        .setNodeId("a");
            case BACKUP -> command.getUpdateBackupsBuilder().setBackUpVolume(volume);
            case RESTORE ->
                command.getUpdateBackupsBuilder()
                        .getRestoreVolumeBuilder()
                        .setVolume(volume)
                        .setNodeId("a")
                        .setSnapshot("0123abcd");
            case FILE_RESTORE, IMPORT, EXPORT, REMOVAL ->
                command.mergeFrom(lease(Activity.of(kind, volume)).build());
            case CONVERSION -> command.getUpdateVolumeBuilder().setName(volume).setReplicate(true);
            case SAFE_UPDATE, DEPLOYMENT ->
                command.getChangeStackUpdateBuilder()
                        .setStack("shop")
                        .getStartBuilder()
                        .setPlain(kind == DEPLOYMENT)
                        .addServices(nextVersion());
            case RUN ->
                command.getChangeOneOffTaskBuilder()
                        .setServiceId(nodes.service("db").getId())
                        .getCreateBuilder()
                        .addCommand("migrate");
        };
        return command;
    }

    private ServiceSpec.Builder nextVersion() {
        ServiceSpec.Builder spec = nodes.service("db").getSpec().toBuilder();
        spec.getTaskBuilder().getContainerBuilder().setImage("db:" + requests);
        return spec;
    }

    static Command.Builder lease(Activity activity) {
        return change(ChangeActivity.newBuilder().setBegin(ActivityLeases.request(activity)));
    }

    static Command.Builder change(ChangeActivity.Builder change) {
        return Command.newBuilder().setChangeActivity(change);
    }

    /** Returns whether an operation is at work, by its own record. */
    boolean runs(ActivityKind kind, String id) {
        ActivityLease lease = state().activityLeases().get(id);
        if (lease != null) {
            return lease.getPhase() != ActivityLease.Phase.WAITING;
        }
        StackUpdate update = state().stackUpdates().get(id);
        Task task = state().tasks().get(id);
        return switch (kind) {
            case MOVE -> operations().stream().anyMatch(VolumeOperation::hasSend);
            case RENAME -> VolumeRenames.isActive(data());
            case BACKUP, RESTORE ->
                operations().stream().anyMatch(operation -> operation.getId().equals(id));
            case FILE_RESTORE, IMPORT, EXPORT, REMOVAL -> false;
            case CONVERSION -> Replicas.isConverting(data());
            case SAFE_UPDATE, DEPLOYMENT ->
                update != null && !update.hasFinishedAt() && update.getPhase() != StackUpdate.Phase.WAITING;
            case RUN -> task != null && TaskStates.isDesired(task);
        };
    }

    /** Lets a running operation succeed. */
    void finish(ActivityKind kind, String id) {
        if (state().activityLeases().get(id) != null) {
            execute(change(ChangeActivity.newBuilder().setEnd(id)));
        } else if (kind == RUN) {
            cluster.report(id, TaskState.COMPLETE);
        } else {
            for (int i = 0; i < 200 && runs(kind, id); i++) {
                operations().forEach(this::follow);
                pass(Duration.ofSeconds(1));
            }
            assertThat(outcome(kind, id)).isIn("COMPLETED", "SUCCEEDED", "ALONE");
        }
        pass(Duration.ofSeconds(2));
    }

    private String outcome(ActivityKind kind, String id) {
        return switch (kind) {
            case MOVE -> data().getMove().getPhase().name();
            case RENAME -> data().getRename().getPhase().name();
            case BACKUP, RESTORE -> data().getJob().getPhase().name();
            case CONVERSION -> Replicas.pair(data()).getState().name();
            default ->
                Objects.requireNonNull(state().stackUpdates().get(id))
                        .getPhase()
                        .name();
        };
    }

    /** Lets time pass, while the requesters renew their leases. */
    void pass(Duration time) {
        for (long left = time.toSeconds(); left > 0; left -= 10) {
            execute(Command.newBuilder()
                    .setReportSessions(ReportSessions.newBuilder()
                            .setManagerId("m")
                            .addAllNodeIds(state().nodes().values().stream()
                                    .filter(Nodes::isAvailable)
                                    .map(Node::getId)
                                    .toList())));
            state().activityLeases()
                    .values()
                    .forEach(lease -> execute(change(ChangeActivity.newBuilder().setRenew(lease.getId()))));
            cluster.advance(Duration.ofSeconds(Math.min(left, 10)));
        }
    }

    List<VolumeOperation> operations() {
        return Stream.of("a", "b", "c")
                .flatMap(id -> VolumeOperations.ofNode(state(), id).stream())
                .toList();
    }

    /** Sends the next report of a healthy node. */
    void follow(VolumeOperation operation) {
        VolumeJob job = operation.getJob().getJob();
        boolean done = switch (operation.getKindCase()) {
            case SEND -> false;
            case JOB -> !job.getRestore() || job.getPhase() == VolumeJob.Phase.FINISHING;
            case CHECKPOINT -> operation.getCheckpoint().getLast();
            case REPLICA -> operation.getReplica().getPair().getLast();
            default -> true;
        };
        report(
                operation,
                done ? State.SUCCEEDED : State.READY,
                VolumeProgress.newBuilder().setPass(1));
    }

    void report(VolumeOperation operation, State state, VolumeProgress.Builder progress) {
        execute(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setOperationId(operation.getId())
                        .setNodeId(operation.getNodeId())
                        .setStack(operation.getStack())
                        .setVolume(
                                operation.getVolumesCount() == 0
                                        ? ""
                                        : operation.getVolumes(0).getName())
                        .setState(state)
                        .setProgress(progress)));
    }
}
