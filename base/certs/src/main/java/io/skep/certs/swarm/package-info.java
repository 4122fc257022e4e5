/**
 * The swarm's PKI: root CA, node certificates and their renewal, join tokens and unlock keys.
 *
 * <p>Start with {@link RootCertificateAuthority}, {@link NodeCredentialStore}, {@link RenewalSchedule} and
 * {@link JoinToken}.
 */
@NullMarked
package io.skep.certs.swarm;

import org.jspecify.annotations.NullMarked;
