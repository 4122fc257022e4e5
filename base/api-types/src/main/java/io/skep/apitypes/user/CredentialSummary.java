package io.skep.apitypes.user;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One way in which a user gets access.
 *
 * @param id the credential's ID
 * @param user the user's name
 * @param type the kind of credential
 * @param roles empty for a token, and for a certificate whose rules were removed
 * @param scope the stacks, labels and nodes of the roles, or the name that a token opens; empty for the whole cluster
 * @param name the name that it was given, or one such as {@code passkey-k3x9}
 * @param lastUsedAt its last recorded use, which may be an hour behind
 */
public record CredentialSummary(
        String id,
        String user,
        Type type,
        List<String> roles,
        List<String> scope,
        @OmitEmpty String name,
        @Nullable Instant lastUsedAt) {
    /** A kind of credential. */
    public enum Type {
        /** A client certificate from {@code skep user add}. */
        CERTIFICATE,
        /** A browser's passkey. */
        PASSKEY,
        /** An unused link that creates a passkey. */
        INVITATION,
        /** A token for one app. */
        TOKEN,
        /** A value of a newer release. */
        UNKNOWN
    }
}
