package io.skep.property;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class GeneratorsTest {
    private static <T> List<T> sample(Generator<T> generator, int count) {
        return generator.lists(count, count).next(new Random(1));
    }

    @Property(tries = 200)
    void numbersReachTheirBoundsAndStayWithinThem(long one, long other) {
        long min = Math.min(one, other);
        long max = Math.max(one, other);
        assertThat(sample(Generators.longs(min, max), 500))
                .contains(min, max)
                .allMatch(each -> each >= min && each <= max);
    }

    @Test
    void numbersHaveEveryMagnitude() {
        assertThat(
                        sample(Generators.longs(Long.MIN_VALUE, Long.MAX_VALUE).map(Long::numberOfLeadingZeros), 5000)
                                .stream()
                                .distinct())
                .hasSize(Long.SIZE + 1);
    }

    @Test
    void bytesHaveEveryValue() {
        assertThat(sample(Generators.bytes(), 10_000).stream().distinct()).hasSize(256);
    }

    @Test
    void charactersAreNeverSurrogates() {
        assertThat(sample(Generators.characters(), 5000))
                .contains('\0', '"', Character.MAX_VALUE)
                .noneMatch(Character::isSurrogate);
    }
}
