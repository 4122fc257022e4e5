package io.skep.image.oci;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.common.json.JsonTree;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A JSON object from an untrusted source. Absent and null fields read as empty values, and a field of the wrong type is
 * rejected with an error that names it.
 */
public final class OciJson {
    private static final JsonStream STREAM =
            JsonStream.builder().serializeNulls(true).serializeEmpty(true).build();

    private final Map<String, @Nullable Object> fields;

    private OciJson(Map<String, @Nullable Object> fields) {
        this.fields = fields;
    }

    /**
     * Parses a JSON object.
     *
     * @throws IOException if the input is anything else
     */
    public static OciJson parse(byte[] text) throws IOException {
        return new OciJson(asObject("the document", JsonTree.read(text)));
    }

    /** Reads an array of objects. */
    public static List<OciJson> parseArray(byte[] text) throws IOException {
        List<OciJson> objects = new ArrayList<>();
        for (Object item : asList("the document", JsonTree.read(text))) {
            objects.add(new OciJson(asObject("an item of the document", item)));
        }
        return objects;
    }

    /** Serializes a tree of maps, lists, strings, numbers, booleans and null. */
    public static byte[] write(Object tree) {
        BytesJsonWriter writer = STREAM.bufferedWriterAsBytes();
        writer.jsonValue(tree);
        return writer.result();
    }

    @SuppressWarnings("unchecked")
    private static Map<String, @Nullable Object> asObject(String name, @Nullable Object value) throws IOException {
        if (value == null) {
            return Map.of();
        }
        if (value instanceof Map) {
            return (Map<String, @Nullable Object>) value;
        }
        throw mismatch(name, "an object");
    }

    @SuppressWarnings("unchecked")
    private static List<@Nullable Object> asList(String name, @Nullable Object value) throws IOException {
        if (value == null) {
            return List.of();
        }
        if (value instanceof List) {
            return (List<@Nullable Object>) value;
        }
        throw mismatch(name, "an array");
    }

    private static String asText(String name, @Nullable Object value) throws IOException {
        if (value == null) {
            return "";
        }
        if (value instanceof String text) {
            return text;
        }
        throw mismatch(name, "a string");
    }

    private static IOException mismatch(String name, String wanted) {
        return new IOException("invalid JSON: " + name + " is not " + wanted);
    }

    /** Whether the field is present and not null. */
    public boolean has(String name) {
        return fields.get(name) != null;
    }

    /** Returns a string, empty if the field is absent. */
    public String string(String name) throws IOException {
        return asText(name, fields.get(name));
    }

    /** Returns a number, 0 when it is absent. */
    public long number(String name) throws IOException {
        Object value = fields.get(name);
        if (value == null) {
            return 0;
        }
        if (value instanceof BigDecimal number) {
            try {
                return number.longValueExact();
            } catch (ArithmeticException e) {
                throw mismatch(name, "a 64-bit integer");
            }
        }
        throw mismatch(name, "a number");
    }

    /** Returns a boolean, false when it is absent. */
    public boolean flag(String name) throws IOException {
        Object value = fields.get(name);
        if (value == null) {
            return false;
        }
        if (value instanceof Boolean flag) {
            return flag;
        }
        throw mismatch(name, "a boolean");
    }

    /** Returns an object, an empty one when it is absent. */
    public OciJson object(String name) throws IOException {
        return new OciJson(asObject(name, fields.get(name)));
    }

    /** Returns the objects of a list. */
    public List<OciJson> objects(String name) throws IOException {
        List<OciJson> objects = new ArrayList<>();
        for (Object item : asList(name, fields.get(name))) {
            objects.add(new OciJson(asObject(name, item)));
        }
        return objects;
    }

    /** Returns an array of strings; a single string counts as an array of one. */
    public List<String> strings(String name) throws IOException {
        Object value = fields.get(name);
        if (value instanceof String text) {
            return List.of(text);
        }
        List<String> texts = new ArrayList<>();
        for (Object item : asList(name, value)) {
            texts.add(asText(name, item));
        }
        return texts;
    }

    public Map<String, String> map(String name) throws IOException {
        Map<String, String> map = new LinkedHashMap<>();
        for (Map.Entry<String, @Nullable Object> entry :
                asObject(name, fields.get(name)).entrySet()) {
            map.put(entry.getKey(), asText(name, entry.getValue()));
        }
        return map;
    }

    /** Returns the names of the fields of an object. */
    public List<String> keys(String name) throws IOException {
        return List.copyOf(asObject(name, fields.get(name)).keySet());
    }

    /** Returns a mutable, shallow copy of the fields. */
    public Map<String, @Nullable Object> copy() {
        return new LinkedHashMap<>(fields);
    }
}
