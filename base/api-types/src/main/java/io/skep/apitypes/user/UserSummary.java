package io.skep.apitypes.user;

import io.skep.apitypes.access.RoleGrant;
import java.util.List;

/**
 * A person who has access.
 *
 * @param name the user's name
 * @param roles the user's role, which may be {@code guest}; several while the credentials or rules differ, and none for
 *     a user who has only ever had tokens
 * @param rules the access rules that apply to all certificates of this name
 * @param defaultRole the role of an invitation that names none: at most a viewer of the user's stacks
 * @param credentials the user's certificates, passkeys, invitations and tokens
 */
public record UserSummary(
        String name,
        List<RoleGrant> roles,
        List<RoleGrant> rules,
        RoleGrant defaultRole,
        List<CredentialSummary> credentials) {}
