package io.skep.certs.x509;

import java.security.cert.CertificateException;

/**
 * Signals that a peer's certificate was rejected. It is thrown inside the TLS handshake, so callers receive it wrapped.
 */
public final class PeerRejectedException extends CertificateException {
    private static final long serialVersionUID = 1;

    private final PeerRejection refusal;

    PeerRejectedException(PeerRejection refusal, String message) {
        super(message);
        this.refusal = refusal;
    }

    PeerRejectedException(PeerRejection refusal, String message, Throwable cause) {
        super(message, cause);
        this.refusal = refusal;
    }

    public PeerRejection rejection() {
        return refusal;
    }
}
