package io.skep.control.network.certificate;

import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;

/**
 * A certificate that a route should have.
 *
 * @param name the route's name or its wildcard, and the ID of the record
 * @param configuration changes whenever a failed attempt is worth repeating at once; never empty
 */
public record CertificateNeed(String name, CertificateSource source, Challenge challenge, String configuration) {
    /** How an ACME CA validates the name. */
    public enum Challenge {
        HTTP,
        DNS,
        /** HTTP-01, with DNS-01 to fall back to. */
        HTTP_FIRST,
        /** DNS-01, because HTTP-01 has failed. */
        DNS_FALLBACK
    }

    public boolean dnsChallenge() {
        return challenge == Challenge.DNS || challenge == Challenge.DNS_FALLBACK;
    }

    public boolean isMetBy(ProxyCertificate record) {
        return record.hasIssued() && record.getIssuedBy().equals(source);
    }

    /** Returns the progress with this source. Another source's order and backoff do not apply. */
    public CertificateAttempt attempt(ProxyCertificate record) {
        return record.getAttempt().getSource().equals(source)
                ? record.getAttempt()
                : CertificateAttempt.newBuilder().setSource(source).build();
    }
}
