package io.skep.image;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Filters for listing and pruning images. An empty list does not filter.
 *
 * @param before names of images that must be newer than the match
 * @param since names of images that must be older than the match
 * @param dangling whether the image must or must not be dangling, if set
 * @param labels {@code key} or {@code key=value}; all must be present
 * @param withoutLabels labels that must all be absent
 * @param references patterns, at least one of which must match a name
 * @param until the image must be older than each of these
 */
public record ImageFilter(
        List<String> before,
        List<String> since,
        Optional<Boolean> dangling,
        List<String> labels,
        List<String> withoutLabels,
        List<String> references,
        List<Instant> until) {
    public static final ImageFilter NONE =
            new ImageFilter(List.of(), List.of(), Optional.empty(), List.of(), List.of(), List.of(), List.of());

    ImageFilter withDangling(Optional<Boolean> required) {
        return new ImageFilter(before, since, required, labels, withoutLabels, references, until);
    }
}
