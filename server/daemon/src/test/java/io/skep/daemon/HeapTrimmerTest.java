package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class HeapTrimmerTest {
    private long megabytes = 16;
    private Duration work = Duration.ofSeconds(2);
    private int collections;
    private int releases;
    private final HeapTrimmer heap = new HeapTrimmer(
            () -> megabytes << 20,
            () -> work,
            () -> {
                collections++;
                megabytes = 40;
            },
            () -> releases++);

    private void pass(int periods, int workMillis) {
        for (int i = 0; i < periods; i++) {
            work = work.plusMillis(workMillis);
            heap.trimIfIdle();
        }
    }

    @Test
    void releasesFilesOnceAfterEachBurstOfWork() {
        pass(3, 5000);
        assertThat(releases).isZero();
        pass(5, 5);
        assertThat(releases).isOne();
        assertThat(collections).isZero();

        pass(1, 2000);
        pass(5, 5);
        assertThat(releases).isEqualTo(2);
    }

    @Test
    void releasesFilesAgainWhenBackgroundWorkAddsUp() {
        pass(6, 25);
        assertThat(releases).isEqualTo(3);
    }

    @Test
    void collectsGrownHeapOnceWhenIdle() {
        pass(3, 50);
        megabytes = 200;
        pass(3, 5000);
        assertThat(collections).isZero();

        pass(5, 50);
        assertThat(collections).isOne();
    }
}
