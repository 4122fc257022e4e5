package io.skep.daemon.metrics;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The labels of a series in the text format, escaped once so that many series can share them. Not thread-safe. */
final class MetricLabels {
    static final MetricLabels NONE = new MetricLabels("");

    private final String text;
    private byte @Nullable [] bytes;

    private MetricLabels(String text) {
        this.text = text;
    }

    boolean isEmpty() {
        return text.isEmpty();
    }

    byte[] bytes() {
        byte[] encoded = bytes;
        if (encoded == null) {
            encoded = text.getBytes(StandardCharsets.UTF_8);
            bytes = encoded;
        }
        return encoded;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof MetricLabels labels && text.equals(labels.text);
    }

    @Override
    public int hashCode() {
        return text.hashCode();
    }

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
