package io.skep.apitypes.access;

import org.jspecify.annotations.Nullable;

/**
 * A change of access control, with exactly one field.
 *
 * @param enabled enables or disables access control
 * @param grant adds a rule, or replaces the one with the same subject, role and scope
 * @param revoke removes all rules of this subject; the status is 404 if it has none
 * @param revokeCertificate revokes a certificate permanently
 */
public record AccessChange(
        @Nullable Boolean enabled,
        @Nullable RoleGrant grant,
        @Nullable String revoke,
        @Nullable CertificateRevocation revokeCertificate) {
    public static AccessChange enabling(boolean enabled) {
        return new AccessChange(enabled, null, null, null);
    }

    public static AccessChange granting(RoleGrant rule) {
        return new AccessChange(null, rule, null, null);
    }

    public static AccessChange revoking(String subject) {
        return new AccessChange(null, null, subject, null);
    }

    public static AccessChange revoking(CertificateRevocation certificate) {
        return new AccessChange(null, null, null, certificate);
    }
}
