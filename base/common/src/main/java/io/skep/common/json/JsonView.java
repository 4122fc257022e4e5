package io.skep.common.json;

import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A value from {@link JsonTree}, in which a missing field or one of another type reads as empty. */
public record JsonView(@Nullable Object value) {
    public static final JsonView EMPTY = new JsonView(null);

    /** Parses a document. */
    public static JsonView read(byte[] text) throws IOException {
        return new JsonView(JsonTree.read(text));
    }

    /** Parses a file that people edit, in any encoding of {@link TextDecoder}. A blank file is {@link #EMPTY}. */
    public static JsonView readEdited(byte[] content) throws IOException {
        String text = TextDecoder.decode("the file", content);
        return text.isBlank() ? EMPTY : new JsonView(JsonTree.read(text, JsonTree.DEPTH_MAX));
    }

    /** Returns the value at a path of field names. */
    public JsonView at(String... path) {
        Object found = value;
        for (String name : path) {
            found = found instanceof Map<?, ?> object ? object.get(name) : null;
        }
        return new JsonView(found);
    }

    /** Returns whether the value at a path exists and is not null. */
    public boolean has(String... path) {
        return at(path).value != null;
    }

    public String text(String... path) {
        return at(path).value instanceof String text ? text : "";
    }

    public long number(String... path) {
        return at(path).value instanceof BigDecimal number ? number.longValue() : 0;
    }

    public double decimal(String... path) {
        return at(path).value instanceof BigDecimal number ? number.doubleValue() : 0;
    }

    public boolean flag(String... path) {
        return Boolean.TRUE.equals(at(path).value);
    }

    public List<JsonView> list(String... path) {
        return at(path).value instanceof List<?> list
                ? list.stream().map(JsonView::new).toList()
                : List.of();
    }

    /** Returns an array of strings. */
    public List<String> strings(String... path) {
        return list(path).stream().map(JsonView::text).toList();
    }

    /** Returns a view of each field of an object, in document order. */
    public Map<String, JsonView> members(String... path) {
        Map<String, JsonView> members = new LinkedHashMap<>();
        fields(path).forEach((name, field) -> members.put(name, new JsonView(field)));
        return members;
    }

    /** Returns a modifiable copy of an object's fields. */
    public Map<String, @Nullable Object> fields(String... path) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        if (at(path).value instanceof Map<?, ?> object) {
            object.forEach((name, field) -> fields.put(String.valueOf(name), field));
        }
        return fields;
    }

    /** Returns a modifiable copy of an object of strings. */
    public Map<String, String> texts(String... path) {
        Map<String, String> texts = new LinkedHashMap<>();
        fields(path).forEach((name, field) -> texts.put(name, new JsonView(field).text()));
        return texts;
    }
}
