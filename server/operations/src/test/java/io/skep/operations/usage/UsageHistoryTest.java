package io.skep.operations.usage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSubject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UsageHistoryTest {
    private static final Instant START = Instant.parse("2026-03-01T00:00:00Z");
    private static final UsageSubject WEB =
            UsageSubject.newBuilder().setKind("service").setName("web").build();

    @TempDir
    Path root;

    private Instant now = START;

    private UsageHistory open() {
        return new UsageHistory(root, () -> now);
    }

    /** Records a 1 in each minute. */
    private void count(UsageHistory history, int minutes) {
        for (int i = 0; i < minutes; i++) {
            history.add(WEB, "Count", UsageMetric.Aggregation.SUM, 1);
            now = now.plusSeconds(60);
        }
    }

    private static List<Float> read(UsageHistory history, int stepSeconds, int steps) throws IOException {
        UsageGrid grid = new UsageGrid(START.getEpochSecond(), stepSeconds, steps);
        history.readInto(grid, WEB::equals);
        return grid.toBlock().getSeries(0).getMetricsList().stream()
                .flatMap(metric -> metric.getValuesList().stream())
                .toList();
    }

    private List<UsageFile> files() throws IOException {
        return UsageFile.list(root.resolve("usage"));
    }

    @Test
    void meansPeaksAndGapsSurviveARestartAndCompaction() throws IOException {
        try (UsageHistory history = open()) {
            for (int value : List.of(1, 9, 2)) {
                history.add(WEB, "CPU", UsageMetric.Aggregation.MEAN, value);
                history.add(WEB, "Memory", UsageMetric.Aggregation.PEAK, value);
                now = now.plusSeconds(60);
            }
            assertThat(read(history, 60, 3)).containsExactly(1f, 9f, 2f, 1f, 9f, 2f);
            assertThat(files()).isEmpty();
        }
        now = now.plus(Duration.ofDays(1));
        try (UsageHistory history = open()) {
            count(history, 4 * 1440);
            assertThat(read(history, 1800, 2)).containsExactly(4f, Float.NaN, 9f, Float.NaN);
        }
    }

    @Test
    void keepsThirtyDaysThroughClockJumps() throws IOException {
        now = START.minus(Duration.ofDays(10));
        try (UsageHistory history = open()) {
            count(history, 40 * 1440);
            Instant right = now;
            for (Instant time :
                    List.of(START.plus(Duration.ofDays(4000)), Instant.EPOCH, right, Instant.EPOCH, right)) {
                now = time;
                count(history, 20);
            }
            assertThat(read(history, 86_400, 30)).containsOnly(1440f);
        }
        assertThat(files()).hasSize(35);
        assertThat(Files.size(files().getFirst().path())).isLessThan(300);
    }

    @Test
    void aTornWriteLosesOnlyItsBlock() throws IOException {
        try (UsageHistory history = open()) {
            count(history, 20);
        }
        Path file = files().getFirst().path();
        byte[] whole = Files.readAllBytes(file);
        for (int kept = whole.length / 2; kept < whole.length; kept++) {
            for (int zeros : List.of(0, 4096)) {
                Files.write(file, Arrays.copyOf(Arrays.copyOf(whole, kept), kept + zeros));
                now = START.plusSeconds(1200);
                try (UsageHistory history = open()) {
                    count(history, 5);
                }
                assertThat(read(open(), 600, 3)).containsExactly(10f, Float.NaN, 5f);
            }
        }
    }

    @Test
    void continuesAfterWritesHaveFailed() throws IOException {
        Path obstacle = Files.createFile(root.resolve("usage"));
        try (UsageHistory history = open()) {
            count(history, 15);
            Files.delete(obstacle);
            count(history, 10);
            assertThat(read(history, 600, 3)).containsExactly(Float.NaN, 10f, 5f);
        }
    }

    @Test
    void aDayOfFiftyServicesWritesFewPages() throws IOException {
        long pages = 0;
        long size = 0;
        try (UsageHistory history = open()) {
            for (int minute = 0; minute <= 1440; minute++, now = now.plusSeconds(60)) {
                for (int i = 0; i < 50; i++) {
                    String name = "nextcloud_worker" + i;
                    UsageSubject service = WEB.toBuilder()
                            .setName(name)
                            .setService(name)
                            .setStack("nextcloud")
                            .build();
                    List.of("CPU", "MemoryBytes", "DiskBytes")
                            .forEach(metric -> history.add(service, metric, UsageMetric.Aggregation.PEAK, 1));
                }
                long grown =
                        files().isEmpty() ? 0 : Files.size(files().getFirst().path());
                pages += grown == size ? 0 : Math.ceilDiv(grown, 4096) - size / 4096;
                size = grown;
            }
        }
        assertThat(pages * 4096).isBetween(1L, 2_500_000L);
    }
}
