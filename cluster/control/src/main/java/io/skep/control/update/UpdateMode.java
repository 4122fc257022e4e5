package io.skep.control.update;

import io.skep.control.model.InvalidLabel;
import io.skep.wire.ServiceSpec;

/** The service label with which an owner lets a whole stack roll, without downtime and without a copy of its data. */
public final class UpdateMode {
    public static final String LABEL = "io.skep.safe-update";

    private UpdateMode() {}

    /**
     * Checks the label of a spec.
     *
     * @throws CommandException if its value is invalid
     */
    public static void check(ServiceSpec spec) {
        if (spec.getAnnotations().containsLabels(LABEL) && !isRolling(spec)) {
            throw InvalidLabel.of(LABEL, spec.getAnnotations().getLabelsOrThrow(LABEL), "expected rolling");
        }
    }

    static boolean isRolling(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(LABEL, "").strip().equalsIgnoreCase("rolling");
    }
}
