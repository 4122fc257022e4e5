package io.skep.control.certificate;

import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;

/**
 * A certificate that a route should have.
 *
 * @param name the route's name or its wildcard, and the ID of the record
 * @param configuration changes whenever a failed attempt is worth repeating at once; never empty
 */
public record CertificateNeed(String name, CertificateSource source, boolean dnsChallenge, String configuration) {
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
