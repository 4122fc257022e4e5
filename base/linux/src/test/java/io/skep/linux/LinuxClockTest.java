package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThatCode;

import org.junit.jupiter.api.Test;

class LinuxClockTest {
    @Test
    void readsClockStateWithoutRoot() {
        assertThatCode(LinuxClock::isSynchronized).doesNotThrowAnyException();
    }
}
