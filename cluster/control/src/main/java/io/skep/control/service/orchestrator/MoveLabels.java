package io.skep.control.service.orchestrator;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.DurationText;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.ServiceSpec;
import java.time.Duration;
import java.util.Map;

/** The service labels that control drains and rebalancing. */
public final class MoveLabels {

    private static final Duration DRAIN_TIMEOUT_DEFAULT = Duration.ofMinutes(5);

    private MoveLabels() {}

    /**
     * Checks the labels of a spec.
     *
     * @throws CommandException if a value is invalid
     */
    public static void check(ServiceSpec spec) {
        Map<String, String> labels = spec.getAnnotations().getLabelsMap();
        String timeout = labels.getOrDefault(SkepLabel.DRAIN_TIMEOUT.key(), "0");
        try {
            var _ = DurationText.parse(timeout);
        } catch (IllegalArgumentException e) {
            throw InvalidLabel.of(SkepLabel.DRAIN_TIMEOUT.key(), timeout, String.valueOf(e.getMessage()));
        }
        if (labels.containsKey(SkepLabel.REBALANCE.key()) && !hasRebalance(spec, true) && !hasRebalance(spec, false)) {
            throw InvalidLabel.of(
                    SkepLabel.REBALANCE.key(),
                    labels.getOrDefault(SkepLabel.REBALANCE.key(), ""),
                    "expected true or false");
        }
    }

    /** Returns how long a start-first task outlasts the drain of its node. */
    public static Duration drainTimeout(ServiceSpec spec) {
        String timeout = spec.getAnnotations().getLabelsMap().get(SkepLabel.DRAIN_TIMEOUT.key());
        try {
            return timeout == null ? DRAIN_TIMEOUT_DEFAULT : DurationText.parse(timeout);
        } catch (IllegalArgumentException e) {
            // An earlier release, or Docker before an adoption, accepted the label unchecked.
            return DRAIN_TIMEOUT_DEFAULT;
        }
    }

    /** Returns whether {@link SkepLabel#REBALANCE} is set to this value. */
    public static boolean hasRebalance(ServiceSpec spec, boolean value) {
        return spec.getAnnotations()
                .getLabelsOrDefault(SkepLabel.REBALANCE.key(), "")
                .equalsIgnoreCase(Boolean.toString(value));
    }
}
