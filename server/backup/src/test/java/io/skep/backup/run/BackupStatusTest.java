package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import io.skep.common.Times;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.VolumeBackupResults;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** A cluster with one volume, which was set to daily backups at 03:00 on March 1 at noon. */
final class BackupStatusTest {
    private final ClusterBackups.Builder backups = ClusterBackups.newBuilder()
            .setSettings(BackupSettings.newBuilder().setIntervalSeconds(86_400).setOffsetSeconds(3 * 3600))
            .setSince(Times.of(march("01T12")));
    private final VolumeRecord.Builder volume =
            VolumeRecord.newBuilder().setName("data").setData(VolumeRecord.Data.ESTABLISHED);

    private static Instant march(String dayAndHour) {
        return Instant.parse("2026-03-" + dayAndHour + ":00:00Z");
    }

    private BackupStatus at(String dayAndHour) {
        return new BackupStatus(state(), march(dayAndHour));
    }

    private ClusterState state() {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(
                Kind.CLUSTER,
                Cluster.newBuilder().setId("c").setBackups(backups).build());
        transaction.put(Kind.VOLUME, volume.build());
        return transaction.commit();
    }

    @Test
    void runsAtTheStartTimeAndMakesUpOnceForMissedRuns() {
        assertThat(at("01T13").nextRun()).isEqualTo(march("02T03"));
        assertThat(at("09T13").nextRun()).isEqualTo(march("02T03"));
        backups.setLastRun(Times.of(march("09T13")));
        assertThat(at("09T13").nextRun()).isEqualTo(march("10T03"));
        backups.setLastRun(Times.of(Instant.parse("2040-01-01T00:00:00Z")));
        assertThat(at("09T13").nextRun()).isBefore(march("09T13"));
        backups.getSettingsBuilder().setIntervalSeconds(0);
        assertThat(at("09T13").nextRun()).isNull();
        assertThat(at("30T13").conditions()).isEmpty();
    }

    @Test
    void keepsTheLocalTimeOfDayWhenTheClocksChange() {
        backups.getSettingsBuilder().setTimeZone("Europe/Berlin");
        backups.setLastRun(Times.of(march("27T02")));
        assertThat(at("27T13").nextRun()).isEqualTo(march("28T02"));
        backups.setLastRun(Times.of(march("28T02")));
        assertThat(at("28T13").nextRun()).isEqualTo(march("29T01"));
        // That night has no 02:00.
        backups.getSettingsBuilder().setOffsetSeconds(2 * 3600);
        assertThat(at("28T13").nextRun()).isEqualTo(march("29T01"));
        backups.setLastRun(Times.of(march("29T01")));
        assertThat(at("29T13").nextRun()).isEqualTo(march("30T00"));
    }

    @Test
    void backupsAreCurrentOnlyIfThoseOfEachRepositoryAre() {
        assertThat(BackupStatus.areCurrent(state(), march("01T13"))).isFalse();
        volume.getLastBackupBuilder().setAt(Times.of(march("02T03")));
        backups.putSteps(
                "state",
                BackupOutcome.newBuilder()
                        .setSucceededAt(Times.of(march("02T03")))
                        .build());
        assertThat(BackupStatus.areCurrent(state(), march("02T13"))).isTrue();
        assertThat(BackupStatus.areCurrent(state(), march("03T16"))).isFalse();

        backups.addOthers(backups.clone().setName("offsite"));
        assertThat(BackupStatus.areCurrent(state(), march("03T10"))).isFalse();
        volume.putOtherBackups(
                "offsite",
                VolumeBackupResults.newBuilder()
                        .setLastBackup(volume.getLastBackup())
                        .build());
        assertThat(BackupStatus.areCurrent(state(), march("03T10"))).isTrue();
    }

    @Test
    void aStepIsOverdueAfterOneAndAHalfIntervals() {
        backups.putSteps(
                "state",
                BackupOutcome.newBuilder()
                        .setSucceededAt(Times.of(march("02T03")))
                        .build());
        assertThat(at("03T00").conditions()).isEmpty();
        assertThat(at("03T01").conditions())
                .extracting(NodeCondition::message)
                .containsExactly("the backup of volume data is overdue; it has never succeeded");
        assertThat(at("03T16").conditions()).extracting(NodeCondition::subject).containsExactly("volume data", "state");
        volume.putLabels("io.skep.backup", "off");
        assertThat(at("03T01").conditions()).isEmpty();
    }

    @Test
    void aSuccessInTheFutureDoesNotHideThatAStepIsOverdue() {
        volume.getLastBackupBuilder().setAt(Times.of(Instant.parse("2040-01-01T00:00:00Z")));
        assertThat(at("03T01").conditions()).extracting(NodeCondition::subject).contains("volume data");
    }

    @Test
    void aConditionOmitsTheOutputOfADumpCommand() {
        volume.setBackupError("node pi: the dump command in container db.1.abc exited with 3: password hunter2");
        assertThat(at("01T13").conditions())
                .extracting(NodeCondition::message)
                .containsExactly("the backup of volume data failed: node pi: the dump command in container db.1.abc"
                        + " exited with 3; it has never succeeded");
    }

    @Test
    void theCheckFollowsOneRunAWeekAndIsNotRepeatedHourly() {
        assertThat(BackupStatus.kinds(at("02T03").dueSteps(true))).containsExactly("state", "retention", "check");
        BackupOutcome.Builder check = BackupOutcome.newBuilder().setSucceededAt(Times.of(march("02T04")));
        backups.putSteps("check", check.build());
        assertThat(BackupStatus.kinds(at("08T03").dueSteps(true))).doesNotContain("check");
        assertThat(BackupStatus.kinds(at("09T03").dueSteps(true))).contains("check");
        assertThat(at("11T03").conditions()).extracting(NodeCondition::subject).contains("check");

        backups.putSteps("check", check.setError("damaged").build());
        assertThat(at("03T00").dueSteps(false)).isEmpty();
        assertThat(BackupStatus.kinds(at("03T03").dueSteps(true))).contains("check");
        assertThat(at("03T00").conditions().getLast().text()).contains("damaged", "skep backup check");
    }

    @Test
    void aFailureIsAConditionAtOnce() {
        volume.setBackupError("node pi is down").getLastBackupBuilder().setAt(Times.of(march("02T03")));
        assertThat(at("02T04").conditions())
                .extracting(NodeCondition::text)
                .containsExactly("the backup of volume data failed: node pi is down; it last succeeded at"
                        + " 2026-03-02T03:00:00Z; fix: remove the cause, and run it again: skep backup run data");
    }
}
