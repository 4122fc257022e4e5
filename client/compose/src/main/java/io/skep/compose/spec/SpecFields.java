package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.UnaryOperator;

/**
 * Builds a JSON object. The daemon distinguishes a missing object from an empty one, and replaces tasks if that
 * changes, so each method documents when it omits a field.
 */
final class SpecFields {
    private final Map<String, Object> fields = new LinkedHashMap<>();

    /** Sets a field, unless the value is an empty text, list or map. */
    SpecFields put(String name, Object value) {
        boolean empty = value.equals("")
                || (value instanceof Collection<?> list && list.isEmpty())
                || (value instanceof Map<?, ?> map && map.isEmpty());
        if (!empty) {
            fields.put(name, value);
        }
        return this;
    }

    /** Sets a field to a text, boolean or list of texts, if the file has the key. */
    SpecFields copy(String name, ComposeNode node) {
        Object value = node.plain(UnaryOperator.identity());
        return value == null ? this : put(name, value);
    }

    /** Sets a field to a count, size, duration or mode, if the file has the key. */
    SpecFields number(String name, ComposeNode node) {
        return node.isPresent() ? put(name, node.number()) : this;
    }

    /** Sets a field to an object, even an empty one. */
    SpecFields object(String name, SpecFields object) {
        fields.put(name, object.fields);
        return this;
    }

    SpecFields objectIf(boolean present, String name, SpecFields object) {
        return present ? object(name, object) : this;
    }

    SpecFields objectUnlessEmpty(String name, SpecFields object) {
        return put(name, object.fields);
    }

    Map<String, Object> toMap() {
        return fields;
    }
}
