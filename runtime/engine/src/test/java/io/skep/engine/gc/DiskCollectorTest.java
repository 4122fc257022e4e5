package io.skep.engine.gc;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.DiskSpace;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DiskCollectorTest {
    private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");
    private static final Path DISK = Path.of("/images");
    private static final Path OTHER_DISK = Path.of("/cache");

    private final List<Reclaimable> items = new ArrayList<>();
    private final List<String> removed = new ArrayList<>();
    private int usedPercent;

    private final DiskCollector collector = new DiskCollector(
            new DiskCollector.Garbage() {
                @Override
                public List<Path> disks() {
                    return List.of(DISK, OTHER_DISK);
                }

                @Override
                public List<Reclaimable> list() {
                    return items;
                }

                @Override
                public void saveUseTimes() {
                    // Nothing to save.
                }
            },
            disk -> disk.equals(DISK) ? new DiskSpace(usedPercent, 100 - usedPercent) : new DiskSpace(83, 17),
            InstantSource.fixed(NOW));

    /** Adds an item of 3 % of the disk. */
    private void add(String name, Path disk, int ageSeconds) {
        items.add(new Reclaimable(name, disk, NOW.minusSeconds(ageSeconds), () -> {
            usedPercent -= 3;
            return removed.add(name);
        }));
    }

    @Test
    void removesTheLeastRecentlyUsedFromAbove85DownTo80() throws InterruptedException {
        add("recent", DISK, 100);
        add("oldest", DISK, 300);
        add("old", DISK, 200);
        add("elsewhere", OTHER_DISK, 400);
        usedPercent = 85;
        collector.collect();
        assertThat(removed).isEmpty();

        usedPercent = 86;
        collector.collect();
        assertThat(removed).containsExactly("oldest", "old");
    }

    @Test
    void skipsNewAndFailingItemsAndBacksOff() throws InterruptedException {
        items.add(new Reclaimable("broken", DISK, Instant.EPOCH, () -> {
            throw new IllegalStateException("in use");
        }));
        add("old", DISK, 200);
        add("just pulled", DISK, 1);
        usedPercent = 99;
        Duration first = collector.collect();
        assertThat(removed).containsExactly("old");
        assertThat(collector.collect()).isGreaterThan(first);

        usedPercent = 50;
        assertThat(collector.collect()).isLessThan(first);
    }

    @Test
    void useTimesSurviveARestart(@TempDir Path directory) {
        ImageUseTimes times = new ImageUseTimes(directory.resolve("uses"), InstantSource.fixed(NOW));
        times.recordUse("sha256:a");
        times.save();
        assertThat(new ImageUseTimes(directory.resolve("uses"), InstantSource.system())
                        .lastUse("sha256:a", Instant.EPOCH))
                .isEqualTo(NOW);
    }
}
