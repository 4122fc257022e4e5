package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ShellTest {
    @Test
    @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aTimeoutIsReportedAlthoughAChildHasTheOutputOpen() {
        assertThatThrownBy(() -> Shell.run(Duration.ofSeconds(2), Map.of(), List.of("sh", "-c", "sleep 60 & wait")))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("did not end within 2 s");
    }
}
