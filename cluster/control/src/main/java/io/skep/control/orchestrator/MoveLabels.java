package io.skep.control.orchestrator;

import io.skep.common.DurationText;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.ServiceSpec;
import java.time.Duration;
import java.util.Map;

/** The service labels that control drains and rebalancing. */
public final class MoveLabels {
    public static final String DRAIN_TIMEOUT = "io.skep.drain-timeout";
    public static final String REBALANCE = "io.skep.rebalance";

    private static final Duration DRAIN_TIMEOUT_DEFAULT = Duration.ofMinutes(5);

    private MoveLabels() {}

    /**
     * Checks the labels of a spec.
     *
     * @throws CommandException if a value is invalid
     */
    public static void check(ServiceSpec spec) {
        Map<String, String> labels = spec.getAnnotations().getLabelsMap();
        String timeout = labels.getOrDefault(DRAIN_TIMEOUT, "0");
        try {
            var _ = DurationText.parse(timeout);
        } catch (IllegalArgumentException e) {
            throw InvalidLabel.of(DRAIN_TIMEOUT, timeout, String.valueOf(e.getMessage()));
        }
        if (labels.containsKey(REBALANCE) && !hasRebalance(spec, true) && !hasRebalance(spec, false)) {
            throw InvalidLabel.of(REBALANCE, labels.getOrDefault(REBALANCE, ""), "expected true or false");
        }
    }

    /** Returns how long a start-first task outlasts the drain of its node. */
    public static Duration drainTimeout(ServiceSpec spec) {
        String timeout = spec.getAnnotations().getLabelsMap().get(DRAIN_TIMEOUT);
        try {
            return timeout == null ? DRAIN_TIMEOUT_DEFAULT : DurationText.parse(timeout);
        } catch (IllegalArgumentException e) {
            // An earlier release, or Docker before an adoption, accepted the label unchecked.
            return DRAIN_TIMEOUT_DEFAULT;
        }
    }

    /** Returns whether {@value #REBALANCE} is set to this value. */
    public static boolean hasRebalance(ServiceSpec spec, boolean value) {
        return spec.getAnnotations().getLabelsOrDefault(REBALANCE, "").equalsIgnoreCase(Boolean.toString(value));
    }
}
