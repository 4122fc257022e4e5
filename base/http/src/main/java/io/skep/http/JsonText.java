package io.skep.http;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import java.nio.charset.StandardCharsets;

/** Writes maps, lists, strings, numbers and booleans as JSON. */
public final class JsonText {
    private static final JsonStream JSON =
            JsonStream.builder().serializeEmpty(true).serializeNulls(true).build();
    private static final JsonStream WITHOUT_NULLS =
            JsonStream.builder().serializeEmpty(true).build();

    private JsonText() {}

    /** Returns a value on one line. */
    public static String compact(Object value) {
        return write(JSON.bufferedWriterAsBytes(), value);
    }

    /** Returns a value on one line, omitting fields that are null. */
    public static String compactWithoutNulls(Object value) {
        return write(WITHOUT_NULLS.bufferedWriterAsBytes(), value);
    }

    public static String indented(Object value) {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.pretty(true);
        // In some nested maps, the library breaks the line after each key.
        return write(writer, value).replaceAll("\": \n *", "\": ");
    }

    private static String write(BytesJsonWriter writer, Object value) {
        writer.jsonValue(value);
        return new String(writer.result(), StandardCharsets.UTF_8);
    }
}
