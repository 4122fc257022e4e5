package io.skep.control.data.backup;

import io.skep.apitypes.ErrorCode;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivitySupervisor;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.SharedVolumeRules;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.StaleCopy;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeJob.Phase;
import io.skep.wire.VolumeJobOrder;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Starts and ends the backups and restores of volumes. A job is part of its volume's record, so it survives a leader
 * change, and its hold ends in the same transaction as the job.
 *
 * <pre>
 * RUNNING --> STOPPING --> FINISHING --> SUCCEEDED
 *    |_________________________________^  a backup that stops no task
 * </pre>
 */
public final class VolumeJobs {
    private VolumeJobs() {}

    public static boolean isActive(VolumeRecord volume) {
        return RecordedActivities.hasJob(volume);
    }

    /** Ends an active job. Its node stops working on it, and its tasks continue. */
    public static void cancel(Transaction transaction, Instant now, VolumeRecord volume) {
        fail(transaction, now, volume, "it was cancelled");
    }

    /** Returns the activity that a backup of a volume would be. Reads all services. */
    public static Activity backupRequest(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        return volume == null
                ? Activity.of(ActivityKind.BACKUP, name)
                : RecordedActivities.job(
                        volume, new BackupLabels(state).newJob(volume).build());
    }

    /** Starts a backup and returns its ID. One that cannot run is recorded as failed, so that it raises a condition. */
    public static String startBackup(Transaction transaction, Instant now, String name, String id) {
        ClusterState state = transaction.state();
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null) {
            throw new CommandException(
                    Code.NOT_FOUND,
                    "volume " + name + " is not pinned, so it cannot be backed up; see \"skep volume ls\"");
        }
        if (BackupRecords.isBusyElsewhere(state, volume)) {
            throw new CommandException(
                    Code.ALREADY_EXISTS,
                    ErrorCode.BUSY,
                    "volume " + name + " is being backed up to repository " + BackupRepositories.of(volume.getJob()));
        } else if (BackupRecords.isBackingUp(volume)) {
            return volume.getJob().getId();
        }
        new Activities(state).require(backupRequest(state, name));
        if (volume.getData() == VolumeRecord.Data.NEW && !volume.getAmbiguous()) {
            throw new CommandException(Code.FAILED_PRECONDITION, "volume " + name + " has no data yet");
        }
        VolumeRecord started =
                start(state, volume, new BackupLabels(state).newJob(volume), id, volume.getNodeId(), now);
        String obstacle = volume.getNodeId().isEmpty() && volume.getAmbiguous()
                ? "several nodes have a copy; choose one with \"skep volume adopt\""
                : obstacle(state, started);
        if (obstacle == null) {
            transaction.put(Kind.VOLUME, started);
        } else {
            fail(transaction, now, started, obstacle);
        }
        return id;
    }

    /** Starts a restore and returns its ID. A volume that has no record, as after its removal, gets one. */
    public static String startRestore(Transaction transaction, Instant now, UpdateBackups.Restore request, String id) {
        ClusterState state = transaction.state();
        Node node = Lookups.require(state, Kind.NODE, request.getNodeId());
        VolumeRecord volume = state.volumes().get(request.getVolume());
        if (volume == null) {
            // The tasks of a volume without a record have no claims, so a hold would not stop them.
            DataUsers.requireUnused(state, request.getVolume());
            volume = VolumeRecord.newBuilder()
                    .setName(request.getVolume())
                    .setUid(id)
                    .setGeneration(1)
                    .build();
        }
        new Activities(state).require(Activity.of(ActivityKind.RESTORE, volume.getName()));
        volume = keepCopy(volume, node);
        VolumeRecord started = start(
                state,
                volume,
                VolumeJob.newBuilder().setRestore(true).setSnapshot(request.getSnapshot()),
                id,
                node.getId(),
                now);
        String obstacle = obstacle(state, started);
        if (obstacle != null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "cannot restore volume " + volume.getName() + ": " + obstacle);
        }
        transaction.put(Kind.VOLUME, started);
        return id;
    }

    /** The expiry of a stale copy on the target would delete the restored data with it. */
    private static VolumeRecord keepCopy(VolumeRecord volume, Node target) {
        VolumeRecord.Builder next = volume.toBuilder();
        for (StaleCopy.Builder copy : next.getStaleCopiesBuilderList()) {
            if (copy.getNodeId().equals(target.getId())) {
                if (copy.getDeleting()) {
                    throw new CommandException(
                            Code.FAILED_PRECONDITION,
                            "node " + DisplayFormat.name(target) + " is deleting its old data; try again afterwards");
                }
                copy.clearExpiresAt();
            }
        }
        return next.build();
    }

    private static String participle(VolumeJob job) {
        return job.getRestore() ? "restored" : "backed up";
    }

    private static VolumeRecord start(
            ClusterState state, VolumeRecord volume, VolumeJob.Builder job, String id, String nodeId, Instant now) {
        return volume.toBuilder()
                .setJob(job.setId(id)
                        .setRepository(
                                Lookups.requireCluster(state).getBackups().getName())
                        .setNodeId(nodeId)
                        .setGeneration(volume.getGeneration())
                        .setSince(ProtoTimes.timestamp(now)))
                .build();
    }

    /** Returns why the job of a volume cannot continue, or null. */
    static @Nullable String obstacle(ClusterState state, VolumeRecord volume) {
        VolumeJob job = volume.getJob();
        Node node = state.nodes().get(job.getNodeId());
        String loss = ActivitySupervisor.loss(state, List.of(job.getNodeId()));
        if (BackupRepositories.settings(state, job).isEmpty()) {
            return "no backup repository is configured";
        } else if (node == null || loss != null) {
            return loss;
        } else if (!NodeCapabilities.isSkep(node)) {
            return "node " + DisplayFormat.name(node) + " runs Docker Engine, and backups need a Skep node";
        } else if (!Nodes.withoutExecutor(node).isEmpty()) {
            return "node " + DisplayFormat.name(node) + " has no container engine";
        } else if (hasOtherData(volume)) {
            return "the volume got another owner or writer meanwhile";
        }
        return job.getPhase() == Phase.RUNNING ? DumpTargets.denial(state, job) : null;
    }

    /** Each writer of a shared volume has a new generation, which matters to a backup but not to a restore. */
    private static boolean hasOtherData(VolumeRecord volume) {
        return volume.getJob().getGeneration() != volume.getGeneration()
                && !(volume.getJob().getRestore() && VolumeRecords.isShared(volume));
    }

    /** Returns what the node of an active job has to do. */
    public static VolumeOperation operation(ClusterState state, VolumeRecord volume) {
        Cluster cluster = Lookups.requireCluster(state);
        BackupSettings settings =
                BackupRepositories.settings(state, volume.getJob()).orElse(BackupSettings.getDefaultInstance());
        return VolumeOperation.newBuilder()
                .setId(volume.getJob().getId())
                .setNodeId(volume.getJob().getNodeId())
                .addVolumes(VolumeRecords.newClaim(volume, List.of()).toBuilder()
                        .setReplicaId(
                                isInReplica(volume) ? Replicas.pair(volume).getId() : ""))
                .setJob(VolumeJobOrder.newBuilder()
                        .setJob(volume.getJob())
                        .setRepository(settings.getRepository())
                        .setClusterId(cluster.getId())
                        .setDowntimeLimitSeconds(settings.getDowntimeLimitSeconds())
                        .setDataGeneration(
                                VolumeRecords.isShared(volume)
                                        ? Math.max(1, volume.getDataGeneration())
                                        : volume.getGeneration())
                        .putAllLabels(labels(volume)))
                .build();
    }

    /** A restore to any node but the primary begins a pinned volume, which is then converted. */
    private static boolean isInReplica(VolumeRecord volume) {
        return Replicas.isReplicated(volume) && volume.getJob().getNodeId().equals(volume.getNodeId());
    }

    /** The label makes a node use the shared directory. The record lacks it if the services mount only the name. */
    private static Map<String, String> labels(VolumeRecord volume) {
        Map<String, String> labels = new TreeMap<>(volume.getLabelsMap());
        if (VolumeRecords.isShared(volume)) {
            labels.put(SkepLabel.VOLUME.key(), SharedVolumeTerms.SHARED);
        }
        return labels;
    }

    /** Applies the report of an active job's node. */
    public static void report(Transaction transaction, Instant now, VolumeRecord volume, VolumeReport report) {
        VolumeJob job = volume.getJob();
        switch (report.getState()) {
            case READY -> {
                if (job.getPhase() == Phase.RUNNING) {
                    hold(transaction, now, volume);
                }
            }
            case SUCCEEDED -> succeed(transaction, now, volume, report);
            case FAILED ->
                fail(
                        transaction,
                        now,
                        volume,
                        "node " + Nodes.name(transaction.state(), job.getNodeId()) + ": " + report.getError());
            case RUNNING, UNRECOGNIZED -> {}
        }
    }

    private static void hold(Transaction transaction, Instant now, VolumeRecord volume) {
        if (volume.hasHold()) {
            fail(transaction, now, volume, volume.getHold().getReason());
            return;
        }
        VolumeRecord.Builder next = volume.toBuilder();
        next.getJobBuilder().setPhase(Phase.STOPPING).setSince(ProtoTimes.timestamp(now));
        transaction.put(
                Kind.VOLUME,
                Holds.place(next.build(), volume.getJob().getId(), "it is being " + participle(volume.getJob()), now));
    }

    private static void succeed(Transaction transaction, Instant now, VolumeRecord volume, VolumeReport report) {
        ClusterState state = transaction.state();
        VolumeJob job = volume.getJob();
        Node node = state.nodes().get(job.getNodeId());
        if (node == null || hasOtherData(volume)) {
            fail(transaction, now, volume, String.valueOf(obstacle(state, volume)));
            return;
        }
        transaction.put(
                Kind.VOLUME,
                BackupRepositories.changeResults(
                        state, volume, BackupRepositories.of(job), own -> succeeded(state, now, own, node, report)));
    }

    private static VolumeRecord succeeded(
            ClusterState state, Instant now, VolumeRecord volume, Node node, VolumeReport report) {
        VolumeRecord.Builder next;
        if (volume.getJob().getRestore()) {
            next = ended(
                    isInReplica(volume)
                            ? Replicas.nextGeneration(state, volume, node.getId())
                            : VolumeRecords.withOwner(state, volume, node, now),
                    Phase.SUCCEEDED,
                    now);
            if (VolumeRecords.isShared(volume)) {
                next.setFileSystemId(SharedVolumeRules.fileSystemId(node));
            }
        } else {
            String id = report.getSnapshot().matches("[0-9a-f]{8,64}") ? report.getSnapshot() : "";
            next = ended(volume, Phase.SUCCEEDED, now);
            next.getJobBuilder().setSnapshot(id);
            next.getLastBackupBuilder()
                    .setAt(ProtoTimes.timestamp(now))
                    .setSnapshot(id)
                    .setGeneration(volume.getGeneration());
        }
        // After a restore, too, the repository has the volume's data.
        return BackupRecords.succeeded(state, next.clearBackupError().build(), report);
    }

    public static void fail(Transaction transaction, Instant now, VolumeRecord volume, String error) {
        VolumeRecord.Builder next = ended(volume, Phase.FAILED, now);
        next.getJobBuilder().setError(error);
        transaction.put(
                Kind.VOLUME,
                volume.getJob().getRestore()
                        ? next.build()
                        : BackupRepositories.changeResults(
                                transaction.state(),
                                next.build(),
                                BackupRepositories.of(volume.getJob()),
                                own -> own.toBuilder().setBackupError(error).build()));
    }

    private static VolumeRecord.Builder ended(VolumeRecord volume, Phase phase, Instant now) {
        VolumeRecord.Builder next = volume.toBuilder();
        // Dump commands may contain passwords.
        next.getJobBuilder()
                .setPhase(phase)
                .setSince(ProtoTimes.timestamp(now))
                .clearDumps()
                .clearOrigin()
                .clearReview();
        return Holds.release(next.build(), volume.getJob().getId()).toBuilder();
    }
}
