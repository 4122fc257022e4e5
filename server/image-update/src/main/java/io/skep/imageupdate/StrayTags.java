package io.skep.imageupdate;

import io.skep.common.image.VersionTag;
import io.skep.control.deployment.image.TagRange;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Recognizes the tags that have a higher version but a much older image, such as those of an earlier numbering. */
final class StrayTags {
    static final long UNKNOWN_TIME = 0;
    static final long NOT_AN_IMAGE = -1;

    /** Publishers rebuild and patch old versions, which are then younger than the next one. */
    private static final Duration TOLERANCE = Duration.ofDays(180);

    /** Tells when images were built, in seconds since 1970, or {@link #UNKNOWN_TIME} or {@link #NOT_AN_IMAGE}. */
    interface BuildTimes {
        long ofRunningImage() throws IOException, InterruptedException;

        long of(VersionTag tag) throws IOException, InterruptedException;
    }

    private final TagRange range;
    private final List<VersionTag> tags;
    private final BuildTimes times;
    private final List<VersionTag> found = new ArrayList<>();

    /** @param tags those that will be examined, newest first */
    StrayTags(TagRange range, List<VersionTag> tags, BuildTimes times) {
        this.range = range;
        this.tags = tags;
        this.times = times;
    }

    boolean contains(VersionTag tag) throws IOException, InterruptedException {
        if (found.stream().anyMatch(stray -> hasSameScheme(stray, tag))) {
            return true;
        }
        long built = times.of(tag);
        boolean stray =
                built == NOT_AN_IMAGE || (built != UNKNOWN_TIME && built + TOLERANCE.toSeconds() < expected(tag));
        if (stray) {
            found.add(tag);
        }
        return stray;
    }

    /** Returns how many stray tags had to be looked up. */
    int lookups() {
        return found.size();
    }

    /** The running image may be as old as the stray one, so a leap is also compared with the newest regular tag. */
    private long expected(VersionTag tag) throws IOException, InterruptedException {
        VersionTag regular = range.leap(tag) < 0
                ? null
                : tags.stream()
                        .filter(each -> range.leap(each) < 0 && VersionTag.ORDER.compare(each, tag) < 0)
                        .findFirst()
                        .orElse(null);
        return Math.max(times.ofRunningImage(), regular == null ? UNKNOWN_TIME : times.of(regular));
    }

    /** 1.8.1259 may have a thousand predecessors, and each lookup counts as a pull. */
    private boolean hasSameScheme(VersionTag stray, VersionTag tag) {
        int leap = range.leap(stray);
        return leap >= 0 && range.leap(tag) == leap && tag.leading(leap).equals(stray.leading(leap));
    }
}
