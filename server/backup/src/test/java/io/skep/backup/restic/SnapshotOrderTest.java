package io.skep.backup.restic;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class SnapshotOrderTest {
    private final List<ResticSnapshot> repository = new ArrayList<>();

    private static Instant day(int day) {
        return Instant.parse("2026-03-01T03:00:00Z").plus(Duration.ofDays(day));
    }

    private void add(String id, int day) {
        String tags = "state," + SnapshotOrder.tagsAfter(repository);
        repository.addFirst(
                ResticSnapshot.of(id, day(day), "c", List.of(tags.split(","))).getFirst());
    }

    private void addUnnumbered(String id, int day) {
        repository.addFirst(
                ResticSnapshot.of(id, day(day), "c", List.of("state")).getFirst());
    }

    private String latest(@Nullable Instant notAfter) {
        return ResticSnapshot.latest(SnapshotOrder.sorted(repository), notAfter)
                .orElseThrow()
                .id();
    }

    @Test
    void theLastOneMadeIsTheLatestAndEachTimeSelectsItsSnapshot() {
        add("first", 0);
        add("ahead", 400);
        add("right", 2);
        assertThat(latest(null)).isEqualTo("right");
        add("behind", -9000);
        assertThat(latest(null)).isEqualTo("behind");

        assertThat(latest(day(1))).isEqualTo("first");
        repository.forEach(each -> assertThat(latest(each.time())).isEqualTo(each.id()));
    }

    @Test
    void snapshotsOfAnOlderVersionKeepTheirPlace() {
        addUnnumbered("a", 0);
        add("b", 1);
        addUnnumbered("c", 2);
        assertThat(latest(null)).isEqualTo("c");
        addUnnumbered("d", 400);
        add("e", 4);
        add("f", 5);

        assertThat(SnapshotOrder.sorted(repository))
                .extracting(ResticSnapshot::id)
                .containsExactly("a", "b", "c", "d", "e", "f");
    }
}
