package io.skep.http;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Writes the JSON of requests and of files on hosts. */
public final class JsonText {
    private static final JsonStream JSON =
            JsonStream.builder().serializeEmpty(true).serializeNulls(true).build();

    private JsonText() {}

    /** Returns an object as indented JSON. */
    public static String of(Map<String, ? extends @Nullable Object> object) {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.pretty(true);
        writer.jsonValue(object);
        return new String(writer.result(), StandardCharsets.UTF_8);
    }
}
