package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.text.GoDuration;
import java.math.BigDecimal;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A mapping of a Compose file under construction. It omits empty values. */
final class ComposeMapping {
    private static final List<String> SIZE_UNITS = List.of("", "K", "M", "G");

    private final Map<String, @Nullable Object> entries = new LinkedHashMap<>();

    /** A value that is interpolated. */
    record Variable(String name) {}

    /** Sets a key, unless the value is null, false, zero or empty. */
    ComposeMapping put(String key, @Nullable Object value) {
        Object plain = plain(value);
        boolean empty = switch (plain) {
            case null -> true;
            case String text -> text.isEmpty();
            case Boolean flag -> !flag;
            case Number number -> number.doubleValue() == 0;
            case List<?> list -> list.isEmpty();
            case Map<?, ?> map -> map.isEmpty();
            default -> false;
        };
        if (!empty) {
            entries.put(key, plain);
        }
        return this;
    }

    ComposeMapping always(String key, Object value) {
        return putIf(true, key, value);
    }

    /** Sets a key even to an empty value, if the condition holds. */
    ComposeMapping putIf(boolean condition, String key, @Nullable Object value) {
        if (condition) {
            entries.put(key, plain(value));
        }
        return this;
    }

    /** Sets a key if the JSON has the field, for settings whose zero is not their default. */
    ComposeMapping putPresent(String key, JsonView field) {
        return putIf(field.value() != null, key, field);
    }

    ComposeMapping putUnless(String defaultValue, String key, String value) {
        return put(key, value.equals(defaultValue) ? "" : value);
    }

    ComposeMapping putDuration(String key, long nanos) {
        return put(key, nanos == 0 ? "" : GoDuration.format(nanos));
    }

    /** Sets a key if the JSON has the field, even to 0s. */
    ComposeMapping putPresentDuration(String key, JsonView nanos) {
        return putIf(nanos.value() != null, key, GoDuration.format(nanos.number()));
    }

    /** Sets a size, in the largest unit that keeps it exact. */
    ComposeMapping putBytes(String key, long bytes) {
        int unit = bytes <= 0 ? 0 : Math.min(Long.numberOfTrailingZeros(bytes) / 10, SIZE_UNITS.size() - 1);
        return put(key, unit == 0 ? (Object) bytes : (bytes >> (10 * unit)) + SIZE_UNITS.get(unit));
    }

    ComposeMapping putCpus(String key, long nanoCpus) {
        return put(
                key,
                nanoCpus == 0
                        ? ""
                        : BigDecimal.valueOf(nanoCpus, 9).stripTrailingZeros().toPlainString());
    }

    Map<String, @Nullable Object> toMap() {
        return entries;
    }

    private static @Nullable Object plain(@Nullable Object value) {
        return switch (value) {
            case ComposeMapping mapping -> mapping.entries;

            case JsonView view -> plain(view.value());

            case List<?> list -> list.stream().map(ComposeMapping::plain).toList();
            case Map<?, ?> map -> {
                Map<Object, @Nullable Object> copy = new LinkedHashMap<>();
                map.forEach((key, member) -> copy.put(key, plain(member)));
                yield copy;
            }
            case null, default -> value;
        };
    }
}
