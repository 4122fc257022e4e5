package io.skep.control.deployment.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.image.VersionTag;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TagRangeTest {
    private static TagRange range(String mode, String current, List<String> tags) {
        return new TagRange(mode, VersionTag.parse(current).orElseThrow(), tags);
    }

    private static String texts(List<VersionTag> tags) {
        return tags.stream().map(VersionTag::text).collect(Collectors.joining(" "));
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # policy, running, the other tags, those that it may install, those outside
            patch,  1.2.3-ls45, 1.2.3-ls44 1.2.3-ls46 1.2.4-ls47 1.3.0-ls48, 1.2.4-ls47 1.2.3-ls46, 1.3.0-ls48
            patch,  2026.12.1,  2026.12.2 2027.1.0 2027.2.0b1,  2026.12.2,           2027.1.0
            minor,  2026.12.1,  2026.12.2 2027.1.0 2027.2.0b1,  2027.1.0 2026.12.2,  ''
            patch,  2026-08-10, 2026-08-17 2026-09-01,          2026-08-17,          2026-09-01
            notify, 2026-08-10, 2026-08-09 2027-01-05,          2027-01-05,          ''
            patch,  1.41.3.9314-a0bfb8370, 1.41.4.9463-630c9f557 1.42.1.10060-4e8b05daf, 1.41.4.9463-630c9f557, 1.42.1.10060-4e8b05daf
            patch,  16.4,       9.6.24 16 16.6 17.2 18beta1,    16.6,                17.2
            patch,  16.4-alpine, 16.6 16.6-alpine 16.6-alpine3.21, 16.6-alpine,      ''
            patch,  1.27,       1.27.3 1.28 1.28.0,             '',                  1.28
            patch,  1.27-slim,  1.27.3 1.28-slim,               '',                  1.28-slim
            patch,  0.9,        0.10,                           '',                  0.10
            patch,  24.04,      24.10,                          '',                  24.10
            patch,  2026.8,     2026.9,                         '',                  2026.9
            patch,  1.2.x,      1.3.x,                          '',                  1.3.x
            notify, 1.9.0,      1.9.1 2.0.0 2.1.0 3.0.0-rc1,    1.9.1,               2.1.0 2.0.0
            minor,  16,         17 17.2 1234567 20260810,       '',                  17
            digest, 1.2.3,      1.2.2 1.2.4,                    '',                  1.2.4
            minor,  2.0.0-rc1,  2.0.0-rc2 2.0.0-beta9,          2.0.0-rc2,           ''
            minor,  2.0.0-rc1,  2.0.0-rc2 2.0.0 2.1.0-rc1,      2.0.0,               ''
            minor,  2.17.2-pg16, 2.18.0-pg16 2.18.0-pg17,       2.18.0-pg16,         ''
            minor,  1.27.0-alpine3.19, 1.27.0-alpine3.20 1.28.0-alpine3.21 1.28.0-perl, '', 1.28.0-alpine3.21
            """)
    void dividesTheNewerTags(String mode, String current, String others, String successors, String outside) {
        TagRange range = range(mode, current, List.of((others + " latest " + current).split(" ", -1)));
        assertThat(texts(range.successors())).isEqualTo(successors);
        assertThat(texts(range.outside())).isEqualTo(outside);
    }

    @ParameterizedTest
    @CsvSource({"minor, 1.2.3, 2.1.4, 2", "patch, 1.2.3, 2.1.4, 2.1", "patch, 16.4, 17.2, 17"})
    void aReleaseSharesItsLineWithItsUpdates(String mode, String current, String release, String line) {
        TagRange range = range(mode, current, List.of(current, release));
        assertThat(range.line(range.outside().getFirst())).isEqualTo(line);
    }

    Generator<String> modes() {
        return Generators.of("notify", "digest", "patch", "minor");
    }

    Generator<List<String>> repositories() {
        Generator<Integer> majors = Generators.of(1, 2, 2026, 2027);
        Generator<String> suffixes = Generators.of("", "-alpine", "-rc1", "-ls9", "-ls10", "-a0bfb83", "-630c9f5");
        Generator<String> tags = random ->
                majors.next(random) + "." + random.nextInt(4) + "." + random.nextInt(4) + suffixes.next(random);
        return random -> Stream.generate(() -> tags.next(random))
                .distinct()
                .limit(Generators.integers(1, 60).next(random))
                .toList();
    }

    @Property
    void noNewerReleaseIsOverlookedInAnyOrderOfTheList(
            @From("modes") String mode, @From("repositories") List<String> tags, long seed) {
        VersionTag current = VersionTag.parse(tags.getFirst()).orElseThrow();
        TagRange range = new TagRange(mode, current, tags);
        assertThat(Stream.concat(range.successors().stream(), range.outside().stream())
                        .filter(each -> !each.isPreRelease()))
                .containsExactlyInAnyOrderElementsOf(tags.stream()
                        .map(tag -> VersionTag.parse(tag).orElseThrow())
                        .filter(each -> each.series().equals(current.series())
                                && !each.isPreRelease()
                                && VersionTag.ORDER.compare(each, current) > 0)
                        .toList());

        List<String> shuffled = new ArrayList<>(tags);
        Collections.shuffle(shuffled, new Random(seed));
        TagRange again = new TagRange(mode, current, shuffled);
        assertThat(again.successors()).isEqualTo(range.successors());
        assertThat(again.outside()).isEqualTo(range.outside());
    }

    @Property
    void oneUpdateReachesTheNewestTag(@From("modes") String mode, @From("repositories") List<String> tags) {
        range(mode, tags.getFirst(), tags).successors().stream()
                .findFirst()
                .ifPresent(newest -> assertThat(new TagRange(mode, newest, tags).successors())
                        .isEmpty());
    }
}
