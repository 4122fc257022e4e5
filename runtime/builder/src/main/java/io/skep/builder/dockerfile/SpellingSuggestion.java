package io.skep.builder.dockerfile;

import io.skep.common.text.EditDistance;
import java.util.Collection;
import java.util.Locale;
import java.util.function.UnaryOperator;

/** Suggests the closest known word for a misspelled one ("did you mean"). */
public final class SpellingSuggestion {
    private static final int DISTANCE_MAX = 2;

    private SpellingSuggestion() {}

    /** Returns {@code (did you mean X?)}, or an empty string if no known word is close. */
    static String of(String word, Collection<String> known) {
        return closest(word, known, each -> each.toLowerCase(Locale.ROOT), "");
    }

    /** Like {@link #of}, but case-sensitive and with a prefix before the suggested name. */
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

    private static int distance(String one, String other) {
        // The length check keeps the cost low for a very long word.
        return Math.abs(one.length() - other.length()) > DISTANCE_MAX
                ? DISTANCE_MAX + 1
                : EditDistance.levenshtein(one, other);
    }
}
