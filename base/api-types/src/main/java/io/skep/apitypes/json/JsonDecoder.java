package io.skep.apitypes.json;

import static io.skep.apitypes.json.JsonMismatchException.wrongType;

import com.google.protobuf.ByteString;
import io.skep.common.json.JsonView;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads API records from parsed JSON, as Go does: names are case-insensitive, unknown fields are ignored, and null
 * equals absent. An absent field is null if it is nullable, and otherwise empty, so a response of the previous release
 * can be read too.
 */
public final class JsonDecoder {
    private JsonDecoder() {}

    public static <T> T read(Class<T> type, JsonView json) throws JsonMismatchException {
        return type.cast(value(type, json.value(), "", false));
    }

    public static <T> List<T> readList(Class<T> type, JsonView json) throws JsonMismatchException {
        return list(type, json.value(), "").stream().map(type::cast).toList();
    }

    /** Returns the bits of a number, which must be an integer of that size. An absent one is 0. */
    public static long integer(@Nullable Object json, String path, int bits, boolean unsigned)
            throws JsonMismatchException {
        BigDecimal decimal = as(BigDecimal.class, json, BigDecimal.ZERO, path, "number");
        // Reject huge exponents, which would expand to that many digits.
        if ((decimal.scale() > 0 && decimal.stripTrailingZeros().scale() > 0) || decimal.scale() < -20) {
            throw new JsonMismatchException(path, "is not an integer in range");
        }
        BigInteger integer = decimal.toBigInteger();
        BigInteger limit = BigInteger.ONE.shiftLeft(unsigned ? bits : bits - 1);
        BigInteger least = unsigned ? BigInteger.ZERO : limit.negate();
        if (integer.compareTo(least) < 0 || integer.compareTo(limit) >= 0) {
            throw new JsonMismatchException(
                    path,
                    "is out of range (" + integer + "); expected " + least + " to " + limit.subtract(BigInteger.ONE));
        }
        return integer.longValue();
    }

    private static Object value(Type type, @Nullable Object json, String path, boolean unsigned)
            throws JsonMismatchException {
        if (type instanceof ParameterizedType generic) {
            Type[] arguments = generic.getActualTypeArguments();
            return generic.getRawType().equals(List.class)
                    ? list(arguments[0], json, path)
                    : map(arguments[1], json, path);
        }
        Class<?> plain = (Class<?>) type;
        if (plain == JsonView.class) {
            return new JsonView(json);
        } else if (plain.isRecord()) {
            return record(plain, json, path);
        } else if (plain == boolean.class || plain == Boolean.class) {
            return as(Boolean.class, json, false, path, "bool");
        } else if (plain == int.class || plain == Integer.class) {
            return (int) integer(json, path, Integer.SIZE, unsigned);
        } else if (plain == long.class || plain == Long.class) {
            return integer(json, path, Long.SIZE, unsigned);
        } else if (plain == double.class || plain == Double.class) {
            return as(BigDecimal.class, json, BigDecimal.ZERO, path, "number").doubleValue();
        } else if (plain == float.class || plain == Float.class) {
            return as(BigDecimal.class, json, BigDecimal.ZERO, path, "number").floatValue();
        }
        return fromText(plain, as(String.class, json, "", path, "string"), path);
    }

    private static Object fromText(Class<?> type, String text, String path) throws JsonMismatchException {
        if (type == String.class) {
            return text;
        } else if (type.isEnum()) {
            Object constant = JsonEnums.find(type, text);
            if (constant == null) {
                throw new JsonMismatchException(path, "is not one of " + String.join(", ", JsonEnums.names(type)));
            }
            return constant;
        } else if (type == Instant.class) {
            try {
                return text.isEmpty() || text.equals(JsonEncoder.ZERO_TIME) ? Instant.EPOCH : Instant.parse(text);
            } catch (DateTimeParseException _) {
                throw new JsonMismatchException(path, "is not an RFC 3339 time");
            }
        } else if (type == ByteString.class) {
            try {
                return ByteString.copyFrom(Base64.getDecoder().decode(text));
            } catch (IllegalArgumentException _) {
                throw new JsonMismatchException(path, "is not base64");
            }
        }
        throw new IllegalArgumentException("field " + path + " has the unsupported type " + type.getName());
    }

    private static Object record(Class<?> type, @Nullable Object json, String path) throws JsonMismatchException {
        Map<?, ?> object = as(Map.class, json, Map.of(), path, "object");
        Map<String, @Nullable Object> anyCase = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        for (Map.Entry<?, ?> entry : object.entrySet()) {
            anyCase.put((String) entry.getKey(), entry.getValue());
        }
        List<JsonField> fields = JsonField.of(type);
        @Nullable Object[] values = new Object[fields.size()];
        for (int i = 0; i < values.length; i++) {
            JsonField field = fields.get(i);
            Object value = anyCase.get(field.name());
            if (value != null || !field.nullable()) {
                values[i] = value(
                        field.type(),
                        value,
                        path.isEmpty() ? field.name() : path + "." + field.name(),
                        field.unsigned());
            }
        }
        return JsonField.construct(type, values);
    }

    private static List<@Nullable Object> list(Type type, @Nullable Object json, String path)
            throws JsonMismatchException {
        // In a series of samples, null is a gap and not zero.
        boolean keepsNull = type instanceof Class<?> plain && Number.class.isAssignableFrom(plain);
        List<@Nullable Object> list = new ArrayList<>();
        for (Object element : as(List.class, json, List.of(), path, "array")) {
            list.add(element == null && keepsNull ? null : value(type, element, path + "[" + list.size() + "]", false));
        }
        return Collections.unmodifiableList(list);
    }

    private static Map<String, Object> map(Type type, @Nullable Object json, String path) throws JsonMismatchException {
        Map<?, ?> object = as(Map.class, json, Map.of(), path, type.equals(String.class) ? "map of strings" : "object");
        Map<String, Object> map = new LinkedHashMap<>();
        for (Map.Entry<?, ?> entry : object.entrySet()) {
            map.put((String) entry.getKey(), value(type, entry.getValue(), path + "." + entry.getKey(), false));
        }
        return Collections.unmodifiableMap(map);
    }

    private static <T> T as(Class<T> type, @Nullable Object json, T absent, String path, String wanted)
            throws JsonMismatchException {
        if (json == null) {
            return absent;
        }
        if (!type.isInstance(json)) {
            throw wrongType(path, json, wanted);
        }
        return type.cast(json);
    }
}
