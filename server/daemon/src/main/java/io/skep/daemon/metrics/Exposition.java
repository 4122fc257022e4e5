package io.skep.daemon.metrics;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;

/**
 * Writes one scrape in the Prometheus text format. Declare a metric, then add all its samples before the next one.
 *
 * <p>The Prometheus client library is not used: it sorts and validates the labels of every series at every scrape, and
 * cannot give Docker's gauges a type that {@code promtool} accepts.
 */
final class Exposition {
    static final String CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

    private final ByteBuf page;
    private byte[] metric = {};

    Exposition(ByteBuf page) {
        this.page = page;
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
        metric = name.getBytes(StandardCharsets.US_ASCII);
        write("# HELP " + name + " " + help + "\n# TYPE " + name + " " + type + "\n");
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
     * @param more additional labels; must be empty if {@code labels} is empty
     */
    void add(String suffix, MetricLabels labels, MetricLabels more, double value) {
        page.writeBytes(metric);
        write(suffix);
        if (!labels.isEmpty()) {
            page.writeByte('{').writeBytes(labels.bytes());
            if (!more.isEmpty()) {
                page.writeByte(',').writeBytes(more.bytes());
            }
            page.writeByte('}');
        }
        write(value == (long) value ? " " + (long) value + ".0\n" : " " + value + "\n");
    }

    private void write(String ascii) {
        if (!ascii.isEmpty()) {
            page.writeBytes(ascii.getBytes(StandardCharsets.US_ASCII));
        }
    }
}
