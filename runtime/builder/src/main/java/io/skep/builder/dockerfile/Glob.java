package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * A wildcard pattern with {@code *} and {@code ?}, for paths (where only {@code **} matches a slash) or for arbitrary
 * text. Matching simulates an NFA, so its cost is bounded by the pattern length times the text length.
 */
public final class Glob {
    /** A pattern element that matches one or more characters, or none. */
    private sealed interface Token {
        record Literal(int letter) implements Token {}

        record AnyCharacter(boolean slash) implements Token {}

        record AnySequence(boolean slash) implements Token {}

        /** Matches the empty string or any text that ends with a slash. */
        record AnyDirectories() implements Token {}

        record Range(boolean negated, List<int[]> ranges) implements Token {
            boolean has(int letter) {
                return letter != '/'
                        && negated != ranges.stream().anyMatch(range -> range[0] <= letter && letter <= range[1]);
            }
        }
    }

    private final List<Token> parts;

    private Glob(List<Token> parts) {
        this.parts = List.copyOf(parts);
    }

    /**
     * Parses a path pattern with {@code *}, {@code ?}, {@code [a-z]}, {@code **} and backslash escapes.
     *
     * @throws IllegalArgumentException if the pattern is invalid
     */
    public static Glob ofPath(String pattern) {
        List<Token> parts = new ArrayList<>();
        int[] letters = pattern.codePoints().toArray();
        int at = 0;
        while (at < letters.length) {
            int letter = letters[at++];
            if (letter == '*' && at < letters.length && letters[at] == '*') {
                at++;
                if (at < letters.length && letters[at] == '/') {
                    at++;
                }
                parts.add(at == letters.length ? new Token.AnySequence(true) : new Token.AnyDirectories());
            } else if (letter == '[') {
                at = range(letters, at, parts);
            } else if (letter == '\\') {
                if (at == letters.length) {
                    throw new IllegalArgumentException("syntax error in pattern");
                }
                parts.add(new Token.Literal(letters[at++]));
            } else {
                parts.add(simple(letter, false));
            }
        }
        return new Glob(parts);
    }

    /** Parses a shell pattern for arbitrary text, as in {@code ${name#pattern}}. */
    static Glob ofText(String pattern) {
        List<Token> parts = new ArrayList<>();
        int[] letters = pattern.codePoints().toArray();
        for (int i = 0; i < letters.length; i++) {
            if (letters[i] == '\\' && i + 1 < letters.length) {
                parts.add(new Token.Literal(letters[++i]));
            } else {
                parts.add(simple(letters[i], true));
            }
        }
        return new Glob(parts);
    }

    /** Returns the pattern that matches the reversed text. */
    Glob reversed() {
        return new Glob(parts.reversed());
    }

    private static Token simple(int letter, boolean slash) {
        return switch (letter) {
            case '*' -> new Token.AnySequence(slash);
            case '?' -> new Token.AnyCharacter(slash);
            default -> new Token.Literal(letter);
        };
    }

    private static int range(int[] letters, int begin, List<Token> parts) {
        int at = begin;
        boolean negated = at < letters.length && letters[at] == '^';
        at += negated ? 1 : 0;
        List<int[]> ranges = new ArrayList<>();
        while (at < letters.length && (letters[at] != ']' || ranges.isEmpty())) {
            at += letters[at] == '\\' && at + 1 < letters.length ? 1 : 0;
            int from = letters[at++];
            int to = from;
            if (at + 1 < letters.length && letters[at] == '-' && letters[at + 1] != ']') {
                to = letters[at + 1];
                at += 2;
            }
            ranges.add(new int[] {from, to});
        }
        if (at == letters.length) {
            throw new IllegalArgumentException("syntax error in pattern");
        }
        parts.add(new Token.Range(negated, ranges));
        return at + 1;
    }

    /** Returns whether a text contains wildcards. */
    public static boolean isPattern(String text) {
        return text.indexOf('*') >= 0 || text.indexOf('?') >= 0 || text.indexOf('[') >= 0;
    }

    /** Returns whether the pattern matches the whole text. */
    public boolean matches(String text) {
        return matchLengths(text).get(text.codePointCount(0, text.length()));
    }

    /** Returns the lengths, in code points, of the text's prefixes that match. */
    BitSet matchLengths(String text) {
        BitSet ends = new BitSet();
        BitSet now = new BitSet(parts.size() + 1);
        reach(now, 0);
        int count = 0;
        int at = 0;
        while (true) {
            if (now.get(parts.size())) {
                ends.set(count);
            }
            if (at == text.length() || now.isEmpty()) {
                return ends;
            }
            int letter = text.codePointAt(at);
            BitSet after = new BitSet(parts.size() + 1);
            for (int i = now.nextSetBit(0); i >= 0 && i < parts.size(); i = now.nextSetBit(i + 1)) {
                step(i, letter, after);
            }
            now = after;
            at += Character.charCount(letter);
            count++;
        }
    }

    private void step(int index, int letter, BitSet after) {
        switch (parts.get(index)) {
            case Token.Literal wanted when wanted.letter() == letter -> reach(after, index + 1);
            case Token.AnyCharacter any when any.slash() || letter != '/' -> reach(after, index + 1);
            case Token.Range range when range.has(letter) -> reach(after, index + 1);
            case Token.AnySequence many when many.slash() || letter != '/' -> reach(after, index);
            case Token.AnyDirectories _ -> {
                after.set(index);
                if (letter == '/') {
                    reach(after, index + 1);
                }
            }
            default -> {
                // No transition from this state.
            }
        }
    }

    /** Adds an NFA state, and the states reachable from it through tokens that match the empty string. */
    private void reach(BitSet set, int index) {
        int at = index;
        set.set(at);
        while (at < parts.size()
                && (parts.get(at) instanceof Token.AnySequence || parts.get(at) instanceof Token.AnyDirectories)) {
            set.set(++at);
        }
    }
}
