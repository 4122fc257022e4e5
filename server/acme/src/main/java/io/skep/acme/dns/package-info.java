/**
 * Publishes and checks the TXT records of DNS-01 challenges.
 *
 * <p>Start with {@link ChallengeRecords} and {@link DnsProvider}.
 */
@NullMarked
package io.skep.acme.dns;

import org.jspecify.annotations.NullMarked;
