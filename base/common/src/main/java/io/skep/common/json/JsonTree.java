package io.skep.common.json;

import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import java.io.IOException;
import java.io.StringReader;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads strict JSON (RFC 8259) into maps, lists, strings, decimals, booleans and null.
 *
 * <p>Strings have no length limit. As in Go, invalid Unicode becomes U+FFFD, and the last of several fields with the
 * same name wins.
 */
public final class JsonTree {
    /** Deeper than any document of Docker's or of a registry. */
    public static final int DEPTH_MAX = 64;

    public static final int NUMBER_LENGTH_MAX = 1000;

    private JsonTree() {}

    /** Parses UTF-8 text that is exactly one value. */
    public static @Nullable Object read(byte[] text) throws InvalidJsonException {
        return read(new String(text, StandardCharsets.UTF_8), DEPTH_MAX);
    }

    /** Parses exactly one value, nested at most {@code depthMax} levels deep. */
    public static @Nullable Object read(String text, int depthMax) throws InvalidJsonException {
        JsonReader reader = new JsonReader(new StringReader(wellFormed(text)));
        reader.setStrictness(Strictness.STRICT);
        reader.setNestingLimit(depthMax);
        Object value;
        try {
            value = value(reader);
        } catch (IOException | NumberFormatException e) {
            throw InvalidJsonException.of(text, reader, e);
        }
        try {
            var _ = reader.peek();
        } catch (IOException _) {
            throw InvalidJsonException.trailingContent(text, reader);
        }
        return value;
    }

    private static @Nullable Object value(JsonReader reader) throws IOException {
        return switch (reader.peek()) {
            case BEGIN_OBJECT -> {
                Map<String, @Nullable Object> object = new LinkedHashMap<>();
                for (reader.beginObject(); reader.hasNext(); ) {
                    object.put(reader.nextName(), value(reader));
                }
                reader.endObject();
                yield object;
            }
            case BEGIN_ARRAY -> {
                List<@Nullable Object> array = new ArrayList<>();
                for (reader.beginArray(); reader.hasNext(); ) {
                    array.add(value(reader));
                }
                reader.endArray();
                yield array;
            }
            case STRING -> reader.nextString();
            case NUMBER -> number(reader.nextString());
            case BOOLEAN -> reader.nextBoolean();
            default -> {
                reader.nextNull();
                yield null;
            }
        };
    }

    private static BigDecimal number(String notation) {
        if (notation.length() > NUMBER_LENGTH_MAX) {
            throw new NumberFormatException();
        }
        return new BigDecimal(notation);
    }

    /** Replaces the escapes of unpaired surrogates, which Python's clients send and the reader would reject. */
    private static String wellFormed(String text) {
        if (!text.contains("\\ud") && !text.contains("\\uD")) {
            return text;
        }
        return Pattern.compile("(\\\\\\\\|\\\\u(?i:d[89ab]..)\\\\u(?i:d[c-f]..))|\\\\u(?i:d[89a-f]\\p{XDigit}{2})")
                .matcher(text)
                .replaceAll(escape -> escape.group(1) != null ? "$1" : "\\\\ufffd");
    }
}
