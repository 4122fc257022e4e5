package io.skep.backup.content;

import java.time.Duration;
import java.time.Instant;

/** One run of a volume's dump commands, by the clock of its node. */
public record DumpRun(String commands, Instant start, Instant end) {
    /** The coarsest timestamps are those of FAT. */
    private static final Duration MARGIN = Duration.ofSeconds(2);

    boolean includes(Instant modified) {
        return modified.isAfter(start.minus(MARGIN)) && modified.isBefore(end.plus(MARGIN));
    }
}
