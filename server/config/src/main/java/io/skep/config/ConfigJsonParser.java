package io.skep.config;

import io.skep.common.json.JsonParser;
import io.skep.config.ConfigJson.Position;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Parses a hand-written JSON file. Unlike the API's JSON reader, it gives the line and column of every value and error,
 * and rejects duplicate keys. Nesting is limited to {@link #MAXIMUM_DEPTH}.
 */
final class ConfigJsonParser implements JsonParser.ValueFactory<ConfigJson> {
    static final int MAXIMUM_DEPTH = 32;

    private final byte[] bytes;

    // Both are indexed by byte offset, and have an entry for the end of the file.
    private final int[] lines;
    private final int[] columns;

    private @Nullable SyntaxException duplicateKey;

    private ConfigJsonParser(String text) {
        bytes = text.getBytes(StandardCharsets.UTF_8);
        lines = new int[bytes.length + 1];
        columns = new int[bytes.length + 1];
        lines[0] = 1;
        columns[0] = 1;
        for (int i = 0; i < bytes.length; i++) {
            boolean continuation = (bytes[i] & 0xc0) == 0x80;
            lines[i + 1] = lines[i] + (bytes[i] == '\n' ? 1 : 0);
            columns[i + 1] = bytes[i] == '\n' ? 1 : columns[i] + (continuation ? 0 : 1);
        }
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
        ConfigJson value;
        try {
            value = JsonParser.parse(parser.bytes, MAXIMUM_DEPTH, parser);
        } catch (JsonParser.SyntaxException e) {
            // A misspelt literal is reported where it starts.
            int offset = e.offset()
                    - (e.problem() == JsonParser.Problem.INVALID_LITERAL
                            ? e.preceding().length()
                            : 0);
            throw new SyntaxException(parser.position(offset), describe(e, parser.describeCharacter(offset)));
        }
        if (parser.duplicateKey != null) {
            throw parser.duplicateKey;
        }
        return value;
    }

    @Override
    public ConfigJson string(int offset, String value) {
        return new ConfigJson.Text(position(offset), value);
    }

    @Override
    public ConfigJson number(int offset, String notation) {
        return new ConfigJson.Numeral(position(offset), notation);
    }

    @Override
    public ConfigJson literal(int offset, @Nullable Boolean value) {
        return value == null ? new ConfigJson.Null(position(offset)) : new ConfigJson.Bool(position(offset), value);
    }

    @Override
    public ConfigJson array(int offset, List<ConfigJson> elements) {
        return new ConfigJson.Array(position(offset), List.copyOf(elements));
    }

    @Override
    public ConfigJson object(int offset, List<JsonParser.Field<ConfigJson>> fields) {
        List<ConfigJson.Member> members = new ArrayList<>();
        Map<String, Position> seen = new HashMap<>();
        for (JsonParser.Field<ConfigJson> field : fields) {
            Position at = position(field.offset());
            Position first = seen.putIfAbsent(field.name(), at);
            if (first != null && duplicateKey == null) {
                duplicateKey = new SyntaxException(
                        at,
                        "duplicate key \"" + field.name() + "\", first set in line " + first.line() + "; remove one");
            }
            members.add(new ConfigJson.Member(at, field.name(), field.value()));
        }
        return new ConfigJson.Members(position(offset), List.copyOf(members));
    }

    private Position position(int offset) {
        return new Position(lines[offset], columns[offset]);
    }

    private static String describe(JsonParser.SyntaxException error, String found) {
        return switch (error.problem()) {
            case TOO_DEEP -> "nested more than " + MAXIMUM_DEPTH + " levels deep";
            case EXPECTED_VALUE -> "expected a value, found " + found;
            case INVALID_LITERAL ->
                "expected true, false, null, a number, a string, an array or an object, found " + found;
            case EXPECTED_NAME -> "expected a key in double quotes, found " + found;
            case EXPECTED_COLON -> "expected ':' after the key \"" + error.preceding() + "\", found " + found;
            case EXPECTED_OBJECT_END -> "expected '}' or a comma, found " + found;
            case EXPECTED_ARRAY_END -> "expected ']' or a comma, found " + found;
            case UNTERMINATED_STRING -> "unterminated string: found " + found;
            case INVALID_ESCAPE ->
                "invalid escape "
                        + (found.startsWith("'") ? "\\" + found.substring(1, found.length() - 1) : "before " + found)
                        + "; write a backslash as \\\\";
            case EXPECTED_HEX_DIGIT -> "expected four hexadecimal digits after \\u, found " + found;
            case EXPECTED_DIGIT -> "expected a digit, found " + found;
            case NUMBER_TOO_LONG, EXPONENT_OUT_OF_RANGE -> "the number is too large";
            case TRAILING_CONTENT -> "expected the end of the file, found " + found;
        };
    }

    private String describeCharacter(int offset) {
        if (offset >= bytes.length) {
            return "the end of the file";
        }
        int character = new String(bytes, offset, bytes.length - offset, StandardCharsets.UTF_8).codePointAt(0);
        if (character == '\n' || character == '\r') {
            return "the end of the line";
        }
        return character < ' '
                ? String.format("the character U+%04X", character)
                : "'" + Character.toString(character) + "'";
    }
}
