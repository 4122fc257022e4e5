package io.skep.raft;

import io.skep.wire.RaftMessage;
import java.time.Duration;

/**
 * Raft timeouts, in milliseconds.
 *
 * @param heartbeatMillis the leader's heartbeat interval
 * @param leaseMillis the time after leader contact during which a follower rejects vote requests
 * @param electionMinMillis the minimum election timeout
 * @param electionMaxMillis the maximum election timeout; a leader without contact to a majority for this long steps
 *     down
 * @param pauseMillis how long this manager may stall, as in a garbage collection. The others add it to their timeouts.
 */
public record RaftTiming(
        int heartbeatMillis, int leaseMillis, int electionMinMillis, int electionMaxMillis, int pauseMillis) {
    private static final int PAUSE_MILLIS_MAX = 2000;
    private static final int FAST_START_MILLIS = 1500;

    /** Replaces an unreachable leader within 1.2 s, at an idle cost of one message per peer every 350 ms. */
    public static final RaftTiming DEFAULT = new RaftTiming(350, 600, 750, 1050);

    public RaftTiming(int heartbeatMillis, int leaseMillis, int electionMinMillis, int electionMaxMillis) {
        this(heartbeatMillis, leaseMillis, electionMinMillis, electionMaxMillis, 0);
    }

    public RaftTiming {
        if (heartbeatMillis < 1
                || leaseMillis <= heartbeatMillis
                || electionMinMillis <= leaseMillis
                || electionMaxMillis <= electionMinMillis) {
            throw new IllegalArgumentException(
                    "invalid Raft timing: expected 0 < heartbeat < lease < minimum < maximum election timeout, got "
                            + heartbeatMillis + ", " + leaseMillis + ", " + electionMinMillis + ", "
                            + electionMaxMillis);
        }
    }

    /** Allows for the pauses of a host on which the daemon takes this long to start. */
    public RaftTiming withStartTime(Duration start) {
        int pause = Math.clamp((start.toMillis() - FAST_START_MILLIS) / 2, 0, PAUSE_MILLIS_MAX);
        return new RaftTiming(heartbeatMillis, leaseMillis, electionMinMillis, electionMaxMillis, pause);
    }

    /** Returns how long the sender of a message may stall. */
    static long pauseOf(RaftMessage message) {
        return Math.min(Integer.toUnsignedLong(message.getPauseMillis()), PAUSE_MILLIS_MAX);
    }
}
