package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.backup.state.BackupFixtures;
import io.skep.wire.BackupOrigin;
import io.skep.wire.BackupSettings;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Applies the policy after each backup, as runs do. Day 0 is a Monday, and the first of a month. */
final class RetentionTest {
    private final BackupSettings.Builder policy = BackupSettings.newBuilder().setKeepLast(2);
    private final List<ResticSnapshot> repository = new ArrayList<>();
    private int count;

    private void backUp(String tag, String generation, int day) {
        Instant time = Instant.parse("2026-06-01T03:00:00Z").plus(Duration.ofDays(day));
        count++;
        repository.add(new ResticSnapshot(
                Integer.toString(count), time, "c", tag, generation, count, 0, SnapshotFacts.UNKNOWN, ""));
        repository.removeAll(Retention.expired(repository, policy.build(), BackupFixtures.STATE));
    }

    private List<Long> kept() {
        return repository.stream().map(ResticSnapshot::number).toList();
    }

    @Test
    void keepsTheLastSnapshotOfEachGeneration() {
        for (String generation : List.of("", "", "a/1", "a/1", "a/2", "a/2", "b/1", "b/1", "b/1", "b/1")) {
            backUp("volume=data", generation, 0);
        }
        assertThat(kept()).containsExactly(2L, 4L, 6L, 9L, 10L);
    }

    @Test
    void keepsTheLastOfEachDayWeekAndMonthForEachTag() {
        policy.setKeepDaily(3).setKeepWeekly(3).setKeepMonthly(2);
        for (int day = 0; day < 45; day++) {
            backUp("state", "", day);
        }
        backUp("registry", "", 45);
        assertThat(kept()).containsExactly(30L, 35L, 42L, 43L, 44L, 45L, 46L);
    }

    @Test
    void aWrongClockNeitherDisplacesNewerSnapshotsNorExpiresOlderOnes() {
        policy.setKeepLast(1).setKeepDaily(4);
        for (int day : List.of(0, 1, 400, 400, -9000)) {
            backUp("state", "", day);
        }
        assertThat(kept()).containsExactly(1L, 2L, 4L, 5L);
        for (int day = 2; day < 6; day++) {
            backUp("state", "", day);
        }
        assertThat(kept()).containsExactly(6L, 7L, 8L, 9L);
    }

    @Test
    void anImageStaysWhileAStateNeedsItOrItsRunIsUnfinished() {
        backUp("app-image=old", "", 0);
        repository.add(new ResticSnapshot(
                "s",
                Instant.EPOCH,
                "c",
                "state",
                "",
                ++count,
                0,
                new SnapshotFacts(null, "", List.of("old"), false, BackupOrigin.getDefaultInstance()),
                ""));
        backUp("state", "", 1);
        backUp("app-image=new", "", 2);
        assertThat(kept()).containsExactly(1L, 2L, 3L, 4L);

        backUp("state", "", 2);
        assertThat(kept()).containsExactly(3L, 5L);
    }

    @Test
    void aRecipeAndItsDataStayTogether() {
        policy.setKeepLast(1);
        for (int day = 0; day < 3; day++) {
            List<String> data = new ArrayList<>();
            // The project loses a volume after its first backup, whose last snapshot never expires.
            for (String name : day == 0 ? List.of("db", "removed") : List.of("db")) {
                data.add("data" + count);
                repository.add(new ResticSnapshot(
                        data.getLast(),
                        Instant.EPOCH,
                        "c",
                        "volume=oak/shop/" + name,
                        "",
                        ++count,
                        0,
                        SnapshotFacts.UNKNOWN,
                        ""));
            }
            repository.add(new ResticSnapshot(
                    "r" + day,
                    Instant.EPOCH,
                    "c",
                    "project=oak/shop",
                    "",
                    ++count,
                    0,
                    new SnapshotFacts(null, "", data, false, BackupOrigin.getDefaultInstance()),
                    ""));
        }
        repository.removeAll(Retention.expired(repository, policy.build(), BackupFixtures.STATE));
        assertThat(kept()).containsExactly(1L, 2L, 3L, 6L, 7L);
    }
}
