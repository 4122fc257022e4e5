package io.skep.control.deployment.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UpdateWindowTest {
    /** Berlin skips 02:00 to 03:00 on 31 March 2030, a Sunday. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            2:00 - 5:00          | 2030-03-29T01:59 | 2030-03-29T02:00
            02:00-05:00          | 2030-03-29T04:59 | 2030-03-29T04:59
            02:00-05:00          | 2030-03-29T05:00 | 2030-03-30T02:00
            mon-fri 23:00-01:00  | 2030-03-30T00:30 | 2030-03-30T00:30
            Mon-Fri 23:00-01:00  | 2030-03-30T23:30 | 2030-04-01T23:00
            Sat, Sun 00:00-24:00 | 2030-03-31T23:30 | 2030-03-31T23:30
            02:00-02:30          | 2030-03-31T12:00 | 2030-04-01T02:00
            """)
    void findsTheFirstOpenTime(String window, LocalDateTime time, LocalDateTime expected) {
        ZoneId zone = ZoneId.of("Europe/Berlin");
        assertThat(Objects.requireNonNull(UpdateWindow.parse(window, zone))
                        .firstOpen(time.atZone(zone).toInstant()))
                .isEqualTo(expected.atZone(zone).toInstant());
    }
}
