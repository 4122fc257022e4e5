package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class KernelVersionTest {
    @ParameterizedTest
    @CsvSource({
        "4.19.0-27-arm64, true",
        "5.4.0-216-generic, true",
        "5.6.0, false",
        "5.10.0, false",
        "6.1.0-rpi7, false",
        "unknown, false"
    })
    void reportsKernelsWithoutOpenat2(String release, boolean tooOld) {
        assertThat(KernelVersion.problem(release).isPresent()).isEqualTo(tooOld);
    }
}
