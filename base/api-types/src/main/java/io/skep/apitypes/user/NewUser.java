package io.skep.apitypes.user;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * A user with a client certificate.
 *
 * @param user the certificate's common name
 * @param role {@code viewer}, {@code operator} or {@code admin}
 * @param stacks the stacks that the role is limited to; empty for the whole cluster
 * @param allowed extra permissions, as for {@code --allow}
 * @param fingerprint the certificate's SHA-256 fingerprint
 * @param name a name for the certificate, such as {@code laptop}
 * @param keepRules leaves the user's access rules as they are, and ignores the role
 */
public record NewUser(
        String user,
        String role,
        List<String> stacks,
        List<String> allowed,
        String fingerprint,
        @OmitEmpty String name,
        @OmitEmpty boolean keepRules) {}
