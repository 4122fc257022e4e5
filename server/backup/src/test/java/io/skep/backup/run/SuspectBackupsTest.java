package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.content.BackupJudge;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.content.DumpRun;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.backup.state.BackupFixtures;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Judges real directories, and applies a policy that keeps one snapshot after each backup. */
final class SuspectBackupsTest {
    @TempDir
    Path root;

    private final List<ResticSnapshot> repository = new ArrayList<>();
    private final VolumeRecord.Builder volume =
            VolumeRecord.newBuilder().setName("data").setUid("u");
    private final BackupOrigin.Builder origin = BackupOrigin.newBuilder();
    private Restic restic;
    private Path data;
    private int count;

    @BeforeEach
    void open() throws IOException {
        data = Files.createDirectory(root.resolve("_data"));
        restic = new Restic(
                BackupRepository.newBuilder()
                        .setLocation(root + "/repository")
                        .setPassword("password")
                        .build(),
                ResticDirectories.of(root, root.resolve("exec")));
    }

    @AfterEach
    void close() throws IOException {
        restic.close();
    }

    private void write(String name, int bytes) throws IOException {
        Files.write(data.resolve(name), new byte[bytes]);
    }

    private SnapshotSeries series() {
        return new SnapshotSeries(List.copyOf(repository), "u", volume.getBackupReview());
    }

    private String backUp(String dumpCommand) throws Exception {
        DumpRun dump = dumpCommand.isEmpty() ? null : new DumpRun(dumpCommand, Instant.EPOCH, Instant.now());
        SnapshotFacts facts = new BackupJudge(restic, series(), origin.build(), dump, false).judge(data);
        count++;
        repository.add(new ResticSnapshot(
                Integer.toString(count), Instant.ofEpochSecond(count), "c", "volume=data", "u/1", count, 0, facts, ""));
        Transaction transaction = new Transaction(BackupFixtures.STATE, Instant.EPOCH);
        transaction.put(Kind.VOLUME, volume.build());
        repository.removeAll(Retention.expired(
                repository, BackupSettings.newBuilder().setKeepLast(1).build(), transaction.commit()));
        return facts.suspicion();
    }

    @Test
    void theLastSoundSnapshotStaysUntilTheOwnerAcceptsEvenIfTheVolumeGrowsAgain() throws Exception {
        write("db", 100 << 10);
        assertThat(backUp("")).isEmpty();
        write("db", 4096);
        for (int i = 0; i < 3; i++) {
            assertThat(backUp("")).isEqualTo("has shrunk from 100 KiB to 4 KiB");
        }
        write("db", 90 << 10);
        assertThat(backUp("")).isEmpty();
        assertThat(repository).extracting(ResticSnapshot::id).containsExactly("1", "5");

        Files.delete(data.resolve("db"));
        assertThat(backUp("")).isEqualTo("is empty");
        volume.getBackupReviewBuilder().setAcceptedSnapshot("6");
        assertThat(backUp("")).isEmpty();
        assertThat(repository).extracting(ResticSnapshot::id).containsExactly("7");
    }

    @Test
    void whatAFailedUpdateHasLeftInAMountPointHidesNoLoss() throws Exception {
        write("db", 100 << 10);
        assertThat(backUp("")).isEmpty();
        Files.createDirectory(data.resolve(".failed-20260301T120000Z"));
        write(".failed-20260301T120000Z/db", 100 << 10);
        write("db", 4096);
        assertThat(backUp("")).isEqualTo("has shrunk from 100 KiB to 4 KiB");
    }

    @Test
    void checkpointsAndLogRotationAreNoLoss() throws Exception {
        assertThat(backUp("")).isEmpty();
        for (int size : List.of(4 << 20, 0)) {
            write("db", 8192);
            write("db-wal", size);
            write("app.log.2.gz", size);
            assertThat(backUp("dump")).isEmpty();
        }
    }

    @Test
    void aDumpIsJudgedApartFromTheRestAndWhateverItsDate() throws Exception {
        write("db", 1 << 20);
        write("all-0301.sql.gz", 50 << 10);
        assertThat(backUp("dump")).isEmpty();
        assertThat(backUp("")).isEmpty();
        Files.delete(data.resolve("all-0301.sql.gz"));
        write("all-0302.sql.gz", 500);
        assertThat(backUp("dump")).isEqualTo("has a dump that has shrunk from 50 KiB to 500 B");
        write("all-0302.sql.gz", 20);
        assertThat(backUp("dump")).isEqualTo("has an empty dump");
    }

    @Test
    void aRestoreNamesRejectedDataAndAnotherOrigin() throws Exception {
        write("db", 100 << 10);
        origin.setDeployment(2).setArchitecture("x86_64").addImages("db:2");
        assertThat(backUp("")).isEmpty();
        ResticSnapshot snapshot = repository.getLast();
        volume.getBackupReviewBuilder().addRejectedBuilder().setDeployment(3).setNextGeneration(2);
        assertThat(BackupWarnings.ofRestore(
                        series(), snapshot, origin.setImages(0, "db:2@sha256:a").build()))
                .isEmpty();

        volume.getBackupReviewBuilder().addRejectedBuilder().setDeployment(2).setNextGeneration(3);
        assertThat(BackupWarnings.ofRestore(
                                series(),
                                snapshot,
                                origin.setImages(0, "db:1")
                                        .setArchitecture("aarch64")
                                        .build())
                        .toString())
                .contains("deployment 2 was rolled back", "by image db:2", "on x86_64, but the node is aarch64");
        write("db", 10);
        assertThat(backUp("")).isEmpty();
    }

    @Test
    void aRollbackRejectsNothingFromBeforeTheNumbersRestarted() throws Exception {
        write("db", 100 << 10);
        origin.setDeployment(7);
        assertThat(backUp("")).isEmpty();
        volume.getBackupReviewBuilder()
                .addRejectedBuilder()
                .setDeployment(2)
                .setNextGeneration(2)
                .getFromBuilder()
                .setSeconds(60);

        assertThat(series().isRejected(repository.getLast())).isFalse();
    }

    @Test
    @Tag("slow")
    void snapshotsOfAnEarlierReleaseAreMeasuredInTheRepository() throws Exception {
        restic.init();
        write("db", 100 << 10);
        String tags = "volume=data,generation=u/1";
        String sound = restic.backUp(data, "c", tags, Duration.ofMinutes(1)).snapshot();
        Files.delete(data.resolve("db"));
        var _ = restic.backUp(data, "c", tags, Duration.ofMinutes(1));
        repository.addAll(restic.snapshots());

        assertThat(backUp("")).isEqualTo("is empty");
        assertThat(repository).extracting(ResticSnapshot::shortId).contains(sound);
    }
}
