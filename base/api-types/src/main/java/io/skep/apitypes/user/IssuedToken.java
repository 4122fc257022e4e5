package io.skep.apitypes.user;

import io.skep.apitypes.json.OmitEmpty;

/**
 * A new token for an app.
 *
 * @param id the ID with which to revoke it
 * @param token the value of the header {@code Skep-Token}; it is returned only once
 */
public record IssuedToken(String id, String token) {
    /** Omits the secrets. */
    @Override
    public String toString() {
        return "IssuedToken";
    }

    /**
     * The app that a token is for.
     *
     * @param host the app's HTTPS name
     * @param name a name for the token, such as {@code phone}
     */
    public record Request(String host, @OmitEmpty String name) {}
}
