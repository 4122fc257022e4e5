package io.skep.api.contract;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The paths and types of a JSON value, as facts such as {@code .Nodes[].Name string}. */
public final class JsonShape {
    /** Matches a key that differs between runs. */
    private static final Pattern ID = Pattern.compile(".*[a-z0-9]{25}.*");

    private JsonShape() {}

    public static Set<String> of(@Nullable Object value) {
        Set<String> facts = new TreeSet<>();
        visit("", value, (path, each) -> facts.add((path.isEmpty() ? "." : path) + " " + type(each)));
        return facts;
    }

    /** Passes a value and everything in it to a visitor, with its path. */
    public static void visit(String path, @Nullable Object value, BiConsumer<String, @Nullable Object> visitor) {
        visitor.accept(path, value);
        if (value instanceof Map<?, ?> object) {
            object.forEach((key, field) ->
                    visit(path + "." + (ID.matcher(key.toString()).matches() ? "*" : key), field, visitor));
        } else if (value instanceof List<?> array) {
            array.forEach(item -> visit(path + "[]", item, visitor));
        }
    }

    private static String type(@Nullable Object value) {
        return switch (value) {
            case null -> "null";
            case Map<?, ?> _ -> "object";
            case List<?> _ -> "array";
            case Number _ -> "number";
            case Boolean _ -> "boolean";
            default -> "string";
        };
    }
}
