package io.skep.task.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.EngineEvent;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CrashHistoryTest {
    private final CrashHistory history = new CrashHistory();
    private Instant now = Instant.EPOCH;

    @ParameterizedTest
    @CsvSource({"1, 7, true", "120, 1, true", "1, 0, true", "30, 0, false", "400, 1, false"})
    void threeRunsAreALoopIfTheyFailWithinTenMinutes(int seconds, int exitCode, boolean loop) {
        for (int i = 0; i < 3; i++) {
            assertThat(history.loopOf("a", 3)).isEmpty();
            run(seconds, exitCode);
        }
        assertThat(history.loopOf("a", 3).isPresent()).isEqualTo(loop);
    }

    @Test
    void restartsByAUserAreNoLoop() {
        for (int i = 0; i < 5; i++) {
            run(1, 137);
        }
        assertThat(history.loopOf("a", 0)).isEmpty();
    }

    @Test
    void aStableRunEndsTheLoop() {
        for (int i = 0; i < 3; i++) {
            run(1, 7);
        }
        assertThat(history.loopOf("a", 3))
                .get()
                .extracting(CrashHistory.CrashLoop::cause)
                .isEqualTo("exit code 7");
        run(61, 7);
        assertThat(history.loopOf("a", 4)).isEmpty();
    }

    private void run(int seconds, int exitCode) {
        history.onEvent(new EngineEvent("container", "start", "a", Map.of(), now));
        now = now.plusSeconds(seconds);
        history.onEvent(new EngineEvent("container", "die", "a", Map.of("exitCode", Integer.toString(exitCode)), now));
    }
}
