package io.skep.control.deployment.image;

import io.skep.common.image.VersionTag;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/** Divides the newer tags of a repository into those that an update policy may install, and the others. */
public final class TagRange {
    private static final Comparator<VersionTag> NEWEST_FIRST =
            VersionTag.ORDER.thenComparing(VersionTag::text).reversed();
    private static final long LEAP_MIN = 100;

    private final String mode;
    private final VersionTag current;
    private final List<VersionTag> versions;
    /** How many leading numbers stay within the policy. */
    private final int fixed;

    /** @param mode see {@link ImageUpdatePolicy#mode} */
    public TagRange(String mode, VersionTag current, List<String> tags) {
        this.mode = mode;
        this.current = current;
        this.versions =
                tags.stream().flatMap(tag -> VersionTag.parse(tag).stream()).toList();
        if (mode.equals("minor") || mode.equals("notify")) {
            this.fixed = current.isCalendar() ? 0 : 1;
        } else {
            this.fixed = secondNumberIsPatch() ? 1 : 2;
        }
    }

    /**
     * PostgreSQL's 16.4 is a patch release, but nginx's 1.27 stands for 1.27.x. Only the repository's other tags tell
     * them apart. Neither 0.9 nor Ubuntu's 24.04 has compatible successors.
     */
    private boolean secondNumberIsPatch() {
        return current.numbers().size() == 2
                && current.numbers().getFirst() > 0
                && !current.isCalendar()
                && !current.text().matches(".*\\d\\.0\\d.*|.*\\d\\.x.*")
                && versions.stream()
                        .noneMatch(each ->
                                each.numbers().size() > 2 && each.leading(1).equals(current.leading(1)));
    }

    /** Returns the tags that the policy may install, newest first. A release ends a run of pre-releases. */
    public List<VersionTag> successors() {
        List<VersionTag> allowed =
                versions.stream().filter(this::allows).sorted(NEWEST_FIRST).toList();
        List<VersionTag> releases =
                allowed.stream().filter(each -> !each.isPreRelease()).toList();
        return releases.isEmpty() ? allowed : releases;
    }

    private boolean allows(VersionTag tag) {
        return !mode.equals("digest")
                && tag.follows(current)
                && tag.leading(fixed).equals(current.leading(fixed));
    }

    /**
     * Returns the newer releases that the policy does not install, newest first. They include those of another version
     * of the variant, such as {@code -alpine3.21}, once the current variant gets no more releases.
     */
    public List<VersionTag> outside() {
        List<Long> highest = versions.stream()
                .filter(each -> each.series().equals(current.series()) && !each.isPreRelease() && leap(each) < 0)
                .map(VersionTag::numbers)
                .reduce(current.numbers(), (one, other) -> VersionTag.compare(one, other) > 0 ? one : other);
        String family = family(current);
        return versions.stream()
                .filter(each -> !each.isPreRelease() && !allows(each))
                // A large number alone is a build or a commit hash.
                .filter(each -> each.numbers().size() > 1 || leap(each) < 0)
                .filter(each -> each.series().equals(current.series())
                        ? VersionTag.ORDER.compare(each, current) > 0
                        : VersionTag.compare(each.numbers(), highest) > 0
                                && family(each).equals(family))
                .sorted(NEWEST_FIRST)
                .toList();
    }

    private static String family(VersionTag tag) {
        return tag.series().replaceAll("\\d[\\d.]*", "0");
    }

    /** Returns what a release shares with its own updates under the policy, such as {@code 17} for {@code 17.2}. */
    public String line(VersionTag release) {
        return release.leading(Math.max(1, fixed)).stream().map(String::valueOf).collect(Collectors.joining("."));
    }

    /**
     * Returns the position of a tag's first number that is far above the current one, or -1. Such a tag, like
     * {@code 1.8.1259} after {@code 1.2.2}, is probably numbered by another scheme.
     */
    public int leap(VersionTag tag) {
        for (int i = 0; i < Math.min(tag.numbers().size(), current.numbers().size()); i++) {
            if (tag.numbers().get(i) >= Math.max(LEAP_MIN, 2 * current.numbers().get(i))) {
                return i;
            }
        }
        return -1;
    }
}
