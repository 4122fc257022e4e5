package io.skep.control.command;

import io.skep.common.EditDistance;
import io.skep.common.UpdatedImages;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.HostOptionLabel;
import io.skep.control.orchestrator.MoveLabels;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Rejects a service label that is a misspelling of one of Skep's, which would otherwise be ignored silently.
 *
 * <p>Other unknown labels are accepted, and so is any label that the service already has.
 */
final class LabelSpelling {
    private static final String PREFIX = "io.skep.";
    private static final String SCHEDULE = PREFIX + "schedule.";
    private static final int TYPING_ERRORS_MAX = 2;
    private static final int KEY_LENGTH_MAX = 64;

    private static final List<String> KNOWN = Stream.concat(
                    Stream.of(HostOptionLabel.values()).map(HostOptionLabel::key),
                    Stream.of(
                            MoveLabels.DRAIN_TIMEOUT,
                            MoveLabels.REBALANCE,
                            PREFIX + "safe-update",
                            PREFIX + "depends-on",
                            UpdatedImages.LABEL,
                            PREFIX + "schedule",
                            SCHEDULE + "timezone",
                            SCHEDULE + "overlap",
                            SCHEDULE + "timeout",
                            SCHEDULE + "history"))
            .toList();

    private LabelSpelling() {}

    /**
     * Checks the labels that a spec adds.
     *
     * @param current the service before the update, or null for a new one
     */
    static void check(ServiceSpec spec, @Nullable Service current) {
        for (String key : new TreeSet<>(spec.getAnnotations().getLabelsMap().keySet())) {
            String meant = meant(key);
            if (meant != null
                    && (current == null || !current.getSpec().getAnnotations().containsLabels(key))) {
                throw new CommandException(
                        Code.INVALID_ARGUMENT, "unknown label " + key + "; did you mean " + meant + "?");
            }
        }
    }

    private static @Nullable String meant(String key) {
        String plain = key.strip().toLowerCase(Locale.ROOT).replace('_', '-');
        if (!plain.startsWith(PREFIX) || key.length() > KEY_LENGTH_MAX || KNOWN.contains(key)) {
            return null;
        }
        if (plain.startsWith(SCHEDULE)) {
            return EditDistance.closest(plain, KNOWN.stream().filter(known -> known.startsWith(SCHEDULE)));
        }
        String nearest = EditDistance.closest(plain, KNOWN.stream());
        int tolerated = Math.min(TYPING_ERRORS_MAX, (nearest.length() - PREFIX.length()) / 3);
        return EditDistance.distance(plain, nearest) <= tolerated ? nearest : null;
    }
}
