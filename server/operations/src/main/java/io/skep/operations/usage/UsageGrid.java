package io.skep.operations.usage;

import io.skep.wire.UsageBlock;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSeries;
import io.skep.wire.UsageSubject;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Predicate;

/** Aggregates samples into a fixed number of equal steps of time. Not thread-safe. */
public final class UsageGrid {
    public static final int SUBJECTS_MAX = 1000;

    private final long startEpochSecond;
    private final int stepSeconds;
    private final int steps;
    private final Map<UsageSubject, Map<String, Cells>> subjects = new LinkedHashMap<>();
    private boolean truncated;

    public UsageGrid(long startEpochSecond, int stepSeconds, int steps) {
        this.startEpochSecond = startEpochSecond;
        this.stepSeconds = stepSeconds;
        this.steps = steps;
    }

    boolean covers(long epochSecond) {
        return overlaps(epochSecond, 1);
    }

    boolean overlaps(long epochSecond, long seconds) {
        return epochSecond + seconds > startEpochSecond && epochSecond < startEpochSecond + (long) stepSeconds * steps;
    }

    /** Adds a sample, unless it is outside the grid. */
    void add(UsageSubject subject, String metric, UsageMetric.Aggregation aggregation, long epochSecond, float value) {
        if (!covers(epochSecond) || !Float.isFinite(value)) {
            return;
        }
        if (subjects.size() == SUBJECTS_MAX && !subjects.containsKey(subject)) {
            truncated = true;
            return;
        }
        subjects.computeIfAbsent(subject, _ -> new LinkedHashMap<>())
                .computeIfAbsent(metric, _ -> new Cells(aggregation, steps))
                .add((int) ((epochSecond - startEpochSecond) / stepSeconds), value);
    }

    /** Adds the values of a metric of a block. */
    void add(UsageSubject subject, UsageMetric metric, UsageMetric.Aggregation aggregation, UsageBlock block) {
        for (int i = 0; i < metric.getValuesCount(); i++) {
            long time = block.getStartEpochSecond() + (long) i * block.getStepSeconds();
            add(subject, metric.getName(), aggregation, time, metric.getValues(i));
        }
    }

    void addAll(UsageBlock block, Predicate<UsageSubject> wanted) {
        for (UsageSeries series : block.getSeriesList()) {
            if (wanted.test(series.getSubject())) {
                series.getMetricsList()
                        .forEach(metric -> add(series.getSubject(), metric, metric.getAggregation(), block));
            }
        }
    }

    public UsageBlock toBlock() {
        UsageBlock.Builder block = UsageBlock.newBuilder()
                .setStartEpochSecond(startEpochSecond)
                .setStepSeconds(stepSeconds)
                .setTruncated(truncated);
        subjects.forEach((subject, metrics) -> {
            UsageSeries.Builder series = UsageSeries.newBuilder().setSubject(subject);
            metrics.forEach((name, cells) -> series.addMetrics(cells.toMetric(name)));
            block.addSeries(series);
        });
        return block.build();
    }

    private static final class Cells {
        private final UsageMetric.Aggregation aggregation;
        private final float[] values;
        private final int[] counts;

        Cells(UsageMetric.Aggregation aggregation, int steps) {
            this.aggregation = aggregation;
            this.values = new float[steps];
            this.counts = new int[steps];
        }

        void add(int step, float value) {
            counts[step]++;
            values[step] = switch (aggregation) {
                case PEAK -> Math.max(values[step], value);
                case SUM -> values[step] + value;
                case MEAN, UNRECOGNIZED -> values[step] + (value - values[step]) / counts[step];
            };
        }

        UsageMetric toMetric(String name) {
            UsageMetric.Builder metric = UsageMetric.newBuilder().setName(name).setAggregation(aggregation);
            for (int step = 0; step < values.length; step++) {
                metric.addValues(counts[step] == 0 ? Float.NaN : values[step]);
            }
            return metric.build();
        }
    }
}
