package io.skep.control.command;

import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.data.volume.BackupRules;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.Rehearsal;
import io.skep.control.network.proxy.ProjectResolver;
import io.skep.control.project.ProjectBackups;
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
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** Handles the commands that configure the backup repository, start volume jobs and record the results of backups. */
final class BackupCommands {
    private final IdSource ids;

    BackupCommands(IdSource ids) {
        this.ids = ids;
    }

    CommandResult update(Transaction transaction, Instant now, UpdateBackups command) {
        String name = command.getRepository();
        if (name.isEmpty() && command.hasDisable()) {
            for (String each : BackupRepositories.names(transaction.state())) {
                var _ = BackupRepositories.change(transaction, now, each, view -> apply(view, now, command));
            }
            return CommandResults.empty();
        } else if (name.isEmpty()) {
            return apply(transaction, now, command);
        }
        CommandResult result = BackupRepositories.change(transaction, now, name, view -> apply(view, now, command));
        List<String> names = BackupRepositories.names(transaction.state());
        if (!names.isEmpty() && !names.contains(BackupRepositories.first(transaction.state()))) {
            BackupRepositories.makeFirst(transaction, names.getFirst());
        }
        return result;
    }

    private CommandResult apply(Transaction transaction, Instant now, UpdateBackups command) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        ClusterBackups.Builder backups = cluster.getBackups().toBuilder();
        if (!backups.hasSettings() && !command.hasSettings() && !command.hasDisable() && !command.hasRule()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "no backup repository is configured; see \"skep backup configure\"");
        }
        String id = "";
        switch (command.getChangeCase()) {
            case BACK_UP_VOLUME -> {
                Rehearsal.refuse(transaction.state(), "back up a volume");
                id = VolumeJobs.startBackup(transaction, now, command.getBackUpVolume(), ids.nextId());
                change(
                        transaction,
                        command.getBackUpVolume(),
                        volume -> BackupRecords.started(transaction.state(), withGroup(volume, command)));
            }
            case DEFER -> change(transaction, command.getDefer(), volume -> BackupRecords.due(volume, now));
            case ACCEPT -> {
                Optional<ProjectBackups.Data> ofProject =
                        ProjectBackups.findData(transaction.state(), command.getAccept());
                id = ofProject.isPresent()
                        ? ProjectBackups.accept(transaction.state(), backups, ofProject.get())
                        : accept(transaction, command.getAccept());
            }
            case START_PROJECT -> {
                Rehearsal.refuse(transaction.state(), "back up a project");
                cluster = OlderNodes.withCurrentLevel(transaction.state(), cluster, "a backup of a host's data");
                id = ProjectBackups.start(transaction.state(), backups, command.getStartProject(), now);
            }
            case RULE -> {
                cluster = OlderNodes.withCurrentLevel(transaction.state(), cluster, "a rule for backups");
                BackupRules.set(transaction.state(), backups, command.getRule());
            }
            case NODE_APPS ->
                backups.getProjectsBuilderList().stream()
                        .filter(record ->
                                record.getNodeId().equals(command.getNodeApps().getNodeId()))
                        .forEach(record -> record.setGone(
                                !command.getNodeApps().getNamesList().contains(record.getName())));
            case PROJECT_RESULT -> ProjectBackups.finish(backups, command.getProjectResult(), now);
            case PROJECT_RESTORED -> {
                ProjectBackups.restored(transaction, now, backups, command.getProjectRestored());
                ProjectResolver.resolveAll(transaction);
            }
            case DRILL -> ProjectBackups.drilled(transaction.state(), backups, command.getDrill(), now);
            case RESTORE_VOLUME -> {
                VolumeRecord volume = transaction
                        .state()
                        .volumes()
                        .get(command.getRestoreVolume().getVolume());
                if (volume != null && volume.getKind() == VolumeRecord.Kind.SHARED) {
                    Rehearsal.refuse(transaction.state(), "restore a shared volume");
                }
                return CommandResults.ofId(
                        VolumeJobs.startRestore(transaction, now, command.getRestoreVolume(), ids.nextId()));
            }
            case SETTINGS -> {
                if (command.getSettings().getIntervalSeconds() > 0) {
                    Rehearsal.refuse(transaction.state(), "schedule backups");
                }
                if (!command.getRepository().isEmpty()) {
                    cluster = OlderNodes.withCurrentLevel(transaction.state(), cluster, "a further backup repository");
                }
                checkAgainstOthers(backups, command.getSettings());
                // The nodes' key identifies a repository, also after it was moved or copied.
                if (!keyId(command.getSettings()).equals(keyId(backups.getSettings()))) {
                    forgetResults(transaction, now, backups);
                    backups.addAllProjects(command.getKnownProjectsList());
                }
                configure(backups, command.getSettings(), now);
            }
            case CANCEL -> cancel(transaction, now, backups, command.getCancel());
            case DISABLE -> {
                if (backups.getOthersCount() > 0) {
                    forgetResults(transaction, now, backups);
                }
                backups.clear()
                        .addAllRules(cluster.getBackups().getRulesList())
                        .addAllOthers(cluster.getBackups().getOthersList());
                if (backups.getOthersCount() > 0) {
                    backups.setName(cluster.getBackups().getName())
                            .setCancellations(cluster.getBackups().getCancellations() + 1);
                }
                for (VolumeRecord volume : transaction.state().volumes().values()) {
                    if (!volume.getBackupError().isEmpty()) {
                        transaction.put(
                                Kind.VOLUME,
                                volume.toBuilder().clearBackupError().build());
                    }
                }
            }
            case FORGET_PROJECT -> ProjectBackups.forget(backups, command.getForgetProject());
            case STEP_RESULT -> record(backups, command.getStepResult(), now);
            case RUN_COMPLETED -> backups.setLastRun(command.getRunCompleted());
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        if (!backups.build().equals(cluster.getBackups())) {
            transaction.put(
                    Kind.CLUSTER, cluster.toBuilder().setBackups(backups).build());
        }
        return id.isEmpty() ? CommandResults.empty() : CommandResults.ofId(id);
    }

    /** A backup that was running already has its origin, and stays as it is. */
    private static VolumeRecord withGroup(VolumeRecord volume, UpdateBackups command) {
        return command.hasGroup() && !volume.getJob().hasOrigin()
                ? volume.toBuilder()
                        .setJob(volume.getJob().toBuilder().setGroup(command.getGroup()))
                        .build()
                : volume;
    }

    private static void change(Transaction transaction, String name, UnaryOperator<VolumeRecord> change) {
        VolumeRecord volume = transaction.state().volumes().get(name);
        VolumeRecord next = volume == null ? null : change.apply(volume);
        if (next != null && !next.equals(volume)) {
            transaction.put(Kind.VOLUME, next);
        }
    }

    private static String accept(Transaction transaction, String name) {
        VolumeRecord volume = transaction.state().volumes().get(name);
        if (volume == null || !volume.hasLastBackup()) {
            throw new CommandException(
                    Code.NOT_FOUND, "volume " + name + " has no backup to accept; see \"skep backup status\"");
        }
        transaction.put(Kind.VOLUME, BackupRecords.accepted(volume));
        return volume.getLastBackup().getSnapshot();
    }

    private static void checkAgainstOthers(ClusterBackups.Builder backups, BackupSettings settings) {
        if (backups.getOthersCount() >= BackupRepositories.REPOSITORIES_MAX) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "a cluster has at most " + BackupRepositories.REPOSITORIES_MAX
                            + " backup repositories; remove one with \"skep backup configure --name NAME --disable\"");
        }
        for (ClusterBackups other : backups.getOthersList()) {
            if (other.getSettings()
                    .getRepository()
                    .getLocation()
                    .equals(settings.getRepository().getLocation())) {
                throw new CommandException(
                        Code.ALREADY_EXISTS,
                        "that location is repository " + BackupRepositories.name(other) + " already; choose another");
            }
        }
    }

    private static String keyId(BackupSettings settings) {
        return settings.getRepository().getKeyId();
    }

    /** Discards the results of past and running backups, which do not apply to another repository. */
    private static void forgetResults(Transaction transaction, Instant now, ClusterBackups.Builder backups) {
        if (backups.hasSettings()) {
            cancel(transaction, now, backups, "");
        }
        backups.clearSteps()
                .clearApps()
                .clearProjects()
                .clearDrills()
                .clearUnpinnedVolumes()
                .clearLastRun()
                .setSince(ProtoTimes.timestamp(now));
        for (VolumeRecord volume : transaction.state().volumes().values()) {
            if (volume.hasLastBackup()
                    || volume.hasBackupReview()
                    || !volume.getBackupError().isEmpty()) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder()
                                .clearLastBackup()
                                .clearBackupError()
                                .clearBackupReview()
                                .build());
            }
        }
    }

    private static void cancel(Transaction transaction, Instant now, ClusterBackups.Builder backups, String name) {
        if (name.isEmpty()) {
            backups.setCancellations(backups.getCancellations() + 1);
            transaction.state().volumes().values().stream()
                    .filter(BackupRecords::isBackingUp)
                    .toList()
                    .forEach(volume -> VolumeJobs.cancel(transaction, now, volume));
            return;
        }
        VolumeRecord volume = transaction.state().volumes().get(name);
        if (volume == null || !BackupRecords.isBackingUp(volume)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "volume " + name + " is not being backed up; see \"skep backup status\"");
        }
        VolumeJobs.cancel(transaction, now, volume);
    }

    private static void configure(ClusterBackups.Builder backups, BackupSettings settings, Instant now) {
        BackupSettings before = backups.getSettings();
        if (!backups.hasSettings()
                || before.getIntervalSeconds() != settings.getIntervalSeconds()
                || before.getOffsetSeconds() != settings.getOffsetSeconds()
                || !before.getTimeZone().equals(settings.getTimeZone())) {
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
            if (result.getStep().equals("state")) {
                backups.clearApps().addAllApps(result.getAppsList());
            }
            outcome.setSuccesses(outcome.getSuccesses() + 1);
        }
        backups.putSteps(result.getStep(), outcome.build());
    }
}
