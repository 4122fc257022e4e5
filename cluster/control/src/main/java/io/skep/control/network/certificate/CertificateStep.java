package io.skep.control.network.certificate;

import io.skep.common.Times;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.RenewalWindow;
import java.time.Instant;

/**
 * The next piece of I/O for one certificate.
 *
 * <p>An order takes two steps, and is stored with its key in between. Only the second makes the CA issue a certificate,
 * and it can be repeated, so a change of leader at any point yields one certificate.
 */
public record CertificateStep(Action action, CertificateNeed need, ProxyCertificate record, Instant due) {
    /** Most urgent first. */
    public enum Action {
        SIGN,
        IMPORT,
        FINISH_ORDER,
        OPEN_ORDER,
        CHECK_RENEWAL
    }

    public boolean usesAcme() {
        return need.source().getType() == CertificateSource.Type.ACME;
    }

    /** Returns the record to store after this step. */
    public ProxyCertificate completed(CertificateOutcome outcome, Instant now) {
        ProxyCertificate.Builder next = record.toBuilder();
        if (action == Action.CHECK_RENEWAL) {
            RenewalWindow window = outcome.getWindow();
            next.setCheckAt(Times.of(CertificateTimes.nextCheck(window, now)));
            if (window.hasStart()) {
                next.setRenewAt(
                        Times.of(CertificateTimes.renewal(record.getIssued(), Times.of(record.getIssuedAt()), window)));
            } else if (outcome.hasWindow()) {
                next.clearCheckAt();
            }
        } else if (outcome.hasOrder()) {
            next.setAttempt(need.attempt(record).toBuilder().setOrder(outcome.getOrder()));
        } else if (outcome.hasIssued()) {
            next.clearAttempt()
                    .setIssued(outcome.getIssued())
                    .setIssuedBy(need.source())
                    .setIssuedAt(Times.of(now))
                    .setCheckAt(Times.of(now))
                    .setRenewAt(Times.of(
                            CertificateTimes.renewal(outcome.getIssued(), now, RenewalWindow.getDefaultInstance())));
        } else {
            next.setAttempt(OrderBackoff.failed(need, need.attempt(record), outcome.getFailure(), now));
        }
        return next.build();
    }

    /** Omits the keys. */
    @Override
    public String toString() {
        return action + " " + need.name();
    }
}
