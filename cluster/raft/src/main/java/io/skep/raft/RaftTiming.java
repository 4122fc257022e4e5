package io.skep.raft;

/**
 * Raft timeouts, in milliseconds.
 *
 * @param heartbeatMillis the leader's heartbeat interval
 * @param leaseMillis the time after leader contact during which a follower rejects vote requests
 * @param electionMinMillis the minimum election timeout
 * @param electionMaxMillis the maximum election timeout; a leader without contact to a majority for this long steps
 *     down
 */
public record RaftTiming(int heartbeatMillis, int leaseMillis, int electionMinMillis, int electionMaxMillis) {
    /** Replaces an unreachable leader within 1.2 s, at an idle cost of one message per peer every 350 ms. */
    public static final RaftTiming DEFAULT = new RaftTiming(350, 600, 750, 1050);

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
}
