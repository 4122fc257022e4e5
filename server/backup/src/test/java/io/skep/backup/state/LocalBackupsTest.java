package io.skep.backup.state;

import static io.skep.backup.state.BackupFixtures.NOW;
import static io.skep.backup.state.BackupFixtures.STATE;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgeIdentity;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.swarm.UnlockKey;
import io.skep.store.StateExport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LocalBackupsTest {
    private static final Duration HOUR = Duration.ofHours(1);

    @TempDir
    Path root;

    private static StateBackup backup(long later, Instant at) {
        return StateBackup.of(StateExport.skipVersions(STATE, later), "oak", true, at);
    }

    @Test
    void writesOnlyChangedStatesAndAtMostOncePerInterval() throws IOException {
        LocalBackups backups = new LocalBackups(root, "c1");
        assertThat(backups.isDue(STATE.version(), HOUR, NOW)).isTrue();
        backups.add(backup(0, NOW), null);
        assertThat(backups.isDue(STATE.version(), HOUR, NOW.plus(Duration.ofDays(9))))
                .isFalse();
        assertThat(backups.isDue(STATE.version() + 1, HOUR, NOW.plusSeconds(3599)))
                .isFalse();
        assertThat(backups.isDue(STATE.version() + 1, HOUR, NOW.plus(HOUR))).isTrue();
        assertThat(backups.isDue(STATE.version() + 1, HOUR, NOW.minus(Duration.ofDays(900))))
                .isTrue();
    }

    @Test
    void keepsTheNewestAndOnePerDay() throws IOException {
        LocalBackups backups = new LocalBackups(root, "c1");
        for (int hour = 0; hour < 10 * 24; hour += 3) {
            backups.add(backup(hour, NOW.plus(Duration.ofHours(hour))), null);
        }
        assertThat(backups.list())
                .extracting(entry -> entry.time().toString().substring(8, 13))
                .containsExactly(
                        "10T21", "10T18", "10T15", "10T12", "10T09", "10T06", "09T21", "08T21", "07T21", "06T21",
                        "05T21", "04T21");
    }

    @Test
    void onlyTheCurrentKeyOpensThem() throws IOException {
        LocalBackups backups = new LocalBackups(root, "c1");
        Path keyFile = root.resolve("backups/c1.key");
        backups.add(backup(0, NOW), null);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(keyFile)))
                .isEqualTo("rw-------");
        AgePrivateKey local = AgePrivateKey.parseFile(Files.readString(keyFile)).getFirst();
        assertThat(opens(backups, local)).isTrue();

        UnlockKey first = UnlockKey.generate(new Random(1));
        UnlockKey second = UnlockKey.generate(new Random(2));
        backups.changeKey(null, first);
        assertThat(keyFile).doesNotExist();
        assertThat(opens(backups, local)).isFalse();

        backups.changeKey(first, second);
        // As after a crash before the node stored the new key.
        backups.changeKey(first, second);
        assertThat(opens(backups, new AgePassphrase(first.text(), 1))).isFalse();
        assertThat(opens(backups, new AgePassphrase(second.text(), 1))).isTrue();

        backups.changeKey(second, null);
        assertThat(opens(
                        backups,
                        AgePrivateKey.parseFile(Files.readString(keyFile)).getFirst()))
                .isTrue();
    }

    private static boolean opens(LocalBackups backups, AgeIdentity key) throws IOException {
        return new AgeFile(Files.readAllBytes(backups.list().getFirst().file())).decrypt(List.of(key)) != null;
    }
}
