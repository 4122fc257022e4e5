package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.text.GoDuration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Builds a mapping of a Compose file, without the keys that have their default. */
final class ExportedKeys {
    private static final Set<Object> DEFAULTS = Set.of("", false, 0L, List.of(), Map.of());

    private final Map<String, Object> keys = new LinkedHashMap<>();

    ExportedKeys put(String key, Object value) {
        Object plain = value instanceof ExportedKeys nested ? nested.keys : value;
        return DEFAULTS.contains(plain) ? this : always(key, plain);
    }

    ExportedKeys always(String key, Object value) {
        keys.put(key, value);
        return this;
    }

    ExportedKeys duration(String key, JsonView nanos) {
        return nanos.number() == 0 ? this : put(key, GoDuration.format(nanos.number()));
    }

    Map<String, Object> toMap() {
        return keys;
    }
}
