package io.skep.backup.run;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.state.BackupFixtures;
import io.skep.common.LeaderJob;
import io.skep.common.NodeConditions;
import io.skep.common.Times;
import io.skep.control.model.Lookups;
import io.skep.store.Kind;
import io.skep.wire.BackupOutcome;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backups are daily. The repository does not exist, so the steps on this manager fail. */
@Timeout(300)
final class BackupSchedulerTest {
    private static final LeaderJob.Failures UNUSED = (what, cause) -> {
        throw new AssertionError(what, cause);
    };

    private final FakeBackupCluster cluster = new FakeBackupCluster(BackupFixtures.STATE);
    private volatile Instant now = Instant.parse("2030-01-01T12:00:00Z");
    private final NodeConditions conditions = new NodeConditions(() -> now);
    private BackupScheduler scheduler;

    @BeforeEach
    void configure(@TempDir Path root) {
        scheduler = new BackupScheduler(ResticDirectories.of(root, root.resolve("exec")), conditions, () -> now);
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .setSince(Times.of(now))
                .getSettingsBuilder()
                .setIntervalSeconds(86_400)
                .setCheckIntervalSeconds(0)
                .setPassword("password")
                .getRepositoryBuilder()
                .setLocation(root + "/repository")
                .setPassword("password"));
    }

    @Test
    void aDueRunIsRecordedAndNotRepeatedByALeaderThatHadAStaleState() throws InterruptedException {
        assertThat(scheduler.jobs(cluster)).isEmpty();
        now = now.plus(ofHours(12));
        LeaderJob job = dueJob();
        assertThat(job.runsToCompletion()).isTrue();
        job.work().run(UNUSED);
        assertThat(scheduler.jobs(cluster)).isEmpty();
        job.work().run(UNUSED);
        assertThat(cluster.events).containsExactly("state", "retention");
    }

    @Test
    void anInterruptedRunStaysDue() throws Exception {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder().setName("db-1").setAmbiguous(true).build()));
        now = now.plus(ofHours(12));
        FutureTask<Boolean> run = new FutureTask<>(() -> {
            dueJob().work().run(UNUSED);
            return true;
        });
        Thread thread = Thread.ofPlatform().daemon().start(run);
        assertThat(cluster.events.take()).isEqualTo("db-1");
        thread.interrupt();
        run.get();
        assertThat(cluster.events).isEmpty();
        assertThat(scheduler.jobs(cluster)).hasSize(1);
    }

    @Test
    void onlyTheFailedStepsAreRetriedEveryHour() throws InterruptedException {
        failRetention();
        for (int hour = 0; hour < 2; hour++) {
            now = now.plus(ofMinutes(59));
            assertThat(scheduler.jobs(cluster)).isEmpty();
            now = now.plus(ofMinutes(1));
            dueJob().work().run(UNUSED);
        }
        assertThat(cluster.events).containsExactly("retention", "retention");
        assertThat(Lookups.requireCluster(cluster.read()).getBackups().hasLastRun())
                .isFalse();
    }

    @Test
    void aBusyVolumeDelaysNothingAndIsBackedUpAfterwards() throws InterruptedException {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder().setName("db-1").setAmbiguous(true).build()));
        cluster.changeJob("db-1", job -> job.setId("restore").setRestore(true));
        now = now.plus(ofHours(12));

        dueJob().work().run(UNUSED);
        assertThat(cluster.events).containsExactly("state", "retention");
        assertThat(scheduler.jobs(cluster)).isEmpty();

        cluster.events.clear();
        cluster.changeJob("db-1", job -> job.setPhase(VolumeJob.Phase.SUCCEEDED));
        LeaderJob due = dueJob();
        Thread thread = Thread.ofPlatform().daemon().start(new FutureTask<>(() -> {
            due.work().run(UNUSED);
            return true;
        }));
        assertThat(cluster.events.take()).isEqualTo("db-1");
        thread.interrupt();
        thread.join();
    }

    @Test
    void onlyTheLeaderHasTheConditions() {
        failRetention();
        var _ = scheduler.jobs(cluster);
        assertThat(conditions.all())
                .extracting(active -> active.condition().subject())
                .containsExactly("retention");
        scheduler.stopped();
        assertThat(conditions.all()).isEmpty();
    }

    private LeaderJob dueJob() {
        List<LeaderJob> jobs = scheduler.jobs(cluster);
        assertThat(jobs).hasSize(1);
        return jobs.getFirst();
    }

    private void failRetention() {
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .putSteps(
                        "retention",
                        BackupOutcome.newBuilder().setError("locked").build()));
    }
}
