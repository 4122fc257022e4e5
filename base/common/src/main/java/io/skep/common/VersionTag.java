package io.skep.common;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An image tag that is a version, such as {@code 16.4}, {@code v1.2.3} or {@code 1.27.0-alpine}.
 *
 * @param prefix {@code v} or empty
 * @param suffix the text after the numbers, which names a variant or a pre-release
 */
public record VersionTag(String text, String prefix, List<Long> numbers, String suffix) {
    /** Orders the tags of one series, oldest first. */
    public static final Comparator<VersionTag> ORDER =
            (one, other) -> Arrays.compare(one.numbers.toArray(Long[]::new), other.numbers.toArray(Long[]::new));

    private static final Pattern SYNTAX =
            Pattern.compile("([vV]?)([0-9]{1,18}(?:\\.[0-9]{1,18}){0,3})([-_][\\w.-]{1,126})?");

    public static Optional<VersionTag> parse(String tag) {
        Matcher parts = SYNTAX.matcher(tag);
        return parts.matches()
                ? Optional.of(new VersionTag(
                        tag,
                        parts.group(1),
                        Stream.of(parts.group(2).split("\\.", -1))
                                .map(Long::valueOf)
                                .toList(),
                        Objects.requireNonNullElse(parts.group(3), "")))
                : Optional.empty();
    }

    /**
     * Returns whether this is a later version of the same series, which has one prefix, suffix and precision.
     *
     * @param fixed how many leading numbers must be equal
     */
    public boolean follows(VersionTag earlier, int fixed) {
        return prefix.equals(earlier.prefix)
                && suffix.equals(earlier.suffix)
                && numbers.size() == earlier.numbers.size()
                && numbers.size() > fixed
                && numbers.subList(0, fixed).equals(earlier.numbers.subList(0, fixed))
                && ORDER.compare(this, earlier) > 0;
    }
}
