package io.skep.cli.engine;

import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.dashboard.UserErrorText;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads the fields of a JSON response as printable text, and builds the objects of {@code --format json}. */
public final class JsonFields {
    private JsonFields() {}

    public static String text(JsonView object, String key) {
        return printable(object.at(key).value());
    }

    /** Reads a sentence that may quote an error, such as a task's, without gRPC prefixes and Java class names. */
    public static String message(JsonView object, String key) {
        return printable(UserErrorText.clean(String.valueOf(object.at(key).value())));
    }

    public static List<String> texts(JsonView object, String key) {
        return object.list(key).stream()
                .map(element -> printable(element.value()))
                .toList();
    }

    /** Escapes control characters, so that a task's error message cannot control the terminal. */
    public static String printable(@Nullable Object value) {
        return ControlCharacters.escape(String.valueOf(value).replaceAll("\\s+", " "));
    }

    /** Builds a JSON object whose fields keep their order. */
    @SafeVarargs
    public static Map<String, Object> object(Map.Entry<String, ?>... fields) {
        Map<String, Object> object = new LinkedHashMap<>();
        for (Map.Entry<String, ?> field : fields) {
            object.put(field.getKey(), field.getValue());
        }
        return object;
    }
}
