package io.skep.manager.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** The timeouts and backoffs are those that Linux reported after the peer's link went down. */
final class TcpLivenessMonitorTest {
    private static final long UNREACHABLE_MILLIS = 4200;

    @Test
    void anOutageOfThreeSecondsIsNoLossWhileTheNextRetransmissionIsPending() {
        assertThat(TcpLivenessMonitor.provenSilenceMillis(4000, 1_632_000, 3, 3))
                .isLessThan(UNREACHABLE_MILLIS);
        assertThat(TcpLivenessMonitor.provenSilenceMillis(4300, 3_264_000, 4, 3))
                .isLessThan(UNREACHABLE_MILLIS);
    }

    @Test
    void silenceCountsAlthoughIcmpErrorsUndoTheBackoff() {
        assertThat(TcpLivenessMonitor.provenSilenceMillis(8000, 1_632_000, 3, 3))
                .isGreaterThan(UNREACHABLE_MILLIS);
    }
}
