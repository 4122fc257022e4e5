package io.skep.common.text;

import java.util.Comparator;
import java.util.stream.Stream;

/** Edit distance between strings, used to suggest a known name for a mistyped one. */
public final class EditDistance {
    private EditDistance() {}

    /** Returns the known name that is closest to this one; there must be at least one. */
    public static String closest(String name, Stream<String> known) {
        return known.min(Comparator.comparingInt(candidate -> distance(name, candidate)))
                .orElseThrow();
    }

    /** Counts the insertions, deletions, substitutions and transpositions that turn one string into the other. */
    public static int distance(String a, String b) {
        return distance(a, b, true);
    }

    /** Returns the Levenshtein distance, in which a transposition counts as two edits. */
    public static int levenshtein(String a, String b) {
        return distance(a, b, false);
    }

    private static int distance(String a, String b, boolean transpositions) {
        int[] beforePrevious = new int[b.length() + 1];
        int[] previous = new int[b.length() + 1];
        int[] current = new int[b.length() + 1];
        for (int j = 0; j <= b.length(); j++) {
            previous[j] = j;
        }
        for (int i = 1; i <= a.length(); i++) {
            current[0] = i;
            for (int j = 1; j <= b.length(); j++) {
                boolean same = a.charAt(i - 1) == b.charAt(j - 1);
                int best = Math.min(previous[j] + 1, current[j - 1] + 1);
                best = Math.min(best, previous[j - 1] + (same ? 0 : 1));
                boolean swapped =
                        i > 1 && j > 1 && a.charAt(i - 1) == b.charAt(j - 2) && a.charAt(i - 2) == b.charAt(j - 1);
                if (transpositions && swapped) {
                    best = Math.min(best, beforePrevious[j - 2] + 1);
                }
                current[j] = best;
            }
            int[] recycled = beforePrevious;
            beforePrevious = previous;
            previous = current;
            current = recycled;
        }
        return previous[b.length()];
    }
}
