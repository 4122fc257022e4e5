package io.skep.apitypes.dashboard;

import org.jspecify.annotations.Nullable;

/**
 * A WebAuthn challenge.
 *
 * @param challenge the value to sign, which works once
 * @param id for an invitation: the login's ID
 * @param user for an invitation: the user's name
 * @param role for an invitation: the role
 */
public record PasskeyChallenge(
        String challenge,
        @Nullable String id,
        @Nullable String user,
        @Nullable String role) {
    /**
     * The purpose of a challenge.
     *
     * @param invitation an invitation's token; absent for a login with an existing passkey
     */
    public record Request(@Nullable String invitation) {}
}
