package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Parses the exec form {@code ["a", "b"]}. It must be valid JSON; anything else is a command in shell form. */
final class JsonStringArray {
    private final String text;
    private int at;

    private JsonStringArray(String text) {
        this.text = text;
    }

    /**
     * Returns the strings, or empty if the text is not a JSON array.
     *
     * @throws IllegalArgumentException if the array has elements that are not strings
     */
    static Optional<List<String>> parse(String text) {
        String clean = text.strip();
        return clean.startsWith("[") ? new JsonStringArray(clean).array() : Optional.empty();
    }

    private Optional<List<String>> array() {
        List<String> texts = new ArrayList<>();
        at = 1;
        skipBlanks();
        if (takes(']')) {
            return ended(texts);
        }
        while (true) {
            skipBlanks();
            if (at < text.length() && (Character.isDigit(text.charAt(at)) || isWord())) {
                if (text.endsWith("]")) {
                    throw new IllegalArgumentException(
                            "when using JSON array syntax, arrays must be comprised of strings only");
                }
                return Optional.empty();
            }
            Optional<String> each = takes('"') ? string() : Optional.empty();
            if (each.isEmpty()) {
                return Optional.empty();
            }
            texts.add(each.get());
            skipBlanks();
            if (takes(']')) {
                return ended(texts);
            }
            if (!takes(',')) {
                return Optional.empty();
            }
        }
    }

    /** Returns whether true, false or null starts at the current position. */
    private boolean isWord() {
        for (String word : List.of("true", "false", "null")) {
            int end = at + word.length();
            if (text.startsWith(word, at) && end < text.length() && ",] \t".indexOf(text.charAt(end)) >= 0) {
                return true;
            }
        }
        return false;
    }

    private Optional<List<String>> ended(List<String> texts) {
        return at == text.length() ? Optional.of(List.copyOf(texts)) : Optional.empty();
    }

    private boolean takes(char wanted) {
        if (at < text.length() && text.charAt(at) == wanted) {
            at++;
            return true;
        }
        return false;
    }

    private void skipBlanks() {
        while (at < text.length() && " \t\r\n".indexOf(text.charAt(at)) >= 0) {
            at++;
        }
    }

    private Optional<String> string() {
        StringBuilder string = new StringBuilder();
        while (at < text.length()) {
            char each = text.charAt(at++);
            if (each == '"') {
                return Optional.of(string.toString());
            }
            if (each < ' ') {
                return Optional.empty();
            }
            if (each != '\\') {
                string.append(each);
            } else if (!escaped(string)) {
                return Optional.empty();
            }
        }
        return Optional.empty();
    }

    private boolean escaped(StringBuilder string) {
        if (at == text.length()) {
            return false;
        }
        char kind = text.charAt(at++);
        int simple = "\"\\/bfnrt".indexOf(kind);
        if (simple >= 0) {
            string.append("\"\\/\b\f\n\r\t".charAt(simple));
            return true;
        }
        if (kind != 'u' || at + 4 > text.length()) {
            return false;
        }
        int code = 0;
        for (int end = at + 4; at < end; at++) {
            int digit = Character.digit(text.charAt(at), 16);
            if (digit < 0) {
                return false;
            }
            code = code * 16 + digit;
        }
        string.append((char) code);
        return true;
    }
}
