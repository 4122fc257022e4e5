package io.skep.apitypes.dashboard;

/**
 * A request about a session.
 *
 * @param session the token from the browser's cookie
 */
public record SessionReference(String session) {
    /** Omits the secrets. */
    @Override
    public String toString() {
        return "SessionReference";
    }
}
