package io.skep.api;

import io.skep.certs.x509.PeerRejection;
import java.nio.channels.ClosedChannelException;
import java.util.Locale;

/** Describes TLS handshake failures for the log. */
final class TlsFailures {
    private TlsFailures() {}

    /** Returns the precise reason, found anywhere in the chain of causes. */
    static String reason(Throwable failure) {
        return PeerRejection.of(failure).map(TlsFailures::describeRejection).orElseGet(() -> other(failure));
    }

    /**
     * Like {@link #reason}, on BoringSSL. A client withholds a certificate whose type of key the server does not list.
     */
    static String reasonWithBoringSsl(Throwable failure) {
        return reason(failure)
                + PeerRejection.of(failure)
                        .filter(reason -> reason.rejection() == PeerRejection.MISSING)
                        .map(_ -> "; if it has one with another key than RSA, P-256 or P-384, set tls-provider to jdk")
                        .orElse("");
    }

    private static String describeRejection(PeerRejection.Reason reason) {
        String details = " (" + reason.message() + ")";
        return switch (reason.rejection()) {
            case MISSING -> "the client sent no certificate";
            case UNKNOWN_ISSUER -> "the client certificate was signed by an unknown CA" + details;
            case EXPIRED -> "the client certificate has expired" + details;
            case NOT_YET_VALID -> "the client certificate is not valid yet" + details;
            case WRONG_PURPOSE -> "the client certificate is not valid for client authentication" + details;
            case WRONG_NAME, INVALID -> "the client certificate is invalid" + details;
        };
    }

    private static String other(Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            String text = String.valueOf(cause.getMessage());
            String lower = text.toLowerCase(Locale.ROOT);
            // With TLS 1.3, some clients send the alert unencrypted, which is too short for an encrypted record.
            if (lower.contains("alert")
                    || lower.contains("bad_packet_length")
                    || lower.contains("aead cipher fragment (2)")) {
                return "the client rejected this server's certificate or TLS version (" + text + ")";
            }
            if (cause instanceof ClosedChannelException || lower.contains("connection reset")) {
                return "the client closed the connection during the handshake";
            }
            if (lower.contains("handshake timed out")) {
                return "the client did not finish the handshake in time";
            }
        }
        return String.valueOf(failure.getMessage());
    }
}
