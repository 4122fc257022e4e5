package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.List;

/** Splits text at unquoted whitespace, preserving quotes and escapes. */
final class WordSplitter {
    private WordSplitter() {}

    static List<String> split(String text, char escape) {
        List<String> words = new ArrayList<>();
        int start = -1;
        char quote = 0;
        for (int i = 0; i < text.length(); i++) {
            char each = text.charAt(i);
            if (start < 0) {
                if (isBlank(each)) {
                    continue;
                }
                start = i;
            }
            if (each == escape && quote != '\'') {
                i++;
            } else if (quote != 0) {
                quote = each == quote ? 0 : quote;
            } else if (each == '"' || each == '\'') {
                quote = each;
            } else if (isBlank(each)) {
                words.add(text.substring(start, i));
                start = -1;
            }
        }
        if (start >= 0) {
            words.add(text.substring(start));
        }
        return words;
    }

    /** Splits at all whitespace, regardless of quotes. */
    static List<String> splitAtWhitespace(String text) {
        return text.isBlank() ? List.of() : List.of(text.strip().split("\\s+", -1));
    }

    static boolean isBlank(char each) {
        return Character.isWhitespace(each);
    }
}
