package io.skep.api.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import com.google.protobuf.Timestamp;
import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.Times;
import io.skep.common.json.JsonView;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes JSON as the Docker API does.
 *
 * <p>Go decides per field whether an empty value is omitted ({@code omitempty}), written as an empty value or written
 * as {@code null}, and clients rely on that. The method name selects the behaviour: {@code …OrOmit} omits the zero
 * value, the plain method always writes it, and {@code …OrNull} writes {@code null} for an empty collection, as Go does
 * for a nil one.
 */
public final class JsonOut {
    private static final JsonStream STREAM =
            JsonStream.builder().serializeNulls(true).serializeEmpty(true).build();

    private final BytesJsonWriter writer = STREAM.bufferedWriterAsBytes();

    private JsonOut() {}

    /** Serializes an object. */
    public static byte[] object(Consumer<JsonOut> fields) {
        JsonOut out = new JsonOut();
        out.writer.beginObject();
        fields.accept(out);
        out.writer.endObject();
        return out.writer.result();
    }

    /** Serializes a record of the API, or a list of them. */
    public static byte[] of(Object value) {
        JsonOut out = new JsonOut();
        out.value(JsonEncoder.tree(value));
        return out.writer.result();
    }

    /** Returns one of Docker's objects, for a field of an API record. */
    public static JsonView document(Consumer<JsonOut> fields) {
        return new JsonView(JsonIn.parseTree(object(fields)));
    }

    /** Serializes an array of objects; an empty one is {@code []}. */
    public static <T> byte[] array(Collection<T> items, BiConsumer<JsonOut, T> fields) {
        JsonOut out = new JsonOut();
        out.writer.beginArray();
        for (T item : items) {
            out.writer.beginObject();
            fields.accept(out, item);
            out.writer.endObject();
        }
        out.writer.endArray();
        return out.writer.result();
    }

    /** Serializes a string. */
    public static byte[] string(String value) {
        JsonOut out = new JsonOut();
        out.value(value);
        return out.writer.result();
    }

    /** Serializes a tree in the form that {@link JsonIn} parses to. */
    public static String tree(Object tree) {
        JsonOut out = new JsonOut();
        out.value(tree);
        return new String(out.writer.result(), StandardCharsets.UTF_8);
    }

    public void text(String name, String value) {
        writer.name(name);
        value(value);
    }

    private void value(@Nullable Object tree) {
        switch (tree) {
            case String text -> writer.value(unicode(text));
            case BigInteger number -> writer.value(number);
            case Map<?, ?> map -> {
                writer.beginObject();
                map.forEach((key, value) -> {
                    writer.name(unicode(String.valueOf(key)));
                    value(value);
                });
                writer.endObject();
            }
            case Collection<?> values -> {
                writer.beginArray();
                values.forEach(this::value);
                writer.endArray();
            }
            case null, default -> writer.jsonValue(tree);
        }
    }

