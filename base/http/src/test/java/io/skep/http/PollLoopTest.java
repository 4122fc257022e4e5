package io.skep.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class PollLoopTest {
    private Instant now = Instant.EPOCH;

    @Test
    void checksImmediatelyAndThenUntilThereIsAResult() throws Exception {
        assertThat(PollLoop.every(Duration.ofDays(1)).<Integer>until(Optional::of))
                .isEqualTo(1);
        int attempts =
                PollLoop.every(Duration.ZERO).until(attempt -> attempt < 3 ? Optional.empty() : Optional.of(attempt));
        assertThat(attempts).isEqualTo(3);
    }

    @Test
    void measuresAnOutageFromTheLastSuccess() throws IOException {
        PollLoop.OutageLimit outage = new PollLoop.OutageLimit(() -> now, Duration.ofSeconds(30), "gave up: "::concat);
        EngineConnection.Exchange<String> failing = () -> {
            throw new IOException("no leader");
        };
        now = now.plusSeconds(30);
        assertThat(outage.attempt(failing)).isEmpty();
        assertThat(outage.attempt(() -> "ok")).contains("ok");
        now = now.plusSeconds(30);
        assertThat(outage.attempt(failing)).isEmpty();
        now = now.plusSeconds(1);
        assertThatThrownBy(() -> outage.attempt(failing)).hasMessage("gave up: no leader");
    }
}
