package io.skep.common.image;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An image tag that is a version, such as {@code 16.4}, {@code v1.2.3-alpine}, {@code 1.2.3-ls45} or
 * {@code 2026-08-10}.
 *
 * @param series the tag without what changes from release to release: its prefix, precision and variant
 * @param numbers the version, or the parts of a date
 * @param revision orders the tags of one version: the stage, the pre-release's number, then the build numbers
 */
public record VersionTag(String text, String series, List<Long> numbers, List<Long> revision) {
    /** Orders the tags of one series, oldest first. Tags that differ only in a commit hash are equal. */
    public static final Comparator<VersionTag> ORDER = Comparator.comparing(VersionTag::numbers, VersionTag::compare)
            .thenComparing(VersionTag::revision, VersionTag::compare);

    private static final int LENGTH_MAX = 128;
    private static final Pattern SYNTAX = Pattern.compile("""
            (?<word> [A-Za-z] (?: [A-Za-z]* \\. | [\\w.-]*? [-_] ) )?? (?<v> [vV]? )
            (?: (?<year> 20\\d\\d ) (?<separator> [-_]? ) (?<month> 0[1-9] | 1[0-2] )
                (?: \\k<separator> (?<day> 0[1-9] | [12]\\d | 3[01] )
                    (?<time> T \\d\\d (?: -? \\d\\d ){1,2} Z? | \\d{2,6} )? )?
              | (?<first> \\d{1,18} ) )
            (?<others> (?: \\. \\d{1,18} ){0,5} )
            (?<suffix> (?: [-_] | (?<attached> \\.? [A-Za-z] ) ) [\\w.-]* | )
            """, Pattern.COMMENTS);

    /** Without a number, a word such as {@code -beta} names a channel, which is a variant. */
    private static final Pattern PRE_RELEASE = Pattern.compile("""
            (?: [-_.] | ^ ) (?<stage> dev | alpha | beta | pre | rc | ^[ab] | b (?= \\. ) ) (?: view )?
            [-.]? (?<number> \\d{1,18} ) (?= [-_] | $ )
            """, Pattern.COMMENTS | Pattern.CASE_INSENSITIVE);

    /** The initials of the stages, in their order. */
    private static final String STAGES = "dabpr";

    private static final long RELEASE = STAGES.length();

    /** Any other number in a suffix belongs to the variant, as in {@code -pg16} and {@code -debian-12}. */
    private static final Pattern BUILD = Pattern.compile("""
            (?: [-_.] (?<date> 20\\d\\d [01]\\d [0-3]\\d \\d{0,6} )
              | [-_.] (?<hash> (?: g | git | sha )? [0-9a-f]{7,40} )
              | (?<label> [-_.] (?: ls | r | rev | b | build [-.]? | p | patch | [ce]e \\. ) | ^[-_] )
                (?<number> \\d{1,18} ) )
            (?= [-_] | $ )
            """, Pattern.COMMENTS);

    public static Optional<VersionTag> parse(String tag) {
        Matcher parts = SYNTAX.matcher(tag);
        if (tag.length() > LENGTH_MAX || !parts.matches()) {
            return Optional.empty();
        }
        boolean date = parts.group("year") != null;
        boolean dotted = !parts.group("others").isEmpty();
        // Rules out the likes of pr-123, and commit hashes.
        if (!dotted && (parts.group("attached") != null || (parts.group("word") != null && !date))) {
            return Optional.empty();
        }
        List<Long> numbers = Stream.concat(
                        Stream.of("year", "month", "day", "time", "first")
                                .flatMap(name -> Stream.ofNullable(parts.group(name)))
                                .map(number -> number.replaceAll("\\D", "")),
                        Stream.of(parts.group("others").split("\\.", -1)).skip(1))
                .map(Long::valueOf)
                .toList();
        List<Long> revision = new ArrayList<>();
        String suffix = withoutPreRelease(parts.group("suffix"), revision);
        String series = Objects.requireNonNullElse(parts.group("word"), "")
                + parts.group("v")
                + (date ? "<date" + parts.group("separator") + ">" : "")
                + "#".repeat(numbers.size())
                + withoutBuilds(suffix, numbers.size() > 1, revision);
        return Optional.of(new VersionTag(tag, series, numbers, List.copyOf(revision)));
    }

    private static String withoutPreRelease(String suffix, List<Long> revision) {
        Matcher part = PRE_RELEASE.matcher(suffix);
        if (!part.find()) {
            revision.addAll(List.of(RELEASE, 0L));
            return suffix;
        }
        revision.add((long)
                STAGES.indexOf(part.group("stage").toLowerCase(Locale.ROOT).charAt(0)));
        revision.add(Long.valueOf(part.group("number")));
        return part.replaceFirst("");
    }

    /** @param precise whether a bare number is a build, as in {@code 1.2.3-4}; in {@code 1-22} it is a variant */
    private static String withoutBuilds(String suffix, boolean precise, List<Long> revision) {
        return BUILD.matcher(suffix).replaceAll(part -> {
            if (part.group("hash") != null) {
                return "<hash>";
            }
            if (part.group("date") != null) {
                revision.add(Long.valueOf(part.group("date")));
                return "<date>";
            }
            if (!precise && part.group("label").length() == 1) {
                return part.group();
            }
            revision.add(Long.valueOf(part.group("number")));
            return part.group("label") + "<build>";
        });
    }

    /** Compares two versions number by number. */
    public static int compare(List<Long> one, List<Long> other) {
        for (int i = 0; i < Math.min(one.size(), other.size()); i++) {
            int order = one.get(i).compareTo(other.get(i));
            if (order != 0) {
                return order;
            }
        }
        return Integer.compare(one.size(), other.size());
    }

    public boolean isPreRelease() {
        return revision.getFirst() != RELEASE;
    }

    /** Returns whether the version starts with a year, which says nothing about compatibility. */
    public boolean isCalendar() {
        return numbers.size() > 1 && numbers.getFirst() / 100 == 20;
    }

    /** Returns the first numbers of the version, or all if it has fewer. */
    public List<Long> leading(int count) {
        return numbers.subList(0, Math.min(count, numbers.size()));
    }

    /** Returns whether this is a later tag of the same series and major version. No pre-release follows a release. */
    public boolean follows(VersionTag earlier) {
        return series.equals(earlier.series)
                && (earlier.isCalendar() ? isCalendar() : leading(1).equals(earlier.leading(1)))
                && (earlier.isPreRelease() || !isPreRelease())
                && ORDER.compare(this, earlier) > 0;
    }
}
