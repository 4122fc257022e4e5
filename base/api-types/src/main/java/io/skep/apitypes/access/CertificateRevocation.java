package io.skep.apitypes.access;

/**
 * A revoked client certificate.
 *
 * @param fingerprint the SHA-256 hash of the DER certificate, as 64 lowercase hexadecimal digits
 * @param name its common name; optional
 */
public record CertificateRevocation(String fingerprint, String name) {}
