package io.skep.apitypes.dashboard;

import io.skep.apitypes.json.JsonName;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The dashboard and its logins.
 *
 * @param url its address; empty while it is off
 * @param isPublic whether it accepts clients outside the LAN
 * @param publicLogin whether its login page does
 * @param name the DNS name to which the passkeys belong, also while it is off; empty if unknown
 * @param logins sorted by user
 */
public record DashboardStatus(
        String url, @JsonName("Public") boolean isPublic, boolean publicLogin, String name, List<Login> logins) {
    /**
     * A passkey, or an invitation to create one.
     *
     * @param id its ID
     * @param user the user's name
     * @param role {@code guest}, {@code viewer}, {@code operator} or {@code admin}
     * @param stacks the stacks that the role is limited to; empty for the whole cluster
     * @param allowed extra permissions, as for {@code --allow}
     * @param lastLoginAt for a passkey: its last use
     * @param invitationExpiresAt for an invitation: its expiry
     * @param sessions its current sessions
     */
    public record Login(
            String id,
            String user,
            String role,
            List<String> stacks,
            List<String> allowed,
            @Nullable Instant lastLoginAt,
            @Nullable Instant invitationExpiresAt,
            List<Session> sessions) {}

    /**
     * A browser's session.
     *
     * @param expiresAt when the user must log in again
     */
    public record Session(Instant expiresAt) {}
}