    /** Replaces unpaired surrogates, which represent the non-UTF-8 bytes of file names, with U+FFFD as Go does. */
    private static String unicode(String text) {
        for (int at = 0; at < text.length(); at++) {
            if (Character.isSurrogate(text.charAt(at))) {
                return text.codePoints()
                        .map(each -> each >= Character.MIN_SURROGATE && each <= Character.MAX_SURROGATE ? 0xfffd : each)
                        .collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append)
                        .toString();
            }
        }
        return text;
    }

    public void textOrOmit(String name, String value) {
        if (!value.isEmpty()) {
            text(name, value);
        }
    }

    public void number(String name, long value) {
        writer.name(name);
        writer.value(value);
    }

    public void numberOrOmit(String name, long value) {
        if (value != 0) {
            number(name, value);
        }
    }

    /** Writes the 64 bits as an unsigned number. */
    public void unsigned(String name, long value) {
        writer.name(name);
        if (value >= 0) {
            writer.value(value);
        } else {
            writer.value(new BigInteger(Long.toUnsignedString(value)));
        }
    }

    public void unsignedOrOmit(String name, long value) {
        if (value != 0) {
            unsigned(name, value);
        }
    }

    /** Writes a 32-bit float as Go does, with the fewest digits that identify it. */
    public void ratio(String name, float value) {
        writer.name(name);
        if (value == (long) value) {
            writer.value((long) value);
        } else {
            writer.value(Double.parseDouble(Float.toString(value)));
        }
    }

    public void flag(String name, boolean value) {
        writer.name(name);
        writer.value(value);
    }

    public void flagOrOmit(String name, boolean value) {
        if (value) {
            flag(name, true);
        }
    }

    public void nullField(String name) {
        writer.name(name);
        writer.nullValue();
    }

    public void bytesOrOmit(String name, ByteString value) {
        if (!value.isEmpty()) {
            writer.name(name);
            writer.value(value.toByteArray());
        }
    }

    public void duration(String name, Duration value) {
        number(name, nanos(value));
    }

    public void durationOrOmit(String name, Duration value) {
        numberOrOmit(name, nanos(value));
    }

    public void time(String name, Timestamp value) {
        text(name, timeText(value));
    }

    public void object(String name, Consumer<JsonOut> fields) {
        writer.name(name);
        writer.beginObject();
        fields.accept(this);
        writer.endObject();
    }

    public <T> void array(String name, Collection<T> items, BiConsumer<JsonOut, T> fields) {
        writer.name(name);
        writer.beginArray();
        for (T item : items) {
            writer.beginObject();
            fields.accept(this, item);
            writer.endObject();
        }
        writer.endArray();
    }

    public <T> void arrayOrOmit(String name, Collection<T> items, BiConsumer<JsonOut, T> fields) {
        if (!items.isEmpty()) {
            array(name, items, fields);
        }
    }

    public <T> void arrayOrNull(String name, Collection<T> items, BiConsumer<JsonOut, T> fields) {
        if (items.isEmpty()) {
            nullField(name);
        } else {
            array(name, items, fields);
        }
    }

    public void texts(String name, Collection<String> values) {
        writer.name(name);
        writer.beginArray();
        values.forEach(this::value);
        writer.endArray();
    }

    public void textsOrOmit(String name, Collection<String> values) {
        if (!values.isEmpty()) {
            texts(name, values);
        }
    }

    public void textsOrNull(String name, Collection<String> values) {
        if (values.isEmpty()) {
            nullField(name);
        } else {
            texts(name, values);
        }
    }

    /** Writes a map with its keys in order; an empty one is <code>{}</code>. */
    public void map(String name, Map<String, String> values) {
        writer.name(name);
        writer.beginObject();
        new TreeMap<>(values).forEach((key, value) -> {
            writer.name(unicode(key));
            value(value);
        });
        writer.endObject();
    }

    public void mapOrOmit(String name, Map<String, String> values) {
        if (!values.isEmpty()) {
            map(name, values);
        }
    }

    public void mapOrNull(String name, Map<String, String> values) {
        if (values.isEmpty()) {
            nullField(name);
        } else {
            map(name, values);
        }
    }

    /** Writes all entries of a map as fields of the current object. */
    public void fields(Map<String, @Nullable Object> object) {
        object.forEach(this::tree);
    }

    /** Writes a value of the tree that {@link JsonIn} reads. */
    public void tree(String name, @Nullable Object value) {
        writer.name(name);
        value(value);
    }

    static long nanos(Duration value) {
        return value.getSeconds() * 1_000_000_000L + value.getNanos();
    }

    /** Returns the time as Go prints it: RFC 3339 in UTC with as many digits of the second as needed. */
    public static String timeText(Timestamp value) {
        return value.getSeconds() == 0 && value.getNanos() == 0 ? JsonEncoder.ZERO_TIME : Times.format(Times.of(value));
    }
}
