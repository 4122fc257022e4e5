package io.skep.common.volume;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SpaceShortageTest {
    private static final String OF_RELEASE_0_3 =
            "not enough free space: 37,000 MiB are needed and 1,024 MiB must stay free, but 26,000 MiB are available";

    @Test
    void writesAndReadsTheTextOfEarlierReleases() {
        assertThat(SpaceShortage.message(37_000L << 20, 1L << 30, 26_000L << 20))
                .isEqualTo(OF_RELEASE_0_3);
        assertThat(SpaceShortage.missingBytes(OF_RELEASE_0_3 + "; free up space on this node"))
                .isEqualTo(12_022L << 20);
    }

    @Test
    void tellsAFullDiskFromOtherErrors() {
        assertThat(SpaceShortage.missingBytes(SpaceShortage.message(1, 0, 0))).isEqualTo(1);
        assertThat(SpaceShortage.missingBytes("write a: No space left on device"))
                .isEqualTo(1);
        assertThat(SpaceShortage.missingBytes("write a: Input/output error")).isZero();
    }

    @Test
    void theExceptionAndItsTextAgree() {
        Exception shortage = new SpaceShortageException((30 << 20) + 1, 5 << 20, 20 << 20, "free up space");

        assertThat(SpaceShortageException.missingBytes(new Exception("any wording", shortage)))
                .isEqualTo(14 << 20)
                .isEqualTo(SpaceShortage.missingBytes(String.valueOf(shortage.getMessage())));
        assertThat(SpaceShortageException.missingBytes(new Exception())).isZero();
    }
}
