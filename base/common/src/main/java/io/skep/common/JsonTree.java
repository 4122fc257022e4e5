package io.skep.common;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A strict RFC 8259 parser that produces maps, lists, strings, decimals, booleans and null.
 *
 * <p>Strings have no length limit. Nesting is limited to {@value #DEPTH_MAX} levels and numbers to
 * {@value #NUMBER_LENGTH_MAX} characters. As in Go, the last of several fields with the same name wins, and invalid
 * Unicode becomes U+FFFD.
 */
public final class JsonTree {
    /** Deeper than any document of Docker's or of a registry. */
    public static final int DEPTH_MAX = 64;

    private static final int NUMBER_LENGTH_MAX = 1000;
    private static final byte[] REPLACEMENT_CHARACTER = "\uFFFD".getBytes(StandardCharsets.UTF_8);

    private final byte[] text;
    private int index;

    private JsonTree(byte[] text) {
        this.text = text;
    }

    /**
     * Reads a text that is one value.
     *
     * @throws IOException when it is not; the message says what is wrong and where
     */
    public static @Nullable Object read(byte[] text) throws IOException {
        JsonTree tree = new JsonTree(text);
        Object value = tree.value(0);
        tree.skipSpace();
        if (tree.index < text.length) {
            throw new IOException("unexpected content after JSON");
        }
        return value;
    }

    private @Nullable Object value(int depth) throws IOException {
        if (depth > DEPTH_MAX) {
            throw syntaxError("nesting exceeds " + DEPTH_MAX + " levels");
        }
        skipSpace();
        return switch (peek()) {
            case '{' -> object(depth);
            case '[' -> array(depth);
            case '"' -> string();
            case 't' -> literal("true", true);
            case 'f' -> literal("false", false);
            case 'n' -> literal("null", null);
            default -> number();
        };
    }

    private Map<String, @Nullable Object> object(int depth) throws IOException {
        Map<String, @Nullable Object> object = new LinkedHashMap<>();
        index++;
        skipSpace();
        if (accept('}')) {
            return object;
        }
        do {
            skipSpace();
            if (peek() != '"') {
                throw syntaxError("expected a field name");
            }
            String name = string();
            skipSpace();
            if (!accept(':')) {
                throw syntaxError("expected ':'");
            }
            object.put(name, value(depth + 1));
            skipSpace();
        } while (accept(','));
        if (!accept('}')) {
            throw syntaxError("expected ',' or '}'");
        }
        return object;
    }

    private List<@Nullable Object> array(int depth) throws IOException {
        List<@Nullable Object> array = new ArrayList<>();
        index++;
        skipSpace();
        if (accept(']')) {
            return array;
        }
        do {
            array.add(value(depth + 1));
            skipSpace();
        } while (accept(','));
        if (!accept(']')) {
            throw syntaxError("expected ',' or ']'");
        }
        return array;
    }

    private @Nullable Object literal(String word, @Nullable Object value) throws IOException {
        for (int i = 0; i < word.length(); i++) {
            if (!accept(word.charAt(i))) {
                throw syntaxError("expected a value");
            }
        }
        return value;
    }

    private String string() throws IOException {
        int start = ++index;
        skipPlain();
        if (peek() == '"') {
            return new String(text, start, index++ - start, StandardCharsets.UTF_8);
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write(text, start, index - start);
        while (accept('\\')) {
            bytes.writeBytes(escaped());
            start = index;
            skipPlain();
            bytes.write(text, start, index - start);
        }
        if (!accept('"')) {
            throw syntaxError("unterminated string");
        }
        return bytes.toString(StandardCharsets.UTF_8);
    }

    /** Goes on to what ends a run of characters that stand for themselves. */
    private void skipPlain() {
        while (index < text.length && text[index] != '"' && text[index] != '\\' && (text[index] & 0xff) >= ' ') {
            index++;
        }
    }

    private byte[] escaped() throws IOException {
        int letter = peek();
        index++;
        return switch (letter) {
            case '"', '\\', '/' -> new byte[] {(byte) letter};
            case 'b' -> new byte[] {'\b'};
            case 'f' -> new byte[] {'\f'};
            case 'n' -> new byte[] {'\n'};
            case 'r' -> new byte[] {'\r'};
            case 't' -> new byte[] {'\t'};
            case 'u' -> character();
            default -> {
                index--;
                throw syntaxError("invalid escape sequence");
            }
        };
    }

    /** Reads the digits of a character, and those of the second half of one that has two. */
    private byte[] character() throws IOException {
        char first = digits();
        if (!Character.isSurrogate(first)) {
            return Character.toString(first).getBytes(StandardCharsets.UTF_8);
        }
        int before = index;
        if (Character.isHighSurrogate(first) && accept('\\') && accept('u')) {
            char second = digits();
            if (Character.isLowSurrogate(second)) {
                return Character.toString(Character.toCodePoint(first, second)).getBytes(StandardCharsets.UTF_8);
            }
        }
        index = before;
        return REPLACEMENT_CHARACTER;
    }

    private char digits() throws IOException {
        int value = 0;
        for (int i = 0; i < 4; i++) {
            int digit = Character.digit(peek(), 16);
            if (digit < 0) {
                throw syntaxError("expected four hexadecimal digits");
            }
            value = value * 16 + digit;
            index++;
        }
        return (char) value;
    }

    private BigDecimal number() throws IOException {
        int start = index;
        accept('-');
        boolean valid = accept('0') || skipDigits();
        valid = valid && (!accept('.') || skipDigits());
        if (valid && (accept('e') || accept('E'))) {
            if (!accept('+')) {
                accept('-');
            }
            valid = skipDigits();
        }
        if (!valid) {
            throw syntaxError(index == start ? "expected a value" : "expected a digit");
        }
        if (index - start > NUMBER_LENGTH_MAX) {
            throw syntaxError("number is longer than " + NUMBER_LENGTH_MAX + " characters");
        }
        try {
            return new BigDecimal(new String(text, start, index - start, StandardCharsets.US_ASCII));
        } catch (NumberFormatException e) {
            throw syntaxError("exponent out of range");
        }
    }

    private boolean skipDigits() {
        int start = index;
        while (peek() >= '0' && peek() <= '9') {
            index++;
        }
        return index > start;
    }

    private void skipSpace() {
        while (index < text.length
                && (text[index] == ' ' || text[index] == '\n' || text[index] == '\r' || text[index] == '\t')) {
            index++;
        }
    }

    private boolean accept(char wanted) {
        if (peek() != wanted) {
            return false;
        }
        index++;
        return true;
    }

    /** Returns the next byte, or -1 at the end. */
    private int peek() {
        return index < text.length ? text[index] & 0xff : -1;
    }

    private IOException syntaxError(String what) {
        return new IOException("invalid JSON at byte " + index + ": " + what);
    }
}
