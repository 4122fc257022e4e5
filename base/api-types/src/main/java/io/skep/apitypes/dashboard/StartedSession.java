package io.skep.apitypes.dashboard;

/**
 * A new session.
 *
 * @param session its token
 * @param lifetimeSeconds how long the browser keeps the token
 */
public record StartedSession(String session, long lifetimeSeconds) {
    /** Omits the secrets. */
    @Override
    public String toString() {
        return "StartedSession";
    }
}
