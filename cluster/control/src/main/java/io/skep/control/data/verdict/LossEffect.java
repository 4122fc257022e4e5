package io.skep.control.data.verdict;

import io.skep.apitypes.balance.LossForecast.AppOutcome;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * What the loss of a node does to one task, or to the data of an idle service.
 *
 * @param fix how to get a better outcome; may be empty
 * @param targetId the node that takes over, or empty
 * @param doubt why that node is not known to be able to; empty if it has confirmed it
 * @param asOf the time of the oldest periodic copy that takes over, if any
 */
record LossEffect(
        Service service,
        AppOutcome outcome,
        String reason,
        String fix,
        String targetId,
        String doubt,
        @Nullable Instant asOf) {
    static final Comparator<LossEffect> WORST_FIRST = Comparator.comparing(LossEffect::outcome)
            .thenComparing(LossEffect::asOf, Comparator.nullsLast(Comparator.naturalOrder()));

    static LossEffect waits(Service service, String reason, String fix) {
        return new LossEffect(service, AppOutcome.WAITS, reason, fix, "", "", null);
    }

    static LossEffect staysUp(Service service, String reason) {
        return new LossEffect(service, AppOutcome.STAYS_UP, reason, "", "", "", null);
    }

    LossEffect with(AppOutcome otherOutcome, String otherReason, String otherFix) {
        return new LossEffect(service, otherOutcome, otherReason, otherFix, targetId, doubt, asOf);
    }

    LossEffect withDoubt(String other) {
        return new LossEffect(service, outcome, reason, fix, targetId, other, asOf);
    }

    String serviceName() {
        return DisplayFormat.serviceName(service);
    }
}
