package io.skep.apitypes.user;

import java.util.List;

/**
 * One way in which a user gets access.
 *
 * @param id the credential's ID
 * @param user the user's name
 * @param type the kind of credential
 * @param roles empty for a token, and for a certificate whose rules were removed
 * @param scope the stacks, labels and nodes of the roles, or the name that a token opens; empty for the whole cluster
 */
public record CredentialSummary(String id, String user, Type type, List<String> roles, List<String> scope) {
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
