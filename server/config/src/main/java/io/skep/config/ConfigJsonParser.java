package io.skep.config;

import io.skep.config.ConfigJson.Position;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * An RFC 8259 parser for hand-written files. Unlike the API's JSON reader, it records the line and column of every
 * value and rejects duplicate keys and trailing data. Nesting is limited to {@link #MAXIMUM_DEPTH}.
 */
final class ConfigJsonParser {
    static final int MAXIMUM_DEPTH = 32;

    private static final String END = "the end of the file";

    private final String text;
    private int index;
    private int line = 1;
    private int lineStart;

    private ConfigJsonParser(String text) {
        this.text = text;
    }

    /** A JSON syntax error. */
    static final class SyntaxException extends Exception {
        private final transient Position position;

        SyntaxException(Position position, String message) {
            super(message);
            this.position = position;
        }

        Position position() {
            return position;
        }
    }

    static ConfigJson parse(String text) throws SyntaxException {
        ConfigJsonParser parser = new ConfigJsonParser(text);
        parser.skipSpace();
        ConfigJson value = parser.value(0);
        parser.skipSpace();
        if (parser.index < parser.text.length()) {
            throw parser.error("expected the end of the file, found " + parser.describeNext());
        }
        return value;
    }

    private ConfigJson value(int depth) throws SyntaxException {
        if (depth > MAXIMUM_DEPTH) {
            throw error("nested more than " + MAXIMUM_DEPTH + " levels deep");
        }
        Position position = position();
        return switch (peek()) {
            case '{' -> members(position, depth);
            case '[' -> array(position, depth);
            case '"' -> new ConfigJson.Text(position, string());
            case 't' -> literal("true", new ConfigJson.Bool(position, true));
            case 'f' -> literal("false", new ConfigJson.Bool(position, false));
            case 'n' -> literal("null", new ConfigJson.Null(position));
            case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9' -> new ConfigJson.Numeral(position, number());
            default -> throw error("expected a value, found " + describeNext());
        };
    }

    private ConfigJson members(Position position, int depth) throws SyntaxException {
        List<ConfigJson.Member> members = new ArrayList<>();
        Map<String, Position> seen = new HashMap<>();
        index++;
        skipSpace();
        if (accept('}')) {
            return new ConfigJson.Members(position, List.of());
        }
        do {
            skipSpace();
            Position at = position();
            if (peek() != '"') {
                throw error("expected a key in double quotes, found " + describeNext());
            }
            String name = string();
            Position first = seen.putIfAbsent(name, at);
            if (first != null) {
                throw new SyntaxException(
                        at, "duplicate key \"" + name + "\", first set in line " + first.line() + "; remove one");
            }
            skipSpace();
            expect(':', "after the key \"" + name + "\"");
            skipSpace();
            members.add(new ConfigJson.Member(at, name, value(depth + 1)));
            skipSpace();
        } while (accept(','));
        expect('}', "or a comma");
        return new ConfigJson.Members(position, List.copyOf(members));
    }

    private ConfigJson array(Position position, int depth) throws SyntaxException {
        List<ConfigJson> elements = new ArrayList<>();
        index++;
        skipSpace();
        if (accept(']')) {
            return new ConfigJson.Array(position, List.of());
        }
        do {
            skipSpace();
            elements.add(value(depth + 1));
            skipSpace();
        } while (accept(','));
        expect(']', "or a comma");
        return new ConfigJson.Array(position, List.copyOf(elements));
    }

    private String string() throws SyntaxException {
        StringBuilder result = new StringBuilder();
        index++;
        while (true) {
            char c = peek();
            if (c == '"') {
                index++;
                return result.toString();
            } else if (c == '\\') {
                index++;
                result.append(escape());
            } else if (c < ' ') {
                throw error("unterminated string: found " + describeNext());
            } else {
                result.append(c);
                index++;
            }
        }
    }

    private char escape() throws SyntaxException {
        char c = peek();
        index++;
        return switch (c) {
            case '"', '\\', '/' -> c;
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'n' -> '\n';
            case 'r' -> '\r';
            case 't' -> '\t';
            case 'u' -> unicode();
            default -> {
                index--;
                throw error("invalid escape \\" + c + "; write a backslash as \\\\");
            }
        };
    }

    private char unicode() throws SyntaxException {
        int value = 0;
        for (int i = 0; i < 4; i++) {
            int digit = Character.digit(peek(), 16);
            if (digit < 0) {
                throw error("expected four hexadecimal digits after \\u, found " + describeNext());
            }
            value = value * 16 + digit;
            index++;
        }
        return (char) value;
    }

    private String number() throws SyntaxException {
        int start = index;
        accept('-');
        if (!accept('0')) {
            digits();
        }
        if (accept('.')) {
            digits();
        }
        if (accept('e') || accept('E')) {
            if (!accept('+')) {
                accept('-');
            }
            digits();
        }
        return text.substring(start, index);
    }

    private void digits() throws SyntaxException {
        int start = index;
        while (peek() >= '0' && peek() <= '9') {
            index++;
        }
        if (index == start) {
            throw error("expected a digit, found " + describeNext());
        }
    }

    private ConfigJson literal(String word, ConfigJson value) throws SyntaxException {
        if (!text.startsWith(word, index)) {
            throw error(
                    "expected true, false, null, a number, a string, an array or an object, found " + describeNext());
        }
        index += word.length();
        return value;
    }

    private void skipSpace() {
        while (index < text.length()) {
            char c = text.charAt(index);
            if (c == '\n') {
                line++;
                lineStart = index + 1;
            } else if (c != ' ' && c != '\t' && c != '\r') {
                return;
            }
            index++;
        }
    }

    private void expect(char c, String context) throws SyntaxException {
        if (!accept(c)) {
            throw error("expected '" + c + "' " + context + ", found " + describeNext());
        }
    }

    private boolean accept(char c) {
        if (index < text.length() && text.charAt(index) == c) {
            index++;
            return true;
        }
        return false;
    }

    /** Returns the next character, or NUL at the end: NUL is no part of any token, so it ends all of them. */
    private char peek() {
        return index < text.length() ? text.charAt(index) : '\0';
    }

    private String describeNext() {
        if (index >= text.length()) {
            return END;
        }
        char c = text.charAt(index);
        if (c == '\n' || c == '\r') {
            return "the end of the line";
        }
        return c < ' ' ? String.format("the character U+%04X", (int) c) : "'" + c + "'";
    }

    private Position position() {
        return new Position(line, index - lineStart + 1);
    }

    private SyntaxException error(String message) {
        return new SyntaxException(position(), message);
    }
}
