package io.skep.engine.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.linux.OpenFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DrbdSeedTest {
    private static final long UNIT = DataRange.UNIT_BYTES;

    @Test
    void anyNumberOfRangesCoversAllData(@TempDir Path directory) throws IOException {
        Path image = directory.resolve("data.img");
        long[] offsets = new SplittableRandom(1).longs(200, 0, 1L << 30).toArray();
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            for (long offset : offsets) {
                file.seek(offset);
                file.write(1);
            }
        }
        try (OpenFile file = new LoopFile(image).open(false)) {
            for (int count : List.of(1, 7, 100, 200)) {
                List<DataRange> ranges = DataRange.cover(file, count);
                assertThat(ranges).hasSizeLessThanOrEqualTo(count);
                for (long offset : offsets) {
                    assertThat(ranges)
                            .filteredOn(range -> range.start() <= offset && offset < range.end())
                            .hasSize(1);
                }
            }
            assertThat(DataRange.cover(file, 200).stream()
                            .mapToLong(DataRange::bytes)
                            .sum())
                    .isLessThanOrEqualTo(200 * UNIT);
        }
    }

    @Test
    void theBitmapMarksTheRangesAndEndsWithTheDevice() throws IOException {
        DrbdSeed seed = DrbdSeed.of(-1, 8 * UNIT, List.of(new DataRange(0, UNIT), new DataRange(5 * UNIT, 9 * UNIT)));
        assertThat(seed.dump()).contains("uuid { 0xFFFFFFFFFFFFFFFE;").endsWith("""
                bm {
                1 times 0xFFFFFFFFFFFFFFFF;
                4 times 0x0000000000000000;
                3 times 0xFFFFFFFFFFFFFFFF;
                }
                """);
        assertThatThrownBy(new DrbdSeed(8, 4 * UNIT, seed.runs())::dump).hasMessageContaining("does not fit");
    }
}
