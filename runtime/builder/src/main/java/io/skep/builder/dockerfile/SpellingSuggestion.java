package io.skep.builder.dockerfile;

import java.util.Collection;
import java.util.Locale;
import java.util.function.UnaryOperator;

/** Suggests the closest known word for a misspelled one ("did you mean"). */
public final class SpellingSuggestion {
    /** Letters that may be wrong. */
    private static final int DISTANCE_MAX = 2;

    private SpellingSuggestion() {}

    /** Returns {@code (did you mean X?)}, or the empty text when nothing is alike. */
    static String of(String word, Collection<String> known) {
        return closest(word, known, each -> each.toLowerCase(Locale.ROOT), "");
    }

    /** Returns the same for a variable, whose case matters and which is shown after a prefix. */
    public static String ofVariable(String name, Collection<String> known, String prefix) {
        return closest(name, known, each -> each, prefix);
    }

    private static String closest(
            String word, Collection<String> known, UnaryOperator<String> compared, String prefix) {
        String best = "";
        int least = DISTANCE_MAX + 1;
        for (String each : known) {
            int distance = distance(compared.apply(word), compared.apply(each));
            if (distance < least) {
                least = distance;
                best = each;
            }
        }
        return best.isEmpty() ? "" : " (did you mean " + prefix + best + "?)";
    }

    /** Returns how many letters must be added, left out or replaced to make one word of the other. */
    private static int distance(String one, String other) {
        if (Math.abs(one.length() - other.length()) > DISTANCE_MAX) {
            return DISTANCE_MAX + 1;
        }
        int[] row = new int[other.length() + 1];
        for (int j = 0; j < row.length; j++) {
            row[j] = j;
        }
        for (int i = 1; i <= one.length(); i++) {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j < row.length; j++) {
                int above = row[j];
                int replaced = diagonal + (one.charAt(i - 1) == other.charAt(j - 1) ? 0 : 1);
                row[j] = Math.min(replaced, Math.min(above, row[j - 1]) + 1);
                diagonal = above;
            }
        }
        return row[other.length()];
    }
}
