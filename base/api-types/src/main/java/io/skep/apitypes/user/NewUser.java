package io.skep.apitypes.user;

import java.util.List;

/**
 * A user with a client certificate.
 *
 * @param user the certificate's common name
 * @param role {@code viewer}, {@code operator} or {@code admin}
 * @param stacks the stacks that the role is limited to; empty for the whole cluster
 * @param allowed extra permissions, as for {@code --allow}
 * @param fingerprint the certificate's SHA-256 fingerprint
 */
public record NewUser(String user, String role, List<String> stacks, List<String> allowed, String fingerprint) {}
