package io.skep.api.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A JSON object of a request, decoded as Go does: keys are case-insensitive, unknown fields are ignored, null equals
 * absent, and a value of the wrong type is rejected with an error that names the field.
 */
public final class JsonIn {
    private final String path;
    private final Map<String, @Nullable Object> fields;

    private JsonIn(String path, Map<String, @Nullable Object> fields) {
        this.path = path;
        this.fields = fields;
    }

    /**
     * Reads an object.
     *
     * @throws ApiException 400 when the text is not one JSON object
     */
    public static JsonIn parse(byte[] text) {
        Object tree = parseTree(text);
        return new JsonIn("", asObject("", tree));
    }

    /** Reads one of Docker's objects from a field of an API record. The path names it in errors. */
    public static JsonIn of(String path, JsonView document) {
        return new JsonIn(path, asObject(path, document.value()));
    }

    /**
     * Reads any JSON value into maps, lists, strings, decimals, booleans and null.
     *
     * @throws ApiException 400 when the text is not one JSON value
     */
    public static @Nullable Object parseTree(byte[] text) {
        if (isBlank(text)) {
            throw new ApiException(400, "got EOF while reading request body");
        }
        try {
            return JsonTree.read(text);
        } catch (IOException e) {
            throw new ApiException(400, String.valueOf(e.getMessage()));
        }
    }

    private static boolean isBlank(byte[] text) {
        for (byte each : text) {
            if (each < 0 || each > ' ') {
                return false;
            }
        }
        return true;
    }

    @SuppressWarnings("unchecked")
    private static Map<String, @Nullable Object> asObject(String path, @Nullable Object value) {
        if (value == null) {
            return new LinkedHashMap<>();
        }
        if (!(value instanceof Map)) {
            throw mismatch(path, value, "object");
        }
        Map<String, @Nullable Object> anyCase = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        anyCase.putAll((Map<String, @Nullable Object>) value);
        return anyCase;
    }

    public static ApiException mismatch(String path, Object value, String wanted) {
        return invalid(JsonMismatchException.wrongType(path, value, wanted));
    }

    static ApiException invalid(JsonMismatchException cause) {
        return new ApiException(400, String.valueOf(cause.getMessage()));
    }

    private String pathOf(String name) {
        return path.isEmpty() ? name : path + "." + name;
    }

    /** Returns the fields, with case-insensitive keys. */
    public Map<String, @Nullable Object> fields() {
        return fields;
    }

    public boolean has(String name) {
        return fields.get(name) != null;
    }

    /** Returns a string field, or an empty string if it is absent. */
    public String text(String name) {
        Object value = fields.get(name);
        if (value == null) {
            return "";
        }
        if (value instanceof String text) {
            return text;
        }
        throw mismatch(pathOf(name), value, "string");
    }

    public boolean flag(String name) {
        Object value = fields.get(name);
        if (value == null) {
            return false;
        }
        if (value instanceof Boolean flag) {
            return flag;
        }
        throw mismatch(pathOf(name), value, "bool");
    }

    /** Returns a signed 64 bit number, 0 when absent. */
    public long number(String name) {
        return integer(name, Long.SIZE, false);
    }

    /** Returns the bits of an unsigned 64 bit number, 0 when absent. */
    public long unsigned(String name) {
        return integer(name, Long.SIZE, true);
    }

    /** Returns the bits of an unsigned 32 bit number, 0 when absent. */
    public int unsigned32(String name) {
        return (int) integer(name, Integer.SIZE, true);
    }

    public int number32(String name) {
        return (int) integer(name, Integer.SIZE, false);
    }

    private long integer(String name, int bits, boolean unsigned) {
        Object value = fields.get(name);
        try {
            return value == null ? 0 : JsonDecoder.integer(value, pathOf(name), bits, unsigned);
        } catch (JsonMismatchException e) {
            throw invalid(e);
        }
    }

    public float ratio(String name) {
        Object value = fields.get(name);
        if (value == null) {
            return 0;
        }
        if (value instanceof BigDecimal decimal) {
            return decimal.floatValue();
        }
        throw mismatch(pathOf(name), value, "number");
    }

    /** Returns a duration given in nanoseconds, zero when absent. */
    public Duration duration(String name) {
        return durationOfNanos(number(name));
    }

    public static Duration durationOfNanos(long nanos) {
        return Duration.newBuilder()
                .setSeconds(nanos / 1_000_000_000L)
                .setNanos((int) (nanos % 1_000_000_000L))
                .build();
    }

    /** Decodes a base64 field; empty if it is absent. */
    public ByteString bytes(String name) {
        String text = text(name);
        try {
            return ByteString.copyFrom(Base64.getDecoder().decode(text.getBytes(StandardCharsets.ISO_8859_1)));
        } catch (IllegalArgumentException e) {
            throw new ApiException(400, "invalid JSON: field " + pathOf(name) + " is not base64");
        }
    }

    /** Returns an object, or null when it is absent or null. */
    @Nullable
    public JsonIn objectOrNull(String name) {
        Object value = fields.get(name);
        return value == null ? null : new JsonIn(pathOf(name), asObject(pathOf(name), value));
    }

    /** Returns an object, an empty one when it is absent. */
    public JsonIn object(String name) {
        return new JsonIn(pathOf(name), asObject(pathOf(name), fields.get(name)));
    }

    /** Calls the reader with the object if it is there. */
    public void ifObject(String name, Consumer<JsonIn> reader) {
        JsonIn object = objectOrNull(name);
        if (object != null) {
            reader.accept(object);
        }
    }

    public List<JsonIn> objects(String name) {
        List<JsonIn> objects = new ArrayList<>();
        int index = 0;
        for (Object element : list(name)) {
            String where = pathOf(name) + "[" + index++ + "]";
            objects.add(new JsonIn(where, asObject(where, element)));
        }
        return objects;
    }

    public List<String> texts(String name) {
        List<String> texts = new ArrayList<>();
        for (Object element : list(name)) {
            if (element == null) {
                texts.add("");
            } else if (element instanceof String text) {
                texts.add(text);
            } else {
                throw mismatch(pathOf(name), element, "array of strings");
            }
        }
        return texts;
    }

    /** Returns a map of strings; its keys keep their case. */
    @SuppressWarnings("unchecked")
    public Map<String, String> map(String name) {
        Object value = fields.get(name);
        if (value == null) {
            return Map.of();
        }
        if (!(value instanceof Map)) {
            throw mismatch(pathOf(name), value, "map of strings");
        }
        Map<String, String> map = new LinkedHashMap<>();
        ((Map<String, @Nullable Object>) value).forEach((key, element) -> {
            if (element == null) {
                map.put(key, "");
            } else if (element instanceof String text) {
                map.put(key, text);
            } else {
                throw mismatch(pathOf(name) + "." + key, element, "string");
            }
        });
        return map;
    }

    /** Returns a field's raw JSON tree. */
    @Nullable
    public Object tree(String name) {
        return fields.get(name);
    }

    public String lowerText(String name) {
        return text(name).toLowerCase(Locale.ROOT);
    }

    @SuppressWarnings("unchecked")
    private List<@Nullable Object> list(String name) {
        Object value = fields.get(name);
        if (value == null) {
            return Collections.emptyList();
        }
        if (!(value instanceof List)) {
            throw mismatch(pathOf(name), value, "array");
        }
        return (List<@Nullable Object>) value;
    }
}
