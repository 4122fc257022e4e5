package io.skep.daemon.metrics;

import java.nio.charset.StandardCharsets;

/**
 * Writes one scrape in the Prometheus text format. Declare a metric, then add all its samples before the next one.
 *
 * <p>The Prometheus client library is not used: it sorts and validates the labels of every series at every scrape, and
 * cannot give Docker's gauges a type that {@code promtool} accepts.
 */
final class Exposition {
    static final String CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

    private final StringBuilder text;
    private String metric = "";

    Exposition(int expectedLength) {
        text = new StringBuilder(expectedLength);
    }

    /** Some of Docker's gauges end in {@code _total}, which only counters and untyped metrics may. */
    Exposition gauge(String name, String help) {
        return declare(name, name.endsWith("_total") ? "untyped" : "gauge", help);
    }

    Exposition counter(String name, String help) {
        return declare(name, "counter", help);
    }

    Exposition histogram(String name, String help) {
        return declare(name, "histogram", help);
    }

    private Exposition declare(String name, String type, String help) {
        metric = name;
        text.append("# HELP ").append(name).append(' ').append(help).append('\n');
        text.append("# TYPE ").append(name).append(' ').append(type).append('\n');
        return this;
    }

    void add(double value) {
        add(MetricLabels.NONE, value);
    }

    void add(boolean value) {
        add(MetricLabels.NONE, value);
    }

    void add(MetricLabels labels, boolean value) {
        add(labels, value ? 1 : 0);
    }

    void add(MetricLabels labels, double value) {
        add("", labels, MetricLabels.NONE, value);
    }

    /**
     * Adds a sample whose name has a suffix, such as {@code _bucket}.
     *
     * @param more empty unless {@code labels} has some
     */
    void add(String suffix, MetricLabels labels, MetricLabels more, double value) {
        text.append(metric).append(suffix);
        if (!labels.text().isEmpty()) {
            text.append('{').append(labels.text());
            if (!more.text().isEmpty()) {
                text.append(',').append(more.text());
            }
            text.append('}');
        }
        text.append(' ');
        if (value == (long) value) {
            text.append((long) value).append(".0\n");
        } else {
            text.append(value).append('\n');
        }
    }

    byte[] toBytes() {
        return text.toString().getBytes(StandardCharsets.UTF_8);
    }
}
