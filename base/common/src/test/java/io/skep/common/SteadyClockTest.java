package io.skep.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class SteadyClockTest {
    private static final Instant START = Instant.parse("2026-03-01T00:00:00Z");

    private Instant wall = START;

    @Test
    void advancesWithoutFollowingJumps() {
        SteadyClock clock = new SteadyClock(() -> wall);

        wall = START.plus(Duration.ofDays(400));
        Instant first = clock.instant();
        assertThat(first).isBetween(START, START.plus(Duration.ofHours(1)));

        wall = START.minus(Duration.ofDays(400));
        assertThat(clock.instant()).isAfter(first);
    }
}
