package io.skep.common.image;

import io.skep.common.text.ByteSizes;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Adds up the progress of parallel downloads, and reports it at growing intervals. Thread-safe. */
public final class DownloadProgress {
    private static final Duration INTERVAL_MAX = Duration.ofSeconds(8);

    private final InstantSource clock;
    private final Consumer<Amount> report;
    private final Map<String, Amount> parts = new HashMap<>();
    private Duration interval = Duration.ofSeconds(1);
    private Instant last;

    /** The received bytes, and the size of the downloads that have begun. */
    public record Amount(long bytes, long totalBytes) {
        public String describe() {
            return ByteSizes.format(bytes) + " of " + ByteSizes.format(totalBytes);
        }
    }

    public DownloadProgress(InstantSource clock, Consumer<Amount> report) {
        this.clock = clock;
        this.report = report;
        this.last = clock.instant();
    }

    public synchronized void update(String part, long bytes, long totalBytes) {
        parts.put(part, new Amount(bytes, totalBytes));
        Instant now = clock.instant();
        if (Duration.between(last, now).abs().compareTo(interval) >= 0) {
            last = now;
            interval = interval.compareTo(INTERVAL_MAX) < 0 ? interval.multipliedBy(2) : interval;
            report.accept(new Amount(
                    parts.values().stream().mapToLong(Amount::bytes).sum(),
                    parts.values().stream().mapToLong(Amount::totalBytes).sum()));
        }
    }
}
