package io.skep.daemon;

import java.time.Duration;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Gives back the heap that a burst of work has left behind. The serial collector would rather grow than collect old
 * garbage, and shrinks only after a full collection: one large image would cost a board an eighth of its memory for
 * good.
 *
 * <p>A full collection stops all threads, so it waits for a period with next to no work. For one thread.
 */
final class IdleHeap {
    static final Duration PERIOD = Duration.ofSeconds(10);
    private static final Duration WORK_MAX = PERIOD.dividedBy(10);
    private static final long GROWTH_BYTES_MIN = 12 << 20;

    private final LongSupplier heapBytes;
    private final Supplier<Duration> processorTime;
    private final Runnable collect;
    private long settledBytes;
    private Duration workBefore = Duration.ZERO;

    IdleHeap(LongSupplier heapBytes, Supplier<Duration> processorTime, Runnable collect) {
        this.heapBytes = heapBytes;
        this.processorTime = processorTime;
        this.collect = collect;
        this.settledBytes = heapBytes.getAsLong();
    }

    static IdleHeap ofThisProcess() {
        return new IdleHeap(
                Runtime.getRuntime()::totalMemory,
                () -> ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO),
                System::gc);
    }

    /** To be called once in each {@link #PERIOD}. */
    void look() {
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
