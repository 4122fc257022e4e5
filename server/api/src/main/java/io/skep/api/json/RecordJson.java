package io.skep.api.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor.JavaType;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.TimeParameters;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.engine.record.Empty;
import io.skep.engine.record.Json;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Maps the engine's protobuf records to and from Docker API JSON, driven by their descriptors and the options in
 * {@code json.proto}. A new field needs no code here.
 *
 * <p>Decoding follows Go: names are case-insensitive and null equals absent. Unknown fields, and fields newer than the
 * client's API version, are ignored. A Docker field that this engine does not support is rejected with an error that
 * names it.
 */
public final class RecordJson {
    private static final Base64.Encoder BASE64 = Base64.getEncoder();

    private RecordJson() {}

    // ---- writing

    /** Serializes a record. */
    public static byte[] object(Message message) {
        return JsonOut.object(out -> out.fields(fields(message)));
    }

    /** Serializes a list of records. */
    public static <T extends Message> byte[] array(Collection<T> messages) {
        return JsonOut.array(messages, (out, message) -> out.fields(fields(message)));
    }

    /** Writes a record as a field of the object that is being written. */
    public static void write(JsonOut out, String name, Message message) {
        out.tree(name, value(message));
    }

    /** Returns the fields of a record in the order of its descriptor. */
    public static Map<String, @Nullable Object> fields(Message message) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        for (RecordField field : RecordField.of(message.getDescriptorForType())) {
            write(fields, message, field);
        }
        return fields;
    }

    private static void write(Map<String, @Nullable Object> fields, Message message, RecordField shown) {
        FieldDescriptor field = shown.descriptor();
        if (shown.inlined()) {
            fields.putAll(fields((Message) message.getField(field)));
        } else if (shown.empty() == Empty.EMPTY_SHOWN) {
            fields.put(field.getJsonName(), isAbsent(message, field) ? null : value(message, field));
        } else if (!isEmpty(message, field)) {
            fields.put(field.getJsonName(), value(message, field));
        } else if (shown.empty() == Empty.EMPTY_NULL) {
            fields.put(field.getJsonName(), isExplicitlyEmpty(message, shown) ? List.of() : null);
        }
    }

    /** Returns whether the client explicitly sent an empty list. */
    private static boolean isExplicitlyEmpty(Message message, RecordField field) {
        FieldDescriptor flag = field.givenIn();
        return flag != null && (Boolean) message.getField(flag);
    }

    private static boolean option(
            FieldDescriptor field,
            com.google.protobuf.GeneratedMessage.GeneratedExtension<
                            com.google.protobuf.DescriptorProtos.FieldOptions, Boolean>
                    extension) {
        return field.getOptions().getExtension(extension);
    }

    /** Whether a field is declared optional and is not set. */
    private static boolean isAbsent(Message message, FieldDescriptor field) {
        return field.toProto().getProto3Optional() && !message.hasField(field);
    }

    private static boolean isEmpty(Message message, FieldDescriptor field) {
        if (field.isRepeated()) {
            return message.getRepeatedFieldCount(field) == 0;
        }
        if (field.hasPresence()) {
            return !message.hasField(field);
        }
        return message.getField(field).equals(field.getDefaultValue());
    }

    private static @Nullable Object value(Message message, FieldDescriptor field) {
        if (field.isMapField()) {
            Map<String, @Nullable Object> map = new TreeMap<>();
            for (Object entry : (List<?>) message.getField(field)) {
                Message pair = (Message) entry;
                Descriptor type = pair.getDescriptorForType();
                map.put(
                        String.valueOf(pair.getField(type.findFieldByNumber(1))),
                        scalar(type.findFieldByNumber(2), pair.getField(type.findFieldByNumber(2))));
            }
            return map;
        }
        if (field.isRepeated()) {
            List<?> elements = (List<?>) message.getField(field);
            if (option(field, Json.keySet)) {
                Map<String, @Nullable Object> set = new TreeMap<>();
                elements.forEach(element -> set.put(String.valueOf(element), Map.of()));
                return set;
            }
            List<@Nullable Object> list = new ArrayList<>();
            elements.forEach(element -> list.add(scalar(field, element)));
            return list;
        }
        return scalar(field, message.getField(field));
    }

    private static @Nullable Object scalar(FieldDescriptor field, Object value) {
        return switch (value) {
            case Timestamp time -> JsonOut.timeText(time);
            case Message message -> value(message);
            case ByteString bytes -> BASE64.encodeToString(bytes.toByteArray());
            case String text
            when option(field, Json.verbatim) ->
                text.isEmpty() ? null : JsonIn.parseTree(text.getBytes(StandardCharsets.UTF_8));
            case Integer number when field.getType() == FieldDescriptor.Type.UINT32 -> Integer.toUnsignedLong(number);
            case Long number
            when field.getType() == FieldDescriptor.Type.UINT64 && number < 0 ->
                new BigInteger(Long.toUnsignedString(number));
            default -> value;
        };
    }

    private static Object value(Message message) {
        Descriptor type = message.getDescriptorForType();
        if (type.getOptions().getExtension(Json.asList)) {
            Object list = value(message, type.getFields().getFirst());
            return list == null ? List.of() : list;
        }
        return fields(message);
    }

    // ---- reading

    /**
     * Parses a request body.
     *
     * @param empty the default instance of the record type
     * @throws ApiException 400 if a field has the wrong type or is not supported
     */
    public static <T extends Message> T read(Call call, T empty) {
        return read(call.json().fields(), empty, call.version());
    }

    /** Reads the fields of an object. */
    public static <T extends Message> T read(Map<String, @Nullable Object> object, T empty, ApiVersion version) {
        Message.Builder builder = empty.newBuilderForType();
        fill(builder, object, "", version);
        @SuppressWarnings("unchecked")
        T message = (T) builder.build();
        return message;
    }

    private static void fill(
            Message.Builder builder, Map<String, @Nullable Object> object, String path, ApiVersion version) {
        Map<String, @Nullable Object> anyCase = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        anyCase.putAll(object);
        readFields(builder, anyCase, path, version);
        for (String name : builder.getDescriptorForType().getOptions().getExtension(Json.refused)) {
            if (!isZeroValue(anyCase.get(name))) {
                throw new ApiException(
                        400,
                        "field " + path(path, name) + " is not supported by this engine"
                                + (name.equals("ClusterVolumeSpec")
                                        ? ": Skep does not support cluster (CSI) volumes"
                                        : ""));
            }
        }
    }

    /** Sets the fields that the record has. */
    private static void readFields(
            Message.Builder builder, Map<String, @Nullable Object> object, String path, ApiVersion version) {
        for (RecordField shown : RecordField.of(builder.getDescriptorForType())) {
            FieldDescriptor field = shown.descriptor();
            if (shown.inlined()) {
                readFields(builder.getFieldBuilder(field), object, path, version);
                continue;
            }
            Object value = object.get(field.getJsonName());
            if (value != null && !version.before(1, shown.sinceMinor())) {
                set(builder, field, value, path(path, field.getJsonName()), version);
                FieldDescriptor flag = shown.givenIn();
                if (flag != null && builder.getRepeatedFieldCount(field) == 0) {
                    builder.setField(flag, true);
                }
            }
        }
    }

    private static void set(
            Message.Builder builder, FieldDescriptor field, Object value, String path, ApiVersion version) {
        if (field.isMapField()) {
            FieldDescriptor element = field.getMessageType().findFieldByNumber(2);
            map(value, path).forEach((key, each) -> {
                Message.Builder entry = builder.newBuilderForField(field);
                entry.setField(field.getMessageType().findFieldByNumber(1), key);
                entry.setField(element, element(entry, element, each, path(path, key), version));
                builder.addRepeatedField(field, entry.build());
            });
        } else if (field.isRepeated()) {
            if (option(field, Json.keySet)) {
                map(value, path).keySet().forEach(key -> builder.addRepeatedField(field, key));
            } else if (option(field, Json.orText) && value instanceof String text) {
                builder.addRepeatedField(field, text);
            } else {
                int index = 0;
                for (Object each : list(value, path)) {
                    builder.addRepeatedField(field, element(builder, field, each, path + "[" + index++ + "]", version));
                }
            }
        } else {
            builder.setField(field, element(builder, field, value, path, version));
        }
    }

    private static Object element(
            Message.Builder holder, FieldDescriptor field, @Nullable Object value, String path, ApiVersion version) {
        if (field.getJavaType() == JavaType.MESSAGE) {
            return message(holder.newBuilderForField(field), value, path, version);
        }
        if (option(field, Json.verbatim)) {
            return value == null ? "" : JsonOut.tree(value);
        }
        if (value == null) {
            return field.getType() == FieldDescriptor.Type.BYTES ? ByteString.EMPTY : zero(field);
        }
        return switch (field.getType()) {
            case STRING -> require(String.class, value, path, "string");
            case BOOL -> require(Boolean.class, value, path, "bool");
            case INT32, SINT32 -> (int) integer(value, path, Integer.MIN_VALUE, BigInteger.valueOf(Integer.MAX_VALUE));
            case UINT32 -> (int) integer(value, path, 0, BigInteger.TWO.pow(32).subtract(BigInteger.ONE));
            case INT64, SINT64 -> integer(value, path, Long.MIN_VALUE, BigInteger.valueOf(Long.MAX_VALUE));
            case UINT64 -> integer(value, path, 0, BigInteger.TWO.pow(64).subtract(BigInteger.ONE));
            case DOUBLE -> require(BigDecimal.class, value, path, "number").doubleValue();
            case BYTES -> bytes(value, path);
            default -> throw new IllegalStateException("no JSON mapping for field " + field.getFullName());
        };
    }

    private static Object zero(FieldDescriptor field) {
        return switch (field.getJavaType()) {
            case STRING -> "";
            case BOOLEAN -> false;
            case INT -> 0;
            case LONG -> 0L;
            case DOUBLE -> 0.0;
            default -> throw new IllegalStateException("no JSON mapping for field " + field.getFullName());
        };
    }

    private static Message message(Message.Builder builder, @Nullable Object value, String path, ApiVersion version) {
        if (value == null) {
            return builder.build();
        }
        Descriptor type = builder.getDescriptorForType();
        if (type.getFullName().equals(Timestamp.getDescriptor().getFullName())) {
            return TimeParameters.parse(path, require(String.class, value, path, "string"));
        }
        if (type.getOptions().getExtension(Json.asList)) {
            set(builder, type.getFields().getFirst(), value, path, version);
        } else {
            fill(builder, map(value, path), path, version);
        }
        return builder.build();
    }

    private static ByteString bytes(Object value, String path) {
        String text = require(String.class, value, path, "string");
        try {
            return ByteString.copyFrom(Base64.getDecoder().decode(text.getBytes(StandardCharsets.ISO_8859_1)));
        } catch (IllegalArgumentException e) {
            throw new ApiException(400, "invalid JSON: field " + path + " is not base64");
        }
    }

    private static long integer(Object value, String path, long least, BigInteger most) {
        BigDecimal number = require(BigDecimal.class, value, path, "number");
        // Reject huge exponents, which would expand to that many digits.
        if ((number.scale() > 0 && number.stripTrailingZeros().scale() > 0) || number.scale() < -20) {
            throw new ApiException(400, "invalid JSON: field " + path + " is not an integer in range");
        }
        BigInteger whole = number.toBigInteger();
        if (whole.compareTo(BigInteger.valueOf(least)) < 0 || whole.compareTo(most) > 0) {
            throw new ApiException(
                    400,
                    "invalid JSON: field " + path + " is out of range (" + whole + "); expected " + least + " to "
                            + most);
        }
        return whole.longValue();
    }

    @SuppressWarnings("unchecked")
    private static Map<String, @Nullable Object> map(Object value, String path) {
        return require(Map.class, value, path, "object");
    }

    @SuppressWarnings("unchecked")
    private static List<@Nullable Object> list(Object value, String path) {
        return require(List.class, value, path, "array");
    }

    private static <T> T require(Class<T> type, Object value, String path, String wanted) {
        if (!type.isInstance(value)) {
            throw JsonIn.mismatch(path, value, wanted);
        }
        return type.cast(value);
    }

    private static String path(String path, String name) {
        return path.isEmpty() ? name : path + "." + name;
    }

    /** Returns whether a value is a Go zero value, which Go clients send for unset fields. */
    private static boolean isZeroValue(@Nullable Object value) {
        return switch (value) {
            case null -> true;
            case Boolean flag -> !flag;
            case String text -> text.isEmpty();
            case BigDecimal number -> number.signum() == 0;
            case Map<?, ?> map -> map.values().stream().allMatch(RecordJson::isZeroValue);
            case List<?> list -> list.stream().allMatch(RecordJson::isZeroValue);
            default -> false;
        };
    }
}
