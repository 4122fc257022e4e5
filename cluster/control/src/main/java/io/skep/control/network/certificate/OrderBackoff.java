package io.skep.control.network.certificate;

import io.skep.common.Times;
import io.skep.common.text.ControlCharacters;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import java.time.Duration;
import java.time.Instant;

/**
 * The delay after a failure: one minute, then four times as long each time. New settings or a user's request end it,
 * but never a rate limit, nor the limit on failed validations.
 */
public final class OrderBackoff {
    /** Let's Encrypt allows five failed validations per name and hour. */
    private static final int INVALID_ORDERS_PER_HOUR = 4;

    private static final Duration HOUR = Duration.ofHours(1);
    private static final Duration AFTER_INVALID_ORDER_MAX = Duration.ofHours(12);

    /** The longest period of Let's Encrypt's limits. */
    private static final Duration RATE_LIMIT_MAX = Duration.ofDays(7);

    private static final int DETAIL_LENGTH_MAX = 500;

    private OrderBackoff() {}

    /** Returns the earliest time for the next step of an attempt. */
    public static Instant notBefore(CertificateNeed need, CertificateAttempt attempt, Instant now) {
        CertificateFailure failure = attempt.getFailure();
        boolean applies = failure.getReason() == Reason.RATE_LIMIT
                || attempt.getConfiguration().equals(need.configuration());
        Instant time = applies ? Times.of(failure.getRetryAt()) : Instant.EPOCH;
        if (attempt.getInvalidOrdersCount() >= INVALID_ORDERS_PER_HOUR) {
            time = CertificateTimes.later(
                    time, Times.of(attempt.getInvalidOrders(0)).plus(HOUR));
        }
        // Only a wrong clock can have written such a time.
        return time.isAfter(now.plus(RATE_LIMIT_MAX).plus(HOUR)) ? now : time;
    }

    static CertificateAttempt failed(
            CertificateNeed need, CertificateAttempt before, CertificateFailure failure, Instant now) {
        if (need.challenge() == CertificateNeed.Challenge.HTTP_FIRST
                && (failure.getReason() == Reason.PORT_UNREACHABLE || failure.getReason() == Reason.WRONG_DNS_RECORD)) {
            return afterOrder(before.toBuilder().setDnsFallback(true), failure, now);
        }
        int failures = before.getConfiguration().equals(need.configuration()) ? before.getFailures() : 0;
        Instant retry = CertificateTimes.earlier(
                now.plus(Duration.ofMinutes(1L << (2 * Math.min(failures, 10)))),
                now.plus(failure.getOrderInvalid() ? AFTER_INVALID_ORDER_MAX : HOUR));
        if (failure.getReason() == Reason.RATE_LIMIT) {
            Instant requested = failure.hasRetryAt() ? Times.of(failure.getRetryAt()) : now.plus(HOUR);
            retry = CertificateTimes.clamp(requested, retry, now.plus(RATE_LIMIT_MAX));
        }
        // The name may be outside the provider's zones, so the next attempt starts with HTTP-01 again.
        boolean bothFailed = need.challenge() == CertificateNeed.Challenge.DNS_FALLBACK
                && failure.getReason() == Reason.DNS_CHALLENGE;
        String detail = (bothFailed ? "the CA did not reach the proxy on port 80 either; " : "")
                + ControlCharacters.escape(failure.getDetail());
        CertificateAttempt.Builder after = before.toBuilder()
                .setFailures(failures + 1)
                .setDnsFallback(before.getDnsFallback() && !bothFailed)
                .setConfiguration(need.configuration())
                .setFailure(failure.toBuilder()
                        .setDetail(detail.substring(0, Math.min(detail.length(), DETAIL_LENGTH_MAX)))
                        .setRetryAt(Times.of(retry)));
        return afterOrder(after, failure, now);
    }

    private static CertificateAttempt afterOrder(
            CertificateAttempt.Builder after, CertificateFailure failure, Instant now) {
        // After any other failure, the CA may have issued the certificate.
        if (failure.getOrderInvalid()) {
            after.clearOrder().addInvalidOrders(Times.of(now));
        }
        if (after.getInvalidOrdersCount() > INVALID_ORDERS_PER_HOUR) {
            after.removeInvalidOrders(0);
        }
        return after.build();
    }
}
