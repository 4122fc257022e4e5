package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TrustedClockTest {
    private static final Instant START = Instant.parse("2027-03-01T12:00:00Z");
    private static final Duration HOUR = Duration.ofHours(1);
    private static final Duration FAR = Duration.ofDays(400);

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());

    @TempDir
    private Path directory;

    private Instant system = START;
    private long nanos;
    private boolean synchronised;

    private TrustedClock boot(Instant time) {
        system = time;
        TrustedClock clock = new TrustedClock(
                directory.resolve("clock"),
                conditions,
                () -> system,
                () -> nanos,
                () -> synchronised ? Optional.of(system) : Optional.empty());
        clock.check();
        return clock;
    }

    /** Advances the time without closing the clock, as before a power loss. */
    private TrustedClock runForAnHour(TrustedClock clock) {
        system = system.plus(HOUR);
        nanos += HOUR.toNanos();
        clock.check();
        return clock;
    }

    @Test
    void anOldClockContinuesFromTheStoredTimeUntilItIsSet() {
        runForAnHour(boot(START));

        TrustedClock clock = boot(START.minus(FAR));
        var raised = conditions.all();
        assertThat(raised)
                .singleElement()
                .matches(active -> active.condition().type() == NodeCondition.Type.CLOCK_SKEW);
        assertThat(runForAnHour(clock).instant()).isEqualTo(START.plus(HOUR).plus(HOUR));
        assertThat(conditions.all()).isEqualTo(raised);

        system = START.plus(Duration.ofDays(1));
        clock.check();
        assertThat(clock.instant()).isEqualTo(system);
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void bootsWithAClockAheadAreForgotten() {
        runForAnHour(boot(START));
        runForAnHour(boot(START.plus(FAR)));
        runForAnHour(boot(START.plus(FAR).plus(FAR)));

        assertThat(boot(START.plus(Duration.ofHours(4))).instant()).isEqualTo(system);
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void timeThatPassedWhileTheHostWasOffIsKept() {
        boot(START).close();
        boot(START.plus(FAR)).close();

        assertThat(boot(Instant.EPOCH).instant()).isEqualTo(START.plus(FAR));
    }

    @Test
    void aSynchronisedClockOverridesTheStoredTime() {
        boot(START.plus(FAR)).close();
        synchronised = true;

        TrustedClock clock = boot(START);
        clock.notBefore(START.plus(FAR));

        assertThat(clock.instant()).isEqualTo(START);
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void aNewMembershipForgetsTheStoredTime() {
        boot(START.plus(FAR)).close();
        TrustedClock clock = boot(START);

        clock.reset();

        assertThat(clock.instant()).isEqualTo(START);
    }

    @Test
    void withoutAUsableFileTheRootCertificateIsTheFloor() throws IOException {
        Files.writeString(directory.resolve("clock"), "\0\0\0");
        TrustedClock clock = boot(Instant.EPOCH);
        assertThat(clock.instant()).isAfter(Instant.parse("2025-01-01T00:00:00Z"));

        clock.notBefore(START);

        assertThat(clock.instant()).isEqualTo(START);
        assertThat(conditions.all()).hasSize(1);
    }
}
