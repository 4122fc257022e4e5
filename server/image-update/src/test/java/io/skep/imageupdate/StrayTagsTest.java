package io.skep.imageupdate;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.image.VersionTag;
import io.skep.control.deployment.image.TagRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;

class StrayTagsTest {
    private static final long TODAY = 1_900_000_000;

    private final Map<String, Long> built = new HashMap<>();
    private final Set<String> lookedUp = new HashSet<>();

    private void publish(String tag, int daysAgo) {
        built.put(tag, TODAY - Duration.ofDays(daysAgo).toSeconds());
    }

    /** Returns the tags that the policy minor may install. */
    private List<String> releasesAfter(String running) throws Exception {
        TagRange range = new TagRange("minor", VersionTag.parse(running).orElseThrow(), List.copyOf(built.keySet()));
        StrayTags strays = new StrayTags(range, range.successors(), new StrayTags.BuildTimes() {
            @Override
            public long ofRunningImage() {
                return Objects.requireNonNull(built.get(running));
            }

            @Override
            public long of(VersionTag tag) {
                lookedUp.add(tag.text());
                return Objects.requireNonNull(built.get(tag.text()));
            }
        });
        List<String> releases = new ArrayList<>();
        for (VersionTag tag : range.successors()) {
            if (!strays.contains(tag)) {
                releases.add(tag.text());
            }
        }
        return releases;
    }

    @Test
    void aTagIsStrayIfItIsHalfAYearOlderThanTheRunningImage() throws Exception {
        publish("1.2.2", 0);
        publish("1.3.0", 180);
        publish("1.4.0", 181);
        publish("1.8.1259", 1500);
        assertThat(releasesAfter("1.2.2")).containsExactly("1.3.0");
    }

    @Test
    void oneLookupCoversAnEarlierNumberingButNoReleaseBelowIt() throws Exception {
        publish("1.7.2", 30);
        publish("1.8.0", 1);
        for (int build = 100; build <= 1259; build++) {
            publish("1.8." + build, 1500);
        }
        assertThat(releasesAfter("1.7.2")).containsExactly("1.8.0");
        assertThat(lookedUp).containsExactlyInAnyOrder("1.8.1259", "1.8.0");
    }

    @Test
    void aStrayTagIsFoundAlthoughTheRunningImageIsOlder() throws Exception {
        publish("1.2.2", 1600);
        publish("1.8.1259", 1500);
        publish("1.4.0", 3);
        assertThat(releasesAfter("1.2.2")).containsExactly("1.4.0");
    }

    @Test
    void largeNumbersAloneAreNoReason() throws Exception {
        publish("1.99.0", 30);
        publish("1.100.0", 20);
        publish("1.100.1259", 10);
        publish("1.999.0", 1500);
        assertThat(releasesAfter("1.99.0")).containsExactly("1.100.1259", "1.100.0");
    }

    @Test
    void withoutDatesOnlyWhatIsNoImageIsSkipped() throws Exception {
        built.put("1.2.2", StrayTags.UNKNOWN_TIME);
        publish("1.3.0", 1500);
        built.put("1.4.0", StrayTags.UNKNOWN_TIME);
        built.put("1.5.0", StrayTags.NOT_AN_IMAGE);
        assertThat(releasesAfter("1.2.2")).containsExactly("1.4.0", "1.3.0");
    }
}
