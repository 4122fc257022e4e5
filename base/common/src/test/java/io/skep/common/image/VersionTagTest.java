package io.skep.common.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.property.Between;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.time.LocalDate;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class VersionTagTest {
    private static VersionTag version(String tag) {
        return VersionTag.parse(tag).orElseThrow(() -> new AssertionError(tag + " is not a version"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "1.2.3 1.2.10 1.10.0",
                "v1.9.0-alpine v1.10.0-alpine",
                "1.2.3-ls9 1.2.3-ls45 1.2.4-ls46",
                "4.6.7-r0-ls350 4.6.7-r1-ls351 4.7.0-r0-ls352",
                "10.10.3ubu2404-ls45 10.10.4ubu2404-ls46",
                "16.4.0-debian-12-r5 16.4.0-debian-12-r14 16.5.0-debian-12-r0",
                "17.5.1-ce.0 17.5.1-ce.1 17.6.0-ce.0",
                "4.6.7-1 4.6.7-2 4.6.8-1",
                "21.0.4_7-jre 21.0.5_11-jre",
                "15-20230628 15-20240101",
                "1.41.3.9314-a0bfb8370 1.41.4.9463-630591574 1.42.1.10060-b12345678",
                "1.41.3.9314-a0bfb8370-ls246 1.41.3.9314-a0bfb8370-ls247 1.41.4.9463-630c9f557-ls248",
                "24.04.9.2.1 24.04.10.1.1",
                "2026.9.3 2026.12.1 2027.1.0",
                "2026.07.0 2026.08.0 2027.01.1",
                "2026.12.16-65c970bdf 2027.1.6-6dab7fe78",
                "2026-08-10 2026-08-11 2026-12-01 2027-01-05",
                "2026-11 2027-01",
                "bookworm-20261202-slim bookworm-20270113-slim",
                "20260810.2 20260810.10 20260811.1",
                "RELEASE.2026-04-22T09-12-26Z RELEASE.2026-04-22T22-01-00Z RELEASE.2027-01-02T00-00-00Z",
                "version-v1.2.3 version-v1.3.0",
                "pg16-v0.2.0 pg16-v0.2.1",
                "2.0.0-alpha.3 2.0.0-beta.2 2.0.0-beta.10 2.0.0-RC1 2.0.0-rc2 2.0.0 2.0.1",
                "2.0.0-preview.1-alpine 2.0.0-rc1-alpine 2.0.0-alpine",
                "2027.1.0.dev202612010 2027.1.0b3 2027.1.0",
                "v0.108.0-b.9 v0.108.0-b.61 v0.108.0"
            })
    void ordersTheReleasesOfASeries(String ascending) {
        List<VersionTag> tags = Arrays.stream(ascending.split(" ", -1))
                .map(VersionTagTest::version)
                .toList();
        for (int i = 0; i < tags.size(); i++) {
            for (int j = 0; j < tags.size(); j++) {
                assertThat(tags.get(j).follows(tags.get(i)))
                        .as("%s follows %s", tags.get(j), tags.get(i))
                        .isEqualTo(j > i);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "1.2.3, 2.0.0",
        "1.2.3, 1.3",
        "1.2.3, v1.3.0",
        "1.2.3, 1.3.0-alpine",
        "1.2.3, 1.3.0-rc1",
        "1.2.3, 1.3.0-beta",
        "1.2.3, 1.3.0-ls1",
        "1.2.3, 1.3.0-a0bfb8370",
        "1.2.3, 2026.1.0",
        "2026.12.1, 2027.1.0b3",
        "2026.12.1, 9999.1.0",
        "2026.12.1, 2027-01-05",
        "2019-latest, 2022-latest",
        "16, 20260810",
        "1-20, 1-22",
        "16-3.4, 16-3.5",
        "2.17.2-pg16, 2.18.0-pg17",
        "pg16-v0.2.0, pg17-v0.2.1",
        "6.7.1-php8.2-apache, 6.7.2-php8.3-apache",
        "3.9.9-eclipse-temurin-17, 3.9.10-eclipse-temurin-21",
        "16.4.0-debian-11-r5, 16.5.0-debian-12-r6",
        "17.5.1-ce.0, 17.6.0-ee.0",
        "1.2.3-amd64, 1.3.0-arm64",
        "amd64-1.2.3, arm64v8-1.3.0",
        "1.2.3-ls45, develop-1.3.0-ls46",
        "1.2.3-1234567, 1.2.3-a0bfb83"
    })
    void keepsToTheVariantAndTheMajorVersion(String tag, String other) {
        assertThat(version(other).follows(version(tag))).isFalse();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "latest", "v", "alpine3.20", "alpine3.20.1", "pr-123", "sha-1234567", "1a2b3c4", "1..2"})
    void rejectsOtherTags(String tag) {
        assertThat(VersionTag.parse(tag)).isEmpty();
    }

    @Test
    void rejectsNumbersAndTagsThatAreTooLong() {
        assertThat(VersionTag.parse("1." + "9".repeat(19))).isEmpty();
        assertThat(VersionTag.parse("1.2-" + "a-".repeat(100_000))).isEmpty();
    }

    Generator<List<Integer>> releases() {
        return Generators.oneOf(Generators.integers(0, 11), Generators.integers(0, 99_999))
                .lists(3, 3);
    }

    Generator<String> schemes() {
        return Generators.of(
                "1.%d.%d.%d",
                "v1.%d.%d-ls%d",
                "1.%d-r%d-ls%d",
                "version-1.%d.%d-%d-alpine3.20",
                "1.%d.%d-rc%d",
                "1.%d.%d.%d-a0bfb8370",
                "2026.%02d.%d-debian-12-r%d");
    }

    @Property
    void theOrderIsThatOfTheNumbers(
            @From("schemes") String scheme,
            @From("releases") List<Integer> one,
            @From("releases") List<Integer> other) {
        VersionTag earlier = version(scheme.formatted(one.toArray()));
        VersionTag later = version(scheme.formatted(other.toArray()));
        assertThat(later.follows(earlier))
                .isEqualTo(Arrays.compare(other.toArray(Integer[]::new), one.toArray(Integer[]::new)) > 0);
    }

    Generator<String> dateSchemes() {
        return Generators.of("uuuu-MM-dd", "uuuuMMdd", "uuuu.M.d", "uuuu.MM.dd", "'v'uuuu_MM_dd", "'1.2-'uuuuMMdd");
    }

    @Property
    void theOrderOfDatesIsThatOfTheCalendar(
            @From("dateSchemes") String scheme, @Between(max = 3000) int one, @Between(max = 3000) int other) {
        DateTimeFormatter format = DateTimeFormatter.ofPattern(scheme, Locale.ROOT);
        LocalDate start = LocalDate.of(2024, 1, 1);
        assertThat(version(format.format(start.plusDays(other))).follows(version(format.format(start.plusDays(one)))))
                .isEqualTo(other > one);
    }

    Generator<String> suffixes() {
        return Generators.of(
                        "-", "_", ".", "0", "12", "20260810", "9".repeat(19), "a", "b", "r", "ls", "rc", "a0bfb83", "T")
                .joined(0, 6);
    }

    /** Services that were updated under this rule must keep their images when their files are deployed again. */
    @Property(tries = 5000)
    void aHigherVersionWithTheSameSuffixAlwaysFollows(@From("suffixes") String suffix) {
        assertThat(version("1.3.0-" + suffix).follows(version("1.2.9-" + suffix)))
                .isTrue();
    }

    Generator<List<VersionTag>> mixedTags() {
        Generator<String> numbers =
                Generators.of("1.2.3", "1.2.4", "1.3.0", "2.0.0", "2026.1.0", "2027.1.0", "1.2", "2026-08");
        Generator<String> stages = Generators.of("", "-rc1", "-beta.2", "b1");
        Generator<String> suffixes =
                Generators.oneOf(Generators.of("", "-ls1", "-ls2", "-a0bfb83", "-1234567"), suffixes());
        Generator<String> texts = random -> numbers.next(random) + stages.next(random) + suffixes.next(random);
        return texts.lists(40, 40)
                .map(tags -> tags.stream()
                        .flatMap(tag -> VersionTag.parse(tag).stream())
                        .toList());
    }

    /** Otherwise updates could go in a circle, or a deployment could undo two of them. */
    @Property(tries = 200)
    void followingIsAStrictPartialOrder(@From("mixedTags") List<VersionTag> tags) {
        for (VersionTag first : tags) {
            for (VersionTag second : tags) {
                if (second.follows(first)) {
                    assertThat(first.follows(second)).isFalse();
                    assertThat(tags).allMatch(third -> !third.follows(second) || third.follows(first));
                }
            }
        }
    }
}
