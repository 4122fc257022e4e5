package io.skep.compose.deploy;

import io.skep.common.text.ByteSizes;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** Adds up transferred bytes, and reports the sum every few seconds. */
final class ByteProgress implements LongConsumer {
    private static final Duration INTERVAL = Duration.ofSeconds(2);

    private final InstantSource clock;
    private final Consumer<String> report;
    private Instant last;
    private long bytes;

    ByteProgress(InstantSource clock, Consumer<String> report) {
        this.clock = clock;
        this.report = report;
        this.last = clock.instant();
    }

    @Override
    public synchronized void accept(long count) {
        bytes += count;
        Instant now = clock.instant();
        if (Duration.between(last, now).abs().compareTo(INTERVAL) >= 0) {
            last = now;
            report.accept(ByteSizes.format(bytes));
        }
    }
}
