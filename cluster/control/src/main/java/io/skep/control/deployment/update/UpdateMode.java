package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.ServiceSpec;

/** The service label with which an owner lets a whole stack roll, without downtime and without a copy of its data. */
public final class UpdateMode {

    private UpdateMode() {}

    /**
     * Checks the label of a spec.
     *
     * @throws CommandException if its value is invalid
     */
    public static void check(ServiceSpec spec) {
        if (spec.getAnnotations().containsLabels(SkepLabel.SAFE_UPDATE.key()) && !isRolling(spec)) {
            throw InvalidLabel.of(
                    SkepLabel.SAFE_UPDATE.key(),
                    spec.getAnnotations().getLabelsOrThrow(SkepLabel.SAFE_UPDATE.key()),
                    "expected rolling");
        }
    }

    static boolean isRolling(ServiceSpec spec) {
        return spec.getAnnotations()
                .getLabelsOrDefault(SkepLabel.SAFE_UPDATE.key(), "")
                .strip()
                .equalsIgnoreCase("rolling");
    }
}
