package io.skep.apitypes;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.common.json.JsonView;

/**
 * The body of a request or a response, which Java sees as a {@code T}.
 *
 * @param type the record of the object, of each element or of each line; otherwise {@link None}
 */
public record Payload<T>(Form form, Class<?> type, String mediaType) {
    public enum Form {
        ABSENT,
        OBJECT,
        ARRAY,
        /** A stream with one JSON object per line. */
        LINES,
        BYTES
    }

    static final Payload<None> ABSENT = new Payload<>(Form.ABSENT, None.class, "");

    static <T> Payload<T> json(Form form, Class<?> type) {
        return new Payload<>(form, type, "application/json");
    }

    /** Reads the body, or one line of a stream. */
    @SuppressWarnings("unchecked") // ApiRoute chooses T with the form and the type.
    public T read(JsonView json) throws JsonMismatchException {
        return (T) (form == Form.ARRAY ? JsonDecoder.readList(type, json) : JsonDecoder.read(type, json));
    }
}
