package io.skep.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TimesTest {
    @ParameterizedTest
    @CsvSource({
        "2026-01-02T03:04:05Z, 2026-01-02T03:04:05.000000000Z",
        "2026-01-02T03:04:00.12Z, 2026-01-02T03:04:00.120000000Z",
        "0001-01-01T00:00:00.000000001Z, 0001-01-01T00:00:00.000000001Z"
    })
    void formatsAsGoDoes(String trimmed, String fixedWidth) {
        Instant time = Instant.parse(trimmed);

        assertThat(Times.format(time)).isEqualTo(trimmed);
        assertThat(Times.formatFixedWidth(time)).isEqualTo(fixedWidth);
    }
}
