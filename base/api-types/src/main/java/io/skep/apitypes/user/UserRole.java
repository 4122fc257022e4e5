package io.skep.apitypes.user;

import java.util.List;

/**
 * The role for all credentials of a user.
 *
 * @param role {@code guest}, {@code viewer}, {@code operator} or {@code admin}
 * @param stacks the stacks that the role is limited to; empty for the whole cluster
 * @param allowed extra permissions, as for {@code --allow}
 */
public record UserRole(String role, List<String> stacks, List<String> allowed) {}
