package io.skep.common.volume;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SpaceShortageExceptionTest {
    @Test
    void tellsHowMuchWasMissing() {
        Exception shortage = new SpaceShortageException((30 << 20) + 1, 5 << 20, 20 << 20, "free up space");

        assertThat(shortage)
                .hasMessage(
                        "not enough free space: 31 MiB are needed and 5 MiB must stay free, but 20 MiB are available; free up space");
        assertThat(SpaceShortageException.missingBytes(new Exception("any wording", shortage)))
                .isEqualTo((15 << 20) + 1);
        assertThat(SpaceShortageException.missingBytes(new Exception())).isZero();
    }
}
