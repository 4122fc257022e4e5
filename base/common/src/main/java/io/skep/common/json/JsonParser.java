package io.skep.common.json;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A strict RFC 8259 parser that builds values of any type {@code V}. {@link JsonTree} uses it for maps and lists.
 *
 * <p>Strings have no length limit; numbers are limited to {@value #NUMBER_LENGTH_MAX} characters. As in Go, invalid
 * Unicode becomes U+FFFD. All offsets count bytes from the start of the text.
 */
public final class JsonParser<V> {
    public static final int NUMBER_LENGTH_MAX = 1000;

    private static final byte[] REPLACEMENT_CHARACTER = "\uFFFD".getBytes(StandardCharsets.UTF_8);

    private final byte[] text;
    private final int depthMax;
    private final ValueFactory<V> factory;
    private int index;

    /** Creates the values, innermost first. */
    public interface ValueFactory<V> {
        V string(int offset, String value);

        /** Creates a number from its notation; throws {@link NumberFormatException} if the exponent is too large. */
        V number(int offset, String notation);

        /** Creates {@code true}, {@code false} or {@code null}. */
        V literal(int offset, @Nullable Boolean value);

        V array(int offset, List<V> elements);

        /** Creates an object from its fields in source order, including those with duplicate names. */
        V object(int offset, List<Field<V>> fields);
    }

    /** A field of an object, with the offset of its name. */
    public record Field<V>(int offset, String name, V value) {}

    /** The kinds of syntax errors. Callers word them for their audience. */
    public enum Problem {
        TOO_DEEP,
        EXPECTED_VALUE,
        INVALID_LITERAL,
        EXPECTED_NAME,
        EXPECTED_COLON,
        EXPECTED_OBJECT_END,
        EXPECTED_ARRAY_END,
        UNTERMINATED_STRING,
        INVALID_ESCAPE,
        EXPECTED_HEX_DIGIT,
        EXPECTED_DIGIT,
        NUMBER_TOO_LONG,
        EXPONENT_OUT_OF_RANGE,
        TRAILING_CONTENT
    }

    /** A syntax error and its offset. */
    public static final class SyntaxException extends Exception {
        private final int offset;
        private final Problem problem;
        private final String preceding;

        private SyntaxException(int offset, Problem problem, String preceding) {
            super(problem + " at byte " + offset);
            this.offset = offset;
            this.problem = problem;
            this.preceding = preceding;
        }

        public int offset() {
            return offset;
        }

        public Problem problem() {
            return problem;
        }

        /** Returns the name before a missing colon, or the valid start of an invalid literal; otherwise empty. */
        public String preceding() {
            return preceding;
        }
    }

    private JsonParser(byte[] text, int depthMax, ValueFactory<V> factory) {
        this.text = text;
        this.depthMax = depthMax;
        this.factory = factory;
    }

    /** Parses UTF-8 text that is exactly one value, nested at most {@code depthMax} levels deep. */
    public static <V> V parse(byte[] text, int depthMax, ValueFactory<V> factory) throws SyntaxException {
        JsonParser<V> parser = new JsonParser<>(text, depthMax, factory);
        V value = parser.value(0);
        parser.skipSpace();
        if (parser.index < text.length) {
            throw parser.syntaxError(Problem.TRAILING_CONTENT);
        }
        return value;
    }

    private V value(int depth) throws SyntaxException {
        if (depth > depthMax) {
            throw syntaxError(Problem.TOO_DEEP);
        }
        skipSpace();
        int start = index;
        return switch (peek()) {
            case '{' -> factory.object(start, object(depth));
            case '[' -> factory.array(start, array(depth));
            case '"' -> factory.string(start, string());
            case 't' -> literal("true", true);
            case 'f' -> literal("false", false);
            case 'n' -> literal("null", null);
            default -> number();
        };
    }

    private List<Field<V>> object(int depth) throws SyntaxException {
        List<Field<V>> object = new ArrayList<>();
        index++;
        skipSpace();
        if (accept('}')) {
            return object;
        }
        do {
            skipSpace();
            if (peek() != '"') {
                throw syntaxError(Problem.EXPECTED_NAME);
            }
            int start = index;
            String name = string();
            skipSpace();
            if (!accept(':')) {
                throw new SyntaxException(index, Problem.EXPECTED_COLON, name);
            }
            object.add(new Field<>(start, name, value(depth + 1)));
            skipSpace();
        } while (accept(','));
        if (!accept('}')) {
            throw syntaxError(Problem.EXPECTED_OBJECT_END);
        }
        return object;
    }

    private List<V> array(int depth) throws SyntaxException {
        List<V> array = new ArrayList<>();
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
            throw syntaxError(Problem.EXPECTED_ARRAY_END);
        }
        return array;
    }

    private V literal(String word, @Nullable Boolean value) throws SyntaxException {
        int start = index;
        for (int i = 0; i < word.length(); i++) {
            if (!accept(word.charAt(i))) {
                throw new SyntaxException(index, Problem.INVALID_LITERAL, word.substring(0, i));
            }
        }
        return factory.literal(start, value);
    }

    private String string() throws SyntaxException {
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
            throw syntaxError(Problem.UNTERMINATED_STRING);
        }
        return bytes.toString(StandardCharsets.UTF_8);
    }

    /** Skips characters up to the next quote, backslash or control character. */
    private void skipPlain() {
        while (index < text.length && text[index] != '"' && text[index] != '\\' && (text[index] & 0xff) >= ' ') {
            index++;
        }
    }

    private byte[] escaped() throws SyntaxException {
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
                throw syntaxError(Problem.INVALID_ESCAPE);
            }
        };
    }

    /** Reads the digits of a Unicode escape, and the second half if it starts a surrogate pair. */
    private byte[] character() throws SyntaxException {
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

    private char digits() throws SyntaxException {
        int value = 0;
        for (int i = 0; i < 4; i++) {
            int digit = Character.digit(peek(), 16);
            if (digit < 0) {
                throw syntaxError(Problem.EXPECTED_HEX_DIGIT);
            }
            value = value * 16 + digit;
            index++;
        }
        return (char) value;
    }

    private V number() throws SyntaxException {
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
            throw syntaxError(index == start ? Problem.EXPECTED_VALUE : Problem.EXPECTED_DIGIT);
        }
        if (index - start > NUMBER_LENGTH_MAX) {
            throw syntaxError(Problem.NUMBER_TOO_LONG);
        }
        try {
            return factory.number(start, new String(text, start, index - start, StandardCharsets.US_ASCII));
        } catch (NumberFormatException e) {
            throw syntaxError(Problem.EXPONENT_OUT_OF_RANGE);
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

    private SyntaxException syntaxError(Problem problem) {
        return new SyntaxException(index, problem, "");
    }
}
