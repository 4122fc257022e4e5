package io.skep.property;

import java.util.List;
import java.util.Random;

/** The basic generators. All bounds are inclusive. */
public final class Generators {
    private Generators() {}

    @SafeVarargs
    public static <T> Generator<T> of(T... values) {
        return random -> values[random.nextInt(values.length)];
    }

    public static <T> Generator<T> of(List<T> values) {
        return random -> values.get(random.nextInt(values.size()));
    }

    @SafeVarargs
    public static <T> Generator<T> oneOf(Generator<T>... generators) {
        return random -> generators[random.nextInt(generators.length)].next(random);
    }

    /** Favours the bounds and small magnitudes, which a uniform choice from a wide range would miss. */
    public static Generator<Long> longs(long min, long max) {
        long smallest = Math.clamp(0, min, max);
        Generator<Long> edges = of(min, min, max, max, min + 1, max - 1, 0L, 1L, -1L);
        int bits = Long.SIZE - Long.numberOfLeadingZeros((max - min) | 1);
        return random -> switch (random.nextInt(8)) {
            case 0 -> Math.clamp(edges.next(random), min, max);
            case 1, 2, 3 -> smallest + ((uniform(random, min, max) - smallest) >> random.nextInt(bits));
            default -> uniform(random, min, max);
        };
    }

    private static long uniform(Random random, long min, long max) {
        long count = max - min + 1;
        return count == 0 ? random.nextLong() : min + Long.remainderUnsigned(random.nextLong(), count);
    }

    public static Generator<Integer> integers(int min, int max) {
        return longs(min, max).map(Long::intValue);
    }

    public static Generator<Byte> bytes() {
        return longs(Byte.MIN_VALUE, Byte.MAX_VALUE).map(Long::byteValue);
    }

    public static Generator<byte[]> byteArrays(int minLength, int maxLength) {
        Generator<Integer> lengths = integers(minLength, maxLength);
        Generator<Byte> bytes = bytes();
        return random -> {
            byte[] array = new byte[lengths.next(random)];
            for (int i = 0; i < array.length; i++) {
                array[i] = bytes.next(random);
            }
            return array;
        };
    }

    /** Returns all characters but surrogates, and often ASCII. */
    public static Generator<Character> characters() {
        return oneOf(
                characters(0, 0x7f),
                characters(0, Character.MIN_SURROGATE - 1),
                characters(Character.MAX_SURROGATE + 1, Character.MAX_VALUE));
    }

    public static Generator<Character> characters(int first, int last) {
        return integers(first, last).map(code -> (char) code.intValue());
    }

    public static Generator<Character> characters(String alphabet) {
        return random -> alphabet.charAt(random.nextInt(alphabet.length()));
    }

    /** Returns the sample with any range replaced by up to four characters of the alphabet. */
    public static Generator<String> edits(String sample, String alphabet) {
        Generator<Integer> places = integers(0, sample.length());
        Generator<String> pieces = characters(alphabet).joined(0, 4);
        return random -> {
            int one = places.next(random);
            int other = places.next(random);
            return sample.substring(0, Math.min(one, other))
                    + pieces.next(random)
                    + sample.substring(Math.max(one, other));
        };
    }
}
