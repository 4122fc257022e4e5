package io.skep.engine.copy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class InexactStabilityTest {
    private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");

    @Test
    void readsEachFileOnceAWeekAndFewAtATime() {
        Duration interval = Duration.ofHours(1);
        List<FileStatus> files = Stream.iterate(1, i -> i + 1)
                .limit(1000)
                .map(i -> file(7, i, NOW.minusSeconds(9999)))
                .toList();
        List<FileStatus> read = new ArrayList<>();
        for (Instant at = NOW; at.isBefore(NOW.plus(InexactStability.REREAD_PERIOD)); at = at.plus(interval)) {
            InexactStability stability = new InexactStability("exfat", () -> NOW, NOW, at, interval);
            List<FileStatus> due = files.stream()
                    .filter(file -> !stability.isUnchanged(entry(file), file))
                    .toList();
            assertThat(due).hasSizeLessThan(30);
            read.addAll(due);
        }
        assertThat(read).hasSameSizeAs(files).doesNotHaveDuplicates();
    }

    @Test
    void ignoresTheInodeNumbersOfLargeFilesOnlyOnFat() {
        TreeEntry old = entry(file(7, 0, NOW));
        assertThat(on("exfat").isUnchanged(old, file(8, 1 << 20, NOW))).isTrue();
        assertThat(on("exfat").isUnchanged(old, file(8, 8192, NOW))).isFalse();
        assertThat(on("nfs4").isUnchanged(old, file(8, 1 << 20, NOW))).isFalse();
    }

    @Test
    void allowsForAServersClock() {
        assertThat(Stream.of(-60, -10, 600, 86_400)
                        .map(seconds -> on("nfs4").isStable(file(7, 1, NOW.plusSeconds(seconds)), null)))
                .containsExactly(true, false, false, true);
    }

    private static InexactStability on(String type) {
        return new InexactStability(type, () -> NOW, NOW, NOW, Duration.ZERO);
    }

    private static FileStatus file(long inode, long size, Instant time) {
        return new FileStatus(
                FileStatus.TYPE_REGULAR,
                1,
                0,
                0,
                inode,
                size,
                time,
                0,
                0,
                time.getEpochSecond() * 1_000_000_000,
                time,
                size);
    }

    private static TreeEntry entry(FileStatus file) {
        return TreeEntry.newBuilder()
                .setInode(file.inode())
                .setChangedNanos(file.changedNanos())
                .build();
    }
}
