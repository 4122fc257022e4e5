package io.skep.control.command;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.volume.VolumeJobs;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.CommandResult;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.time.Instant;

/** Handles the commands that configure the backup repository, start volume jobs and record the results of backups. */
final class BackupCommands {
    private final IdSource ids;

    BackupCommands(IdSource ids) {
        this.ids = ids;
    }

    CommandResult update(Transaction transaction, Instant now, UpdateBackups command) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        ClusterBackups.Builder backups = cluster.getBackups().toBuilder();
        if (!backups.hasSettings() && !command.hasSettings() && !command.hasDisable()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "no backup repository is configured; see \"skep backup configure\"");
        }
        switch (command.getChangeCase()) {
            case BACK_UP_VOLUME -> {
                return CommandResults.ofId(
                        VolumeJobs.startBackup(transaction, now, command.getBackUpVolume(), ids.nextId()));
            }
            case RESTORE_VOLUME -> {
                return CommandResults.ofId(
                        VolumeJobs.startRestore(transaction, now, command.getRestoreVolume(), ids.nextId()));
            }
            case SETTINGS -> configure(backups, command.getSettings(), now);
            case DISABLE -> {
                backups.clear();
                for (VolumeRecord volume : transaction.state().volumes().values()) {
                    if (!volume.getBackupError().isEmpty()) {
                        transaction.put(
                                Kind.VOLUME,
                                volume.toBuilder().clearBackupError().build());
                    }
                }
            }
            case STEP_RESULT -> record(backups, command.getStepResult(), now);
            case RUN_COMPLETED -> backups.setLastRun(command.getRunCompleted());
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        if (!backups.build().equals(cluster.getBackups())) {
            transaction.put(
                    Kind.CLUSTER, cluster.toBuilder().setBackups(backups).build());
        }
        return CommandResults.empty();
    }

    private static void configure(ClusterBackups.Builder backups, BackupSettings settings, Instant now) {
        BackupSettings before = backups.getSettings();
        if (!backups.hasSettings()
                || before.getIntervalSeconds() != settings.getIntervalSeconds()
                || before.getOffsetSeconds() != settings.getOffsetSeconds()) {
            backups.setSince(ProtoTimes.timestamp(now));
        }
        backups.setSettings(settings);
    }

    private static void record(ClusterBackups.Builder backups, UpdateBackups.StepResult result, Instant now) {
        BackupOutcome.Builder outcome =
                backups.getStepsOrDefault(result.getStep(), BackupOutcome.getDefaultInstance()).toBuilder()
                        .setError(result.getError());
        if (result.getError().isEmpty()) {
            outcome.setSucceededAt(ProtoTimes.timestamp(now));
        }
        backups.putSteps(result.getStep(), outcome.build());
    }
}
