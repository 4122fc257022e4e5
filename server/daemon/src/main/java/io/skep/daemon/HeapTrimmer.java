package io.skep.daemon;

import io.skep.linux.MappedFiles;
import java.io.IOException;
import java.time.Duration;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Returns heap memory to the operating system after a burst of work. The serial collector prefers growing the heap to
 * collecting the old generation, and shrinks it only after a full collection, so one large image would permanently cost
 * a small host an eighth of its memory.
 *
 * <p>It also releases the pages of the program's files. Even background tasks map some again, so that is repeated.
 *
 * <p>A full collection pauses all threads, so it runs only after a nearly idle period. Not thread-safe.
 */
final class HeapTrimmer {
    static final Duration PERIOD = Duration.ofSeconds(10);
    private static final Logger LOG = LoggerFactory.getLogger(HeapTrimmer.class);
    private static final Duration WORK_MAX = PERIOD.dividedBy(10);
    private static final Duration WORK_PER_RELEASE = Duration.ofMillis(50);
    private static final long GROWTH_BYTES_MIN = 12 << 20;

    private final LongSupplier heapBytes;
    private final Supplier<Duration> processorTime;
    private final Runnable collect;
    private final Runnable releaseFiles;
    private Duration workAtRelease = Duration.ZERO;
    private long settledBytes;
    private @Nullable Duration workBefore;

    HeapTrimmer(LongSupplier heapBytes, Supplier<Duration> processorTime, Runnable collect, Runnable releaseFiles) {
        this.heapBytes = heapBytes;
        this.processorTime = processorTime;
        this.collect = collect;
        this.releaseFiles = releaseFiles;
        this.settledBytes = heapBytes.getAsLong();
    }

    static HeapTrimmer ofThisProcess() {
        return new HeapTrimmer(
                Runtime.getRuntime()::totalMemory,
                () -> ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO),
                System::gc,
                HeapTrimmer::releaseFiles);
    }

    private static void releaseFiles() {
        try {
            MappedFiles.releaseReadOnlyPages();
        } catch (IOException e) {
            LOG.debug("failed to release the pages of mapped files: {}", e.getMessage());
        }
    }

    /** To be called once in each {@link #PERIOD}. */
    void trimIfIdle() {
        Duration work = processorTime.get();
        if (workBefore != null && work.minus(workBefore).compareTo(WORK_MAX) <= 0) {
            if (heapBytes.getAsLong() >= settledBytes + GROWTH_BYTES_MIN) {
                collect.run();
                settledBytes = heapBytes.getAsLong();
            }
            if (work.minus(workAtRelease).compareTo(WORK_PER_RELEASE) >= 0) {
                releaseFiles.run();
                workAtRelease = work;
            }
        }
        workBefore = work;
    }
}
