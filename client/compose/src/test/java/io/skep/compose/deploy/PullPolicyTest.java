package io.skep.compose.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PullPolicyTest {
    @ParameterizedTest
    @CsvSource({
        "daily, 23, false",
        "daily, 24, true",
        "weekly, 167, false",
        "every_1d12h, 35, false",
        "every_1d12h, 36, true",
        "missing, 9999, false",
        "'', 9999, false"
    })
    void refreshesAnImageAfterItsPeriod(String policy, int ageHours, boolean due) {
        assertThat(PullPolicy.isDue(policy, Duration.ofHours(ageHours))).isEqualTo(due);
    }
}
