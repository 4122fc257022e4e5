package io.skep.certs.api;

import io.skep.certs.x509.Certificates;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Produces certificate expiry warnings 30, 7 and 1 days before expiry.
 *
 * <p>{@link #current} returns all active warnings, for {@code docker info}. {@link #due} returns each warning once per
 * certificate and threshold, for the log. Thread-safe.
 */
public final class ExpiryWarnings {
    private static final List<Integer> LIMITS_DAYS = List.of(1, 7, 30);
    private static final int EXPIRED = 0;
    private static final String ADVICE = "; if skep certs issued it, renew it with: skep certs renew";

    /** The last warning for each certificate description. */
    private final Map<String, Warned> warned = new HashMap<>();

    private record Warned(X509Certificate certificate, int limitDays) {}

    /**
     * Returns the active warnings, one sentence each.
     *
     * @param certificates keyed by description, such as {@code the API's server certificate
     *     /etc/skep/certs/server-cert.pem}
     */
    public static List<String> current(Map<String, X509Certificate> certificates, Instant now) {
        List<String> warnings = new ArrayList<>();
        certificates.forEach((what, certificate) -> {
            if (threshold(certificate, now).isPresent()) {
                warnings.add(message(what, certificate, now));
            }
        });
        return warnings;
    }

    /** Returns the active warnings that have not yet been returned for their threshold. */
    public synchronized List<String> due(Map<String, X509Certificate> certificates, Instant now) {
        List<String> warnings = new ArrayList<>();
        warned.keySet().retainAll(certificates.keySet());
        certificates.forEach((what, certificate) -> {
            Optional<Integer> limit = threshold(certificate, now);
            if (limit.isEmpty()) {
                warned.remove(what);
            } else if (!new Warned(certificate, limit.get()).equals(warned.get(what))) {
                warned.put(what, new Warned(certificate, limit.get()));
                warnings.add(message(what, certificate, now));
            }
        });
        return warnings;
    }

    private static Optional<Integer> threshold(X509Certificate certificate, Instant now) {
        Duration left = remaining(certificate, now);
        if (left.isNegative()) {
            return Optional.of(EXPIRED);
        }
        return LIMITS_DAYS.stream()
                .filter(days -> left.compareTo(Duration.ofDays(days)) <= 0)
                .findFirst();
    }

    private static String message(String what, X509Certificate certificate, Instant now) {
        Instant end = certificate.getNotAfter().toInstant();
        Duration left = remaining(certificate, now);
        LocalDate day = LocalDate.ofInstant(end, ZoneOffset.UTC);
        String advice = Certificates.isCa(certificate) ? ADVICE + " " + CertificateDirectory.CA_NAME : ADVICE;
        if (left.isNegative()) {
            return what + " expired on " + day + advice;
        }
        String time = left.toDays() >= 2 ? left.toDays() + " days" : left.toHours() + " hours";
        return what + " expires in " + time + ", on " + day + advice;
    }

    private static Duration remaining(X509Certificate certificate, Instant now) {
        return Duration.between(now, certificate.getNotAfter().toInstant());
    }
}
