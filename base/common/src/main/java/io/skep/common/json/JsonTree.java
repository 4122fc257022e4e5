package io.skep.common.json;

import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads JSON into maps, lists, strings, decimals, booleans and null.
 *
 * <p>Nesting is limited to {@value #DEPTH_MAX} levels. As in Go, the last of several fields with the same name wins.
 */
public final class JsonTree {
    /** Deeper than any document of Docker's or of a registry. */
    public static final int DEPTH_MAX = 64;

    /** Stands for null while parsing, because the parser's values are not nullable. */
    private static final Object NULL = new Object();

    private JsonTree() {}

    /**
     * Parses a JSON document.
     *
     * @throws IOException if it is invalid; the message has the cause and the position
     */
    public static @Nullable Object read(byte[] text) throws IOException {
        try {
            return unwrap(JsonParser.parse(text, DEPTH_MAX, new PlainValues()));
        } catch (JsonParser.SyntaxException e) {
            throw new IOException(describe(e));
        }
    }

    private static @Nullable Object unwrap(Object value) {
        return NULL.equals(value) ? null : value;
    }

    private static String describe(JsonParser.SyntaxException error) {
        String at = "invalid JSON at byte " + error.offset() + ": ";
        return switch (error.problem()) {
            case TOO_DEEP -> at + "nesting exceeds " + DEPTH_MAX + " levels";
            case EXPECTED_VALUE, INVALID_LITERAL -> at + "expected a value";
            case EXPECTED_NAME -> at + "expected a field name";
            case EXPECTED_COLON -> at + "expected ':'";
            case EXPECTED_OBJECT_END -> at + "expected ',' or '}'";
            case EXPECTED_ARRAY_END -> at + "expected ',' or ']'";
            case UNTERMINATED_STRING -> at + "unterminated string";
            case INVALID_ESCAPE -> at + "invalid escape sequence";
            case EXPECTED_HEX_DIGIT -> at + "expected four hexadecimal digits";
            case EXPECTED_DIGIT -> at + "expected a digit";
            case NUMBER_TOO_LONG -> at + "number is longer than " + JsonParser.NUMBER_LENGTH_MAX + " characters";
            case EXPONENT_OUT_OF_RANGE -> at + "exponent out of range";
            case TRAILING_CONTENT -> "unexpected content after JSON";
        };
    }

    private static final class PlainValues implements JsonParser.ValueFactory<Object> {
        @Override
        public Object string(int offset, String value) {
            return value;
        }

        @Override
        public Object number(int offset, String notation) {
            return new BigDecimal(notation);
        }

        @Override
        public Object literal(int offset, @Nullable Boolean value) {
            return value == null ? NULL : value;
        }

        @Override
        public Object array(int offset, List<Object> elements) {
            List<@Nullable Object> array = new ArrayList<>(elements.size());
            for (Object element : elements) {
                array.add(unwrap(element));
            }
            return array;
        }

        @Override
        public Object object(int offset, List<JsonParser.Field<Object>> fields) {
            Map<String, @Nullable Object> object = new LinkedHashMap<>();
            for (JsonParser.Field<Object> field : fields) {
                object.put(field.name(), unwrap(field.value()));
            }
            return object;
        }
    }
}
