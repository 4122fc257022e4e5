package io.skep.apitypes.json;

import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Signals a JSON value that does not fit its field. */
public final class JsonMismatchException extends IOException {
    private static final long serialVersionUID = 1;

    /** @param path empty for the whole document */
    JsonMismatchException(String path, String problem) {
        super("invalid JSON: " + (path.isEmpty() ? "the request body" : "field " + path) + " " + problem);
    }

    public static JsonMismatchException wrongType(String path, Object value, String wanted) {
        String kind = switch (value) {
            case Map<?, ?> _ -> "object";
            case List<?> _ -> "array";
            case String _ -> "string";
            case Number _ -> "number";
            default -> "bool";
        };
        return new JsonMismatchException(path, "is of type " + kind + ", not " + wanted);
    }
}
