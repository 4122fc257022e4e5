package io.skep.common.container;

import io.skep.common.json.JsonView;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/** Applies {@link CredentialMask} to the JSON of a service or a container, or to a part of it. */
public final class SpecJsonMask {
    private SpecJsonMask() {}

    /** Returns a copy of the value of the field {@code name}, with the drivers' credentials masked at any depth. */
    public static @Nullable Object masked(String name, @Nullable Object value) {
        if (value instanceof List<?> items) {
            return items.stream().map(item -> masked(name, item)).toList();
        }
        if (!(value instanceof Map<?, ?> fields)) {
            return value;
        }
        Map<String, @Nullable Object> copy = new LinkedHashMap<>();
        fields.forEach((key, field) -> copy.put(String.valueOf(key), masked(String.valueOf(key), field)));
        switch (name) {
            case "DriverConfig" -> {
                String driver = new JsonView(fields).text("Name");
                mask(copy, "Options", (option, text) -> CredentialMask.volumeOption(driver, option, text));
            }
            case "LogDriver" -> mask(copy, "Options", CredentialMask::logOption);
            case "LogConfig" -> mask(copy, "Config", CredentialMask::logOption);
            default -> {}
        }
        return copy;
    }

    private static void mask(Map<String, @Nullable Object> driver, String field, BinaryOperator<String> shown) {
        if (driver.get(field) instanceof Map<?, ?> options) {
            Map<String, String> copy = new LinkedHashMap<>();
            options.forEach((name, value) ->
                    copy.put(String.valueOf(name), shown.apply(String.valueOf(name), String.valueOf(value))));
            driver.put(field, copy);
        }
    }
}
