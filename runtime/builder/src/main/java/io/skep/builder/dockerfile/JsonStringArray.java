package io.skep.builder.dockerfile;

import io.skep.common.json.InvalidJsonException;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Optional;

/** Parses the exec form {@code ["a", "b"]}. It must be valid JSON; anything else is a command in shell form. */
final class JsonStringArray {
    private JsonStringArray() {}

    /**
     * Returns the strings, or empty if the text is not a JSON array.
     *
     * @throws IllegalArgumentException if the array has elements that are not strings
     */
    static Optional<List<String>> parse(String text) {
        String clean = text.strip();
        if (!clean.startsWith("[")) {
            return Optional.empty();
        }
        JsonView array;
        try {
            array = new JsonView(JsonTree.read(clean, JsonTree.DEPTH_MAX));
        } catch (InvalidJsonException _) {
            return Optional.empty();
        }
        if (!array.list().stream().allMatch(each -> each.value() instanceof String)) {
            throw new IllegalArgumentException(
                    "when using JSON array syntax, arrays must be comprised of strings only");
        }
        return Optional.of(array.strings());
    }
}
