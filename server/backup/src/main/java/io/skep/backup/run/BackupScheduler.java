package io.skep.backup.run;

import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.Times;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.wire.BackupOutcome;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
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
    private final Instant createdAt;
    private final StandbyTrials standbys = new StandbyTrials();

    /** By the names of the repositories. */
    private final Map<String, Instant> lastAttempts = new ConcurrentHashMap<>();

    public BackupScheduler(ResticDirectories directories, NodeConditions conditions, InstantSource clock) {
        this.directories = directories;
        this.conditions = conditions;
        this.clock = clock;
        this.createdAt = clock.instant();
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
        List<LeaderJob> jobs = new ArrayList<>();
        List<NodeCondition> problems = new ArrayList<>();
        for (String name : BackupRepositories.names(cluster.localState())) {
            RepositoryView repository = new RepositoryView(cluster, name);
            BackupStatus status = new BackupStatus(repository.localState(), now);
            problems.addAll(status.conditions());
            // Each has jobs of its own, so that one which hangs delays no other.
            String suffix = name.equals(BackupRepositories.DEFAULT_NAME) ? "" : " " + name;
            Instant next = status.nextRun();
            boolean complete = next != null && !now.isBefore(next);
            Duration idle = Duration.between(lastAttempts.getOrDefault(name, createdAt), now)
                    .abs();
            if (complete || (next != null && idle.compareTo(RETRY) >= 0)) {
                jobs.add(
                        LeaderJob.once("backup" + suffix, AFTER_INTERRUPTION, _ -> run(cluster, repository, complete)));
            }
            if (!dueVolumes(repository.localState()).isEmpty()) {
                jobs.add(LeaderJob.once("due-backups" + suffix, AFTER_INTERRUPTION, _ -> runDue(repository)));
            }
        }
        if (!standbys.due(cluster.localState()).isEmpty()) {
            jobs.add(LeaderJob.once("standby-repository", AFTER_INTERRUPTION, _ -> standbys.run(cluster)));
        }
        conditions.replace(NodeCondition.Type.BACKUP, problems);
        return jobs;
    }

    private List<String> dueVolumes(ClusterState state) {
        List<String> due = state.volumes().values().stream()
                .filter(volume -> volume.getBackupReview().hasDueSince())
                .map(VolumeRecord::getName)
                .toList();
        return due.isEmpty() || Rehearsal.isActive(state) || isOutOfReach(state)
                ? List.of()
                : BackupStatus.volumes(new BackupStatus(state, clock.instant()).steps()).stream()
                        .filter(name -> due.contains(name) && BackupRun.isFree(state, name, clock))
                        .toList();
    }

    /** Its volumes then wait for the retry of its state. */
    private static boolean isOutOfReach(ClusterState state) {
        return BackupRepositories.areSeveral(state)
                && !Lookups.requireCluster(state)
                        .getBackups()
                        .getStepsOrDefault(ResticSnapshot.STATE, BackupOutcome.getDefaultInstance())
                        .getError()
                        .isEmpty();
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

    private void run(BackupCluster whole, RepositoryView cluster, boolean complete) {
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
                if (cluster.name().equals(BackupRepositories.first(whole.localState()))) {
                    new DrillRunner(cluster, directories).runDue(clock.instant());
                }
            }
        } catch (InterruptedException _) {
            LOG.info("backup: stopped, because this node is no longer the leader");
        } finally {
            lastAttempts.put(cluster.name(), clock.instant());
        }
    }

    /** A volume's backup continues on its node. */
    @Override
    public void stopped() {
        conditions.replace(NodeCondition.Type.BACKUP, List.of());
    }
}
