package io.skep.daemon.metrics;

import java.util.Locale;

/** The labels of a series in the text format, escaped once so that many series can share them. */
record MetricLabels(String text) {
    static final MetricLabels NONE = new MetricLabels("");

    static MetricLabels of(String name, String value) {
        return NONE.and(name, value);
    }

    static MetricLabels of(String name, Enum<?> value) {
        return NONE.and(name, value);
    }

    MetricLabels and(String name, String value) {
        String escaped = value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
        return new MetricLabels((text.isEmpty() ? "" : text + ",") + name + "=\"" + escaped + "\"");
    }

    MetricLabels and(String name, Enum<?> value) {
        return and(name, value.name().toLowerCase(Locale.ROOT));
    }

    /** Omits the label if its value is empty, which means the same to Prometheus. */
    MetricLabels andUnlessEmpty(String name, String value) {
        return value.isEmpty() ? this : and(name, value);
    }
}
