package io.skep.apitypes.access;

import org.jspecify.annotations.Nullable;

/**
 * Whether a user may run a command.
 *
 * @param allowed the result
 * @param reason why it is denied; empty if it is allowed
 * @param rule the rule that allows it, if a single one does
 */
public record AccessDecision(
        boolean allowed, String reason, @Nullable RoleGrant rule) {}
