package io.skep.control.data.volume;

import io.skep.apitypes.finding.Hint;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupReview;
import io.skep.wire.BackupVerdict;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.RejectedData;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Keeps the {@link BackupReview} of a volume: verdicts on its backups, rejected data, and a backup that is due. */
public final class BackupRecords {
    private static final int REJECTIONS_MAX = 20;
    private static final int SUSPICION_CHARS_MAX = 200;

    private BackupRecords() {}

    /** Gives a backup that has just started what its node needs to tag and judge the snapshot. */
    public static VolumeRecord started(ClusterState state, VolumeRecord volume) {
        VolumeRecord.Builder next = volume.toBuilder();
        if (volume.hasBackupReview()) {
            next.getBackupReviewBuilder().clearDueSince();
        }
        if (isBackingUp(volume) && !volume.getJob().hasOrigin()) {
            next.getJobBuilder()
                    .setOrigin(origin(state, volume, volume.getNodeId()))
                    .setReview(next.getBackupReview().toBuilder().clearVerdict());
        }
        return next.build();
    }

    /** Returns what would write to a volume on a node today. Reads all services. */
    public static BackupOrigin origin(ClusterState state, VolumeRecord volume, String nodeId) {
        Node node = state.nodes().get(nodeId);
        List<Service> writers = new BackupLabels(state).writersOf(volume);
        List<String> stacks =
                writers.stream().map(StackUpdates::stackOf).distinct().toList();
        // The numbers of several stacks are unrelated.
        List<StackUpdate> history = stacks.size() == 1 ? StackUpdates.history(state, stacks.getFirst()) : List.of();
        return BackupOrigin.newBuilder()
                .addAllImages(writers.stream()
                        .map(service ->
                                service.getSpec().getTask().getContainer().getImage())
                        .distinct()
                        .sorted()
                        .toList())
                .setArchitecture(
                        node == null ? "" : node.getDescription().getPlatform().getArchitecture())
                .setDeployment(history.stream()
                        .filter(StackUpdate::hasFinishedAt)
                        .mapToLong(StackUpdate::getNumber)
                        .max()
                        .orElse(0))
                .build();
    }

    /** Records the outcome of the volume's backup or restore, which has just succeeded. */
    public static VolumeRecord succeeded(ClusterState state, VolumeRecord volume, VolumeReport report) {
        VolumeRecord.Builder next = volume.toBuilder();
        if (volume.getJob().getRestore()) {
            next.getBackupReviewBuilder().setRestoredSnapshot(volume.getJob().getSnapshot());
            // A backup that has waited would overwrite the dump that the owner has yet to load.
            if (!new BackupLabels(state).dumpServices(volume).isEmpty()) {
                next.getBackupReviewBuilder().clearDueSince();
            }
            return next.build();
        }
        if (report.hasBackupVerdict()) {
            String suspicion = report.getBackupVerdict().getSuspicion();
            String sound = report.getBackupVerdict().getSoundSnapshot();
            next.getBackupReviewBuilder()
                    .setVerdict(report.getBackupVerdict().toBuilder()
                            .setSnapshot(volume.getLastBackup().getSnapshot())
                            .setSoundSnapshot(sound.matches("[0-9a-f]{8,64}") ? sound : "")
                            .setSuspicion(suspicion.substring(0, Math.min(suspicion.length(), SUSPICION_CHARS_MAX))));
            if (suspicion.isEmpty()) {
                next.getBackupReviewBuilder().clearRestoredSnapshot();
            }
        }
        return next.build();
    }

    /** Returns whether to advise a restore. A restored record may be older than its volume's first backup. */
    public static boolean mayHaveBackup(VolumeRecord volume) {
        return volume.hasLastBackup()
                || volume.hasRestored()
                || (volume.hasJob() && volume.getBackupError().isEmpty());
    }

    /** Returns the advice to restore a volume on another node, unless it has no backup. */
    static List<Hint> restoreHints(VolumeRecord volume) {
        return mayHaveBackup(volume)
                ? List.of(new Hint("restore a backup", "skep volume restore " + volume.getName() + " --to NODE"))
                : List.of();
    }

    /** Returns the verdict on the latest backup. It is empty if that backup was not judged. */
    public static BackupVerdict verdict(VolumeRecord volume) {
        BackupVerdict verdict = volume.getBackupReview().getVerdict();
        return volume.hasLastBackup()
                        && verdict.getSnapshot().equals(volume.getLastBackup().getSnapshot())
                ? verdict
                : BackupVerdict.getDefaultInstance();
    }

    /** Makes the latest backup the one that later ones are compared with. */
    public static VolumeRecord accepted(VolumeRecord volume) {
        VolumeRecord.Builder next = volume.toBuilder();
        next.getBackupReviewBuilder()
                .setAcceptedSnapshot(volume.getLastBackup().getSnapshot())
                .clearRestoredSnapshot()
                .getVerdictBuilder()
                .clearSuspicion()
                .clearSoundSnapshot()
                .clearSoundAt();
        return next.build();
    }

    /**
     * Records that a rollback has replaced the data. A volume with scheduled backups gets another one, so that its
     * latest is not rejected; without a schedule, only the user starts backups.
     *
     * @param volume with the generation that the rollback begins
     * @param undone the deployment whose copy was put back
     */
    public static VolumeRecord rolledBack(ClusterState state, VolumeRecord volume, StackUpdate undone, Instant now) {
        VolumeRecord next = volume;
        List<ClusterBackups> repositories = BackupRepositories.all(state);
        for (ClusterBackups each :
                repositories.isEmpty() ? List.of(ClusterBackups.getDefaultInstance()) : repositories) {
            boolean scheduled =
                    each.getSettings().getIntervalSeconds() > 0 && new BackupLabels(state).isScheduled(volume);
            next = BackupRepositories.changeResults(
                    state,
                    next,
                    BackupRepositories.name(each),
                    own -> scheduled ? due(rejected(own, undone), now) : rejected(own, undone));
        }
        return next;
    }

    private static VolumeRecord rejected(VolumeRecord volume, StackUpdate undone) {
        VolumeRecord.Builder next = volume.toBuilder();
        BackupReview.Builder review = next.getBackupReviewBuilder().clearRestoredSnapshot();
        review.addRejected(RejectedData.newBuilder()
                .setDeployment(undone.getNumber())
                .setNextGeneration(volume.getGeneration())
                .setFrom(undone.getMeta().getCreatedAt()));
        if (review.getRejectedCount() > REJECTIONS_MAX) {
            review.removeRejected(0);
        }
        return next.build();
    }

    /** Asks for a backup as soon as the volume is free. */
    public static VolumeRecord due(VolumeRecord volume, Instant now) {
        return volume.getBackupReview().hasDueSince()
                ? volume
                : volume.toBuilder()
                        .setBackupReview(volume.getBackupReview().toBuilder().setDueSince(ProtoTimes.timestamp(now)))
                        .build();
    }

    public static boolean isBackingUp(VolumeRecord volume) {
        return RecordedActivities.hasJob(volume) && !volume.getJob().getRestore();
    }

    /** Returns whether a volume is being backed up to another repository than the first. */
    public static boolean isBusyElsewhere(ClusterState state, @Nullable VolumeRecord volume) {
        return volume != null
                && isBackingUp(volume)
                && !BackupRepositories.of(volume.getJob()).equals(BackupRepositories.first(state));
    }
}
