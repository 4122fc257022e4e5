package io.skep.control.network.certificate;

import io.skep.common.Times;
import io.skep.wire.RenewalWindow;
import io.skep.wire.ServerCertificate;
import java.time.Duration;
import java.time.Instant;

/** When to renew a certificate: within the CA's window, or else after two thirds of its lifetime. */
final class CertificateTimes {
    private static final Duration CHECK_INTERVAL = Duration.ofHours(6);
    private static final Duration CHECK_INTERVAL_MIN = Duration.ofMinutes(1);
    private static final Duration CHECK_INTERVAL_MAX = Duration.ofDays(1);
    private static final int WINDOW_SLOTS = 1000;

    private CertificateTimes() {}

    /** The lifetime counts from the certificate's arrival, because CAs backdate the start. */
    static Instant renewal(ServerCertificate certificate, Instant issuedAt, RenewalWindow window) {
        Instant expiry = Times.of(certificate.getNotAfter());
        Duration third = Duration.between(issuedAt, expiry).dividedBy(3);
        if (!third.isPositive()) {
            return issuedAt.plus(CHECK_INTERVAL_MAX);
        }
        Instant start = Times.of(window.getStart());
        Duration length = Duration.between(start, Times.of(window.getEnd()));
        if (!length.isPositive()) {
            return expiry.minus(third);
        }
        // The serial number is random, and gives the same time at every check.
        int slot = Math.floorMod(certificate.getSerial().hashCode(), WINDOW_SLOTS);
        // A wrong window must cause neither a loop of orders nor an expiry.
        return clamp(
                start.plus(length.dividedBy(WINDOW_SLOTS).multipliedBy(slot)),
                earlier(issuedAt.plus(third), issuedAt.plus(CHECK_INTERVAL)),
                expiry.minus(third.dividedBy(2)));
    }

    static Instant nextCheck(RenewalWindow window, Instant now) {
        return window.hasCheckAt()
                ? clamp(Times.of(window.getCheckAt()), now.plus(CHECK_INTERVAL_MIN), now.plus(CHECK_INTERVAL_MAX))
                : now.plus(CHECK_INTERVAL);
    }

    static Instant clamp(Instant time, Instant earliest, Instant latest) {
        return earlier(later(time, earliest), latest);
    }

    static Instant earlier(Instant one, Instant other) {
        return one.isBefore(other) ? one : other;
    }

    static Instant later(Instant one, Instant other) {
        return one.isAfter(other) ? one : other;
    }
}
