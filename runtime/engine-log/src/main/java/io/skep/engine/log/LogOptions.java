package io.skep.engine.log;

import io.skep.common.container.OutputStreamKind;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Selects the lines to read from a log.
 *
 * @param follow whether to wait for more lines until the container exits
 * @param tail number of lines from the end, or -1 for all
 * @param since the earliest time, or null
 * @param until the latest time, or null
 */
public record LogOptions(
        boolean stdout,
        boolean stderr,
        boolean follow,
        long tail,
        @Nullable Instant since,
        @Nullable Instant until) {

    boolean matches(LogLine line) {
        return (line.stream() == OutputStreamKind.STDOUT ? stdout : stderr)
                && (since == null || !line.time().isBefore(since))
                && !isPast(line);
    }

    boolean isPast(LogLine line) {
        return until != null && line.time().isAfter(until);
    }
}
