package io.skep.daemon;

import java.time.Duration;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Returns heap memory to the operating system after a burst of work. The serial collector prefers growing the heap to
 * collecting the old generation, and shrinks it only after a full collection, so one large image would permanently cost
 * a small host an eighth of its memory.
 *
 * <p>A full collection pauses all threads, so it runs only after a nearly idle period. Not thread-safe.
 */
final class HeapTrimmer {
    static final Duration PERIOD = Duration.ofSeconds(10);
    private static final Duration WORK_MAX = PERIOD.dividedBy(10);
    private static final long GROWTH_BYTES_MIN = 12 << 20;

    private final LongSupplier heapBytes;
    private final Supplier<Duration> processorTime;
    private final Runnable collect;
    private long settledBytes;
    private Duration workBefore = Duration.ZERO;

    HeapTrimmer(LongSupplier heapBytes, Supplier<Duration> processorTime, Runnable collect) {
        this.heapBytes = heapBytes;
        this.processorTime = processorTime;
        this.collect = collect;
        this.settledBytes = heapBytes.getAsLong();
    }

    static HeapTrimmer ofThisProcess() {
        return new HeapTrimmer(
                Runtime.getRuntime()::totalMemory,
                () -> ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO),
                System::gc);
    }

    /** To be called once in each {@link #PERIOD}. */
    void trimIfIdle() {
        if (heapBytes.getAsLong() < settledBytes + GROWTH_BYTES_MIN) {
            return;
        }
        Duration work = processorTime.get();
        if (work.minus(workBefore).compareTo(WORK_MAX) <= 0) {
            collect.run();
            settledBytes = heapBytes.getAsLong();
        }
        workBefore = work;
    }
}
