package io.skep.backup.run;

import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.Times;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the scheduled backups on the leader, and raises their conditions there. A run is recorded when it is complete,
 * so a new leader repeats one that was interrupted. Failed steps are repeated every hour in between. A volume that was
 * busy or is rolled back is backed up as soon as it is free.
 */
public final class BackupScheduler implements LeaderRunner<BackupCluster> {
    private static final Logger LOG = LoggerFactory.getLogger(BackupScheduler.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);
    private static final Duration RETRY = Duration.ofHours(1);
    private static final Duration AFTER_INTERRUPTION = Duration.ofMinutes(1);

    private final ResticDirectories directories;
    private final NodeConditions conditions;
    private final InstantSource clock;
    private volatile Instant lastAttempt;

    public BackupScheduler(ResticDirectories directories, NodeConditions conditions, InstantSource clock) {
        this.directories = directories;
        this.conditions = conditions;
        this.clock = clock;
        this.lastAttempt = clock.instant();
    }

    @Override
    public String purpose() {
        return "run the scheduled backups";
    }

    /** The status reads all services. */
    @Override
    public Duration period() {
        return PERIOD;
    }

    /** Also updates the node conditions. */
    @Override
    public List<LeaderJob> jobs(BackupCluster cluster) {
        Instant now = clock.instant();
        BackupStatus status = new BackupStatus(cluster.localState(), now);
        conditions.replace(NodeCondition.Type.BACKUP, status.conditions());
        List<LeaderJob> jobs = new ArrayList<>();
        Instant next = status.nextRun();
        boolean complete = next != null && !now.isBefore(next);
        if (complete
                || (next != null && Duration.between(lastAttempt, now).abs().compareTo(RETRY) >= 0)) {
            jobs.add(LeaderJob.once("backup", AFTER_INTERRUPTION, _ -> run(cluster, complete)));
        }
        if (!dueVolumes(cluster.localState()).isEmpty()) {
            jobs.add(LeaderJob.once("due-backups", AFTER_INTERRUPTION, _ -> runDue(cluster)));
        }
        return jobs;
    }

    private List<String> dueVolumes(ClusterState state) {
        List<String> due = state.volumes().values().stream()
                .filter(volume -> volume.getBackupReview().hasDueSince())
                .map(VolumeRecord::getName)
                .toList();
        return due.isEmpty() || Rehearsal.isActive(state)
                ? List.of()
                : BackupStatus.volumes(new BackupStatus(state, clock.instant()).steps()).stream()
                        .filter(name -> due.contains(name) && BackupRun.isFree(state, name, clock))
                        .toList();
    }

    private void runDue(BackupCluster cluster) {
        try {
            var _ = new BackupRun(cluster, directories)
                    .asAutomatic(clock)
                    .run(dueVolumes(cluster.read()), List.of(), Duration.ZERO);
        } catch (InterruptedException _) {
            LOG.info("backup: stopped, because this node is no longer the leader");
        }
    }

    private void run(BackupCluster cluster, boolean complete) {
        Instant start = clock.instant();
        try {
            // A new leader may not have applied the record of the last run yet.
            BackupStatus status = new BackupStatus(cluster.read(), start);
            Instant next = status.nextRun();
            if (next == null || (complete && start.isBefore(next))) {
                return;
            }
            List<Step> steps = status.dueSteps(complete);
            BackupRun run =
                    new BackupRun(cluster, directories).asAutomatic(clock).withApps(BackupStatus.apps(steps));
            // A dump command that hangs must not hold up the next run.
            Duration limit = complete
                    ? Duration.ofSeconds(
                            BackupRunner.settings(cluster.localState()).getIntervalSeconds())
                    : Duration.ZERO;
            var _ = run.run(BackupStatus.volumes(steps), BackupStatus.kinds(steps), limit);
            if (complete && !run.isUnfinished()) {
                var _ = cluster.execute(UpdateBackups.newBuilder().setRunCompleted(Times.of(clock.instant())));
                new DrillRunner(cluster, directories).runDue(clock.instant());
            }
        } catch (InterruptedException _) {
            LOG.info("backup: stopped, because this node is no longer the leader");
        } finally {
            lastAttempt = clock.instant();
        }
    }

    /** A volume's backup continues on its node. */
    @Override
    public void stopped() {
        conditions.replace(NodeCondition.Type.BACKUP, List.of());
    }
}
