package io.skep.control.access;

import io.skep.common.label.LabelAccess;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.ObjectLabels;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Denies an operator the labels that {@link SkepLabel} reserves for administrators. */
final class LabelPolicy {
    private LabelPolicy() {}

    /** Returns why the labels are denied, or null. */
    static @Nullable String denial(List<ObjectLabels> objects) {
        return objects.stream()
                .flatMap(labels -> labels.known()
                        .filter(label -> label.access().rule() == LabelAccess.Rule.ADMIN)
                        .map(label -> "it sets the " + labels.target() + " label " + label.key() + ", which "
                                + (label.origin() == SkepLabel.Origin.USER
                                        ? "requires the admin role"
                                        : "only Skep sets")
                                + "; remove it"))
                .findFirst()
                .orElse(null);
    }
}
