package io.skep.certs;

import java.security.cert.CertificateException;

/**
 * Signals that a peer's certificate was rejected. It is thrown inside the TLS handshake, so callers receive it wrapped.
 */
final class PeerRefusedException extends CertificateException {
    private static final long serialVersionUID = 1;

    private final PeerRefusal refusal;

    PeerRefusedException(PeerRefusal refusal, String message) {
        super(message);
        this.refusal = refusal;
    }

    PeerRefusedException(PeerRefusal refusal, String message, Throwable cause) {
        super(message, cause);
        this.refusal = refusal;
    }

    public PeerRefusal refusal() {
        return refusal;
    }
}
