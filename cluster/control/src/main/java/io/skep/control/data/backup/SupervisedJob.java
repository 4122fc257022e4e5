package io.skep.control.data.backup;

import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupSettings;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The steps of a volume's backup or restore. */
public record SupervisedJob(VolumeRecord volume) implements SupervisedOperation {
    private static final Duration TRANSFER_LIMIT = Duration.ofHours(24);
    private static final Duration RESTORE_DOWNTIME_LIMIT = Duration.ofHours(1);

    public static @Nullable SupervisedOperation of(VolumeRecord volume) {
        return VolumeJobs.isActive(volume) ? new SupervisedJob(volume) : null;
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        VolumeJob job = volume.getJob();
        SupervisedStep step = job.getPhase() == VolumeJob.Phase.RUNNING
                ? SupervisedStep.of(job.getId(), "the transfer").within(TRANSFER_LIMIT)
                : SupervisedStep.of(job.getId(), "the step for which its tasks were stopped")
                        .within(downtimeLimit(state));
        step.since(ProtoTimes.instant(job.getSince()));
        return job.getPhase() == VolumeJob.Phase.STOPPING
                ? step.stopping(List.of(volume.getName()), job.getNodeId())
                : step;
    }

    private Duration downtimeLimit(ClusterState state) {
        return volume.getJob().getRestore()
                ? RESTORE_DOWNTIME_LIMIT
                : Duration.ofSeconds(BackupRepositories.settings(state, volume.getJob())
                        .map(BackupSettings::getDowntimeLimitSeconds)
                        .orElse(0));
    }

    @Override
    public @Nullable String obstacle(ClusterState state) {
        return VolumeJobs.obstacle(state, volume);
    }

    @Override
    public void tasksStopped(Transaction transaction, Instant now) {
        // Keep the start time, because the limit covers both phases.
        VolumeRecord.Builder next = volume.toBuilder();
        next.getJobBuilder().setPhase(VolumeJob.Phase.FINISHING);
        transaction.put(Kind.VOLUME, next.build());
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        VolumeJobs.fail(transaction, now, volume, reason);
    }
}
