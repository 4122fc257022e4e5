package io.skep.daemon.adopt;

import io.skep.common.JsonTree;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A part of Docker's JSON, in which a missing field reads as empty. */
record ApiValue(@Nullable Object value) {
    static ApiValue read(Path file) throws IOException {
        return new ApiValue(JsonTree.read(Files.readAllBytes(file)));
    }

    ApiValue at(String... path) {
        Object found = value;
        for (String name : path) {
            found = found instanceof Map<?, ?> object ? object.get(name) : null;
        }
        return new ApiValue(found);
    }

    String text(String... path) {
        return at(path).value instanceof String text ? text : "";
    }

    long number(String... path) {
        return at(path).value instanceof BigDecimal number ? number.longValue() : 0;
    }

    List<ApiValue> list(String... path) {
        return at(path).value instanceof List<?> list
                ? list.stream().map(ApiValue::new).toList()
                : List.of();
    }

    Map<String, @Nullable Object> fields(String... path) {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        if (at(path).value instanceof Map<?, ?> object) {
            object.forEach((name, field) -> fields.put(String.valueOf(name), field));
        }
        return fields;
    }
}
