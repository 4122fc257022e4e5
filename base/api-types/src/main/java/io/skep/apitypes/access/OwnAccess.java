package io.skep.apitypes.access;

import org.jspecify.annotations.Nullable;

/**
 * The caller's access.
 *
 * @param name the caller's name; empty on the Unix socket
 * @param role the highest role, which is {@code admin} while access control is disabled
 * @param allowed with {@code check}: whether the caller may run that command
 * @param reason with {@code check}: why it is denied, or empty
 */
public record OwnAccess(
        String name,
        String role,
        @Nullable Boolean allowed,
        @Nullable String reason) {
    /**
     * An optional command to check.
     *
     * @param check a docker command, such as {@code service rm shop_web}
     */
    public record Query(String check) {}
}
