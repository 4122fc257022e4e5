package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Expands variables and removes quotes and escapes like a shell: {@code $a}, {@code ${a:-b}}, {@code ${a#b}},
 * {@code ${a/b/c}} and related forms.
 *
 * <p>The result is limited to {@link #LENGTH_MAX} characters.
 */
public final class ShellExpansion {
    static final int LENGTH_MAX = 1 << 20;
    private static final int DEPTH_MAX = 64;
    private static final String SPECIAL = "@*#?-$!";

    private final String text;
    private final char escape;
    private final Function<String, @Nullable String> variables;

    /** The completed words. Only unquoted whitespace separates words, including whitespace in variable values. */
    private final List<String> words = new ArrayList<>();

    private final StringBuilder word = new StringBuilder();
    private boolean within;
    private final boolean rawQuotes;
    private int at;
    private int depth;

    private ShellExpansion(String text, char escape, Function<String, @Nullable String> variables, boolean rawQuotes) {
        this.text = text;
        this.escape = escape;
        this.variables = variables;
        this.rawQuotes = rawQuotes;
    }

    /**
     * Expands a single word.
     *
     * @param variables returns null for an unset variable
     * @throws IllegalArgumentException if the syntax is invalid
     */
    public static String expandWord(String text, char escape, Function<String, @Nullable String> variables) {
        if (text.indexOf('$') < 0 && text.indexOf('"') < 0 && text.indexOf('\'') < 0 && text.indexOf(escape) < 0) {
            return text;
        }
        return withErrorContext(text, () -> new ShellExpansion(text, escape, variables, false).until('\0', false));
    }

    /** Expands the variables in a heredoc, where quotes are literal. */
    public static String expandHeredoc(String text, char escape, Function<String, @Nullable String> variables) {
        return withErrorContext(text, () -> new ShellExpansion(text, escape, variables, true).until('\0', false));
    }

    /** Expands a text and splits it into words. Variable values are split at whitespace too. */
    public static List<String> expandWords(String text, char escape, Function<String, @Nullable String> variables) {
        return withErrorContext(text, () -> new ShellExpansion(text, escape, variables, false).split());
    }

    private interface Work<T> {
        T get();
    }

    private static <T> T withErrorContext(String text, Work<T> work) {
        try {
            return work.get();
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("failed to process \"" + text + "\": " + e.getMessage(), e);
        }
    }

    private List<String> split() {
        while (at < text.length()) {
            char each = text.charAt(at);
            if (WordSplitter.isBlank(each)) {
                at++;
                endWord();
            } else if (each == '$') {
                for (char letter : dollar().toCharArray()) {
                    if (WordSplitter.isBlank(letter)) {
                        endWord();
                    } else {
                        word.append(letter);
                        within = true;
                    }
                }
            } else {
                within = true;
                part(word, false);
            }
        }
        endWord();
        return words;
    }

    private void endWord() {
        if (within) {
            words.add(word.toString());
            word.setLength(0);
            within = false;
        }
    }

    /**
     * Expands up to and consumes the terminator {@code end}; 0 means the end of the text.
     *
     * @param rawEscapes whether to keep escapes, for a pattern that is parsed again
     */
    private String until(char end, boolean rawEscapes) {
        if (++depth > DEPTH_MAX) {
            throw new IllegalArgumentException("variables are nested more than " + DEPTH_MAX + " levels deep");
        }
        StringBuilder out = new StringBuilder();
        while (at < text.length()) {
            if (end != 0 && text.charAt(at) == end) {
                at++;
                depth--;
                return out.toString();
            }
            part(out, rawEscapes);
            if (out.length() > LENGTH_MAX) {
                throw new IllegalArgumentException("expanded value is longer than " + LENGTH_MAX + " characters");
            }
        }
        if (end != 0) {
            throw new IllegalArgumentException("syntax error: missing '" + end + "'");
        }
        depth--;
        return out.toString();
    }

    private void part(StringBuilder out, boolean rawEscapes) {
        char each = text.charAt(at);
        if (each == '$') {
            out.append(dollar());
            return;
        }
        at++;
        if (each == '\'' && !rawQuotes) {
            int close = text.indexOf('\'', at);
            if (close < 0) {
                throw new IllegalArgumentException(
                        "unexpected end of statement while looking for matching single-quote");
            }
            out.append(text, at, close);
            at = close + 1;
        } else if (each == '"' && !rawQuotes) {
            quoted(out);
        } else if (each == escape) {
            escaped(out, rawEscapes);
        } else {
            out.append(each);
        }
    }

    private void escaped(StringBuilder out, boolean rawEscapes) {
        if (at == text.length()) {
            if (rawQuotes) {
                out.append(escape);
            }
            return;
        }
        char next = text.charAt(at++);
        if (rawEscapes) {
            // Patterns always use the backslash as their escape character.
            out.append('\\');
        } else if (rawQuotes && next != '$' && next != escape) {
            out.append(escape);
        }
        out.append(next);
    }

    private void quoted(StringBuilder out) {
        while (at < text.length()) {
            char each = text.charAt(at);
            if (each == '$') {
                out.append(dollar());
                continue;
            }
            at++;
            if (each == '"') {
                return;
            }
            if (each == escape && at < text.length()) {
                char next = text.charAt(at++);
                if (next != '"' && next != '$' && next != escape) {
                    out.append(escape);
                }
                out.append(next);
            } else {
                out.append(each);
            }
        }
        throw new IllegalArgumentException("unexpected end of statement while looking for matching double-quote");
    }

    private String dollar() {
        at++;
        if (at == text.length() || text.charAt(at) != '{') {
            String name = name();
            return name.isEmpty() ? "$" : or(variables.apply(name), "");
        }
        at++;
        if (at == text.length()) {
            throw new IllegalArgumentException("syntax error: missing '}'");
        }
        if ("{}:".indexOf(text.charAt(at)) >= 0) {
            throw new IllegalArgumentException("syntax error: bad substitution");
        }
        String name = name();
        if (at == text.length()) {
            throw new IllegalArgumentException("syntax error: missing '}'");
        }
        String value = variables.apply(name);
        char kind = text.charAt(at++);
        return switch (kind) {
            case '}' -> or(value, "");
            case ':' -> {
                char second = at < text.length() ? text.charAt(at++) : '\0';
                if ("+-?".indexOf(second) < 0 || second == 0) {
                    throw unsupported(":" + (second == 0 ? "" : String.valueOf(second)));
                }
                yield orElse(second, name, value == null || value.isEmpty() ? null : value);
            }
            case '+', '-', '?' -> orElse(kind, name, value);
            case '#', '%' -> trimmed(kind, or(value, ""));
            case '/' -> replaced(or(value, ""));
            default -> throw unsupported(String.valueOf(kind));
        };
    }

    private static IllegalArgumentException unsupported(String modifier) {
        return new IllegalArgumentException("unsupported modifier (" + modifier + ") in substitution");
    }

    private static String or(@Nullable String value, String otherwise) {
        return value == null ? otherwise : value;
    }

    private String orElse(char kind, String name, @Nullable String value) {
        String other = until('}', false);
        return switch (kind) {
            case '+' -> value == null ? "" : other;
            case '-' -> or(value, other);
            default -> {
                if (value == null) {
                    throw new IllegalArgumentException(
                            name + ": " + (other.isEmpty() ? "is not allowed to be unset" : other));
                }
                yield value;
            }
        };
    }

    private String trimmed(char kind, String value) {
        boolean longest = at < text.length() && text.charAt(at) == kind;
        at += longest ? 1 : 0;
        String pattern = until('}', true);
        boolean atEnd = kind == '%';
        String source = atEnd ? new StringBuilder(value).reverse().toString() : value;
        BitSet ends = (atEnd ? Glob.ofText(pattern).reversed() : Glob.ofText(pattern)).matchLengths(source);
        int count = longest ? ends.length() - 1 : ends.nextSetBit(0);
        if (count < 0) {
            return value;
        }
        String rest = source.substring(source.offsetByCodePoints(0, count));
        return atEnd ? new StringBuilder(rest).reverse().toString() : rest;
    }

    private String replaced(String value) {
        boolean all = at < text.length() && text.charAt(at) == '/';
        at += all ? 1 : 0;
        Glob pattern = Glob.ofText(until('/', true));
        String replacement = until('}', false);
        StringBuilder out = new StringBuilder();
        int from = 0;
        while (from < value.length()) {
            String rest = value.substring(from);
            int count = pattern.matchLengths(rest).length() - 1;
            if (count > 0) {
                out.append(replacement);
                from += rest.offsetByCodePoints(0, count);
                if (!all) {
                    break;
                }
            } else {
                int letter = value.codePointAt(from);
                out.appendCodePoint(letter);
                from += Character.charCount(letter);
            }
            if (out.length() > LENGTH_MAX) {
                throw new IllegalArgumentException("expanded value is longer than " + LENGTH_MAX + " characters");
            }
        }
        return out.append(value, from, value.length()).toString();
    }

    private String name() {
        int begin = at;
        if (at == text.length()) {
            return "";
        }
        char first = text.charAt(at);
        if (SPECIAL.indexOf(first) >= 0) {
            at++;
        } else if (isDigit(first)) {
            while (at < text.length() && isDigit(text.charAt(at))) {
                at++;
            }
        } else {
            while (at < text.length()
                    && (Character.isLetter(text.charAt(at)) || text.charAt(at) == '_' || isDigit(text.charAt(at)))) {
                at++;
            }
        }
        return text.substring(begin, at);
    }

    private static boolean isDigit(char each) {
        return each >= '0' && each <= '9';
    }
}
