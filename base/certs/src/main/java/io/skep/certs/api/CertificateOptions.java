package io.skep.certs.api;

import java.time.Duration;

/**
 * Options for issuing API certificates.
 *
 * @param rsa use RSA 3072 instead of ECDSA P-256, for old clients and tools
 * @param validity counted from now; capped at the CA's expiry
 * @param port the API port, for the generated configuration files
 * @param installDirectory the certificate directory on the target host, for the generated daemon.json
 * @param replace whether an existing certificate may be overwritten
 */
public record CertificateOptions(boolean rsa, Duration validity, int port, String installDirectory, boolean replace) {
    public static final Duration DEFAULT_VALIDITY = Duration.ofDays(730);

    /** ECDSA, two years, port 2376, {@code /etc/skep/certs}, replacing nothing. */
    public static CertificateOptions defaults() {
        return new CertificateOptions(false, DEFAULT_VALIDITY, 2376, "/etc/skep/certs", false);
    }
}
