package io.skep.load;

import java.util.Arrays;

/** Records all durations of one kind of event, so that percentiles are exact. Not thread-safe. */
final class Latencies {
    private long[] nanos = new long[64];
    private int count;
    private boolean sorted = true;

    void add(long durationNanos) {
        if (count == nanos.length) {
            nanos = Arrays.copyOf(nanos, 2 * count);
        }
        nanos[count++] = durationNanos;
        sorted = false;
    }

    int count() {
        return count;
    }

    /** Returns the nearest-rank percentile, or NaN if there are no samples. */
    double percentileMillis(double percent) {
        if (count == 0) {
            return Double.NaN;
        }
        if (!sorted) {
            Arrays.sort(nanos, 0, count);
            sorted = true;
        }
        int rank = (int) Math.ceil(percent / 100 * count);
        return nanos[Math.min(count, Math.max(1, rank)) - 1] / 1e6;
    }
}
