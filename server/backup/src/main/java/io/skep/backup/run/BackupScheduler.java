package io.skep.backup.run;

import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.common.LeaderJob;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.Times;
import io.skep.control.model.CommandException;
import io.skep.wire.UpdateBackups;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the scheduled backups on the leader, and raises their conditions there. A run is recorded when it is complete,
 * so a new leader repeats one that was interrupted. Failed steps are repeated every hour in between.
 */
public final class BackupScheduler implements AutoCloseable {
    /** The time between calls of {@link #check}. */
    public static final Duration PERIOD = Duration.ofSeconds(2);

    private static final Logger LOG = LoggerFactory.getLogger(BackupScheduler.class);
    private static final Duration RETRY = Duration.ofHours(1);
    private static final Duration AFTER_INTERRUPTION = Duration.ofMinutes(1);

    private final ResticDirectories directories;
    private final NodeConditions conditions;
    private final InstantSource clock;
    private final LeaderJob job;
    private volatile Instant lastAttempt;

    public BackupScheduler(ResticDirectories directories, NodeConditions conditions, InstantSource clock) {
        this.directories = directories;
        this.conditions = conditions;
        this.clock = clock;
        this.job = new LeaderJob(
                "backup",
                AFTER_INTERRUPTION,
                clock,
                e -> LOG.warn(
                        "backup: interrupted, retrying: {}", e.getMessage(), e instanceof CommandException ? null : e));
        this.lastAttempt = clock.instant();
    }

    /**
     * Updates the node conditions, and starts the steps that are due. Does not block.
     *
     * @param leader null unless this node is the leader
     */
    public void check(@Nullable BackupCluster leader) {
        if (leader == null) {
            close();
            conditions.replace(NodeCondition.Type.BACKUP, List.of());
            return;
        }
        Instant now = clock.instant();
        BackupStatus status = new BackupStatus(leader.localState(), now);
        conditions.replace(NodeCondition.Type.BACKUP, status.conditions());
        Instant next = status.nextRun();
        if (next == null) {
            return;
        }
        boolean complete = !now.isBefore(next);
        if (complete || Duration.between(lastAttempt, now).abs().compareTo(RETRY) >= 0) {
            job.start(() -> run(leader, complete));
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
            BackupRun run = new BackupRun(cluster, directories);
            // A dump command that hangs must not hold up the next run.
            Duration limit = complete
                    ? Duration.ofSeconds(
                            BackupRunner.settings(cluster.localState()).getIntervalSeconds())
                    : Duration.ZERO;
            var _ = run.run(BackupStatus.volumes(steps), BackupStatus.kinds(steps), limit);
            if (complete && !run.isUnfinished()) {
                var _ = cluster.execute(UpdateBackups.newBuilder().setRunCompleted(Times.of(clock.instant())));
            }
        } catch (InterruptedException _) {
            LOG.info("backup: stopped, because this node is no longer the leader");
        } finally {
            lastAttempt = clock.instant();
        }
    }

    /** Interrupts the current run. A volume's backup continues on its node. */
    @Override
    public void close() {
        job.cancel();
    }
}
