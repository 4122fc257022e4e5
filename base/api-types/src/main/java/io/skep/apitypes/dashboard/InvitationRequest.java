package io.skep.apitypes.dashboard;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A user to invite.
 *
 * @param user the user's name
 * @param role {@code guest}, {@code viewer}, {@code operator} or {@code admin}; the default is {@code guest}, or the
 *     {@code DefaultRole} of a known user
 * @param stacks the apps that the role is limited to; a new user other than an administrator needs these or
 *     {@code AllApps}
 * @param allApps whether the role applies to the whole cluster
 * @param allowed extra permissions, as for {@code --allow}
 * @param invitationLifetime in nanoseconds, up to 7 days; the default is 1 hour
 * @param sessionLifetime in nanoseconds, up to 90 days; the default is 24 hours
 * @param sessionMax in nanoseconds, up to 365 days: the time after a login at which its session ends, even while apps
 *     are in use; the default is no limit
 * @param name a name for the passkey, such as {@code phone}
 */
public record InvitationRequest(
        String user,
        @Nullable String role,
        List<String> stacks,
        @OmitEmpty boolean allApps,
        List<String> allowed,
        @Nullable Long invitationLifetime,
        @Nullable Long sessionLifetime,
        @Nullable Long sessionMax,
        @OmitEmpty String name) {}
