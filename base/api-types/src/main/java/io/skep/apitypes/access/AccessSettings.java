package io.skep.apitypes.access;

import java.util.List;

/**
 * The state of access control.
 *
 * @param enabled whether the rules apply
 * @param rules all rules
 * @param revoked the revoked certificates
 */
public record AccessSettings(boolean enabled, List<RoleGrant> rules, List<CertificateRevocation> revoked) {}
