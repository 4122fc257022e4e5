package io.skep.daemon.metrics;

import java.util.List;

/** Counts durations in Docker's buckets. Thread-safe. */
final class LatencyHistogram {
    private static final List<String> BOUNDS =
            List.of("0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "5", "10");
    private static final double[] BOUNDS_SECONDS =
            BOUNDS.stream().mapToDouble(Double::parseDouble).toArray();

    private final long[] buckets = new long[BOUNDS.size()];
    private long count;
    private double sumSeconds;

    synchronized void add(long nanos) {
        double seconds = nanos / 1e9;
        for (int i = 0; i < buckets.length; i++) {
            buckets[i] += seconds <= BOUNDS_SECONDS[i] ? 1 : 0;
        }
        count++;
        sumSeconds += seconds;
    }

    synchronized long count() {
        return count;
    }

    synchronized void write(Exposition out, MetricLabels labels) {
        for (int i = 0; i < buckets.length; i++) {
            out.add("_bucket", labels.and("le", BOUNDS.get(i)), MetricLabels.NONE, (double) buckets[i]);
        }
        out.add("_bucket", labels.and("le", "+Inf"), MetricLabels.NONE, (double) count);
        out.add("_sum", labels, MetricLabels.NONE, sumSeconds);
        out.add("_count", labels, MetricLabels.NONE, (double) count);
    }
}
