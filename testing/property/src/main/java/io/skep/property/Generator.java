package io.skep.property;

import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A source of test values. It uses no other randomness than the given one, so that a seed replays a failure. */
@FunctionalInterface
public interface Generator<T> {
    T next(Random random);

    default <R> Generator<R> map(Function<T, R> mapper) {
        return random -> mapper.apply(next(random));
    }

    default Generator<List<T>> lists(int minSize, int maxSize) {
        Generator<Integer> sizes = Generators.integers(minSize, maxSize);
        return random ->
                Stream.generate(() -> next(random)).limit(sizes.next(random)).toList();
    }

    /** Returns concatenations of these values. */
    default Generator<String> joined(int minCount, int maxCount) {
        return lists(minCount, maxCount)
                .map(values -> values.stream().map(String::valueOf).collect(Collectors.joining()));
    }
}
