package io.skep.yaml;

import io.skep.common.text.EditDistance;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A value of a YAML document, with aliases and merge keys resolved. The parameter {@code what} names the value in error
 * messages.
 */
public sealed interface YamlValue {
    YamlPosition position();

    /**
     * A scalar as it is written, so that {@code 1.10} and {@code 007} keep their digits.
     *
     * @param plain whether it is unquoted, and so may be null, a boolean or a number
     */
    record Scalar(YamlPosition position, String text, boolean plain) implements YamlValue {}

    record Sequence(YamlPosition position, List<YamlValue> items) implements YamlValue {}

    /**
     * A mapping entry, with the position of its key.
     *
     * @param tag the value's tag if the caller allowed it; otherwise empty
     */
    record Member(YamlPosition position, YamlValue value, String tag) {
        public Member(YamlPosition position, YamlValue value) {
            this(position, value, "");
        }
    }

    /** A mapping, in the order of the file. */
    record Mapping(YamlPosition position, Map<String, Member> members) implements YamlValue {
        /** Returns the value of a key, or null if the key is missing or has no value. */
        public @Nullable YamlValue get(String key) {
            Member member = members.get(key);
            return member == null || member.value().isNull() ? null : member.value();
        }

        public YamlValue require(String key) throws YamlException {
            YamlValue value = get(key);
            if (value == null) {
                throw position.error("\"" + key + "\" is missing");
            }
            return value;
        }

        /** Rejects an unknown key, and names the nearest known one. */
        public void allowOnly(Collection<String> known) throws YamlException {
            for (Map.Entry<String, Member> member : members.entrySet()) {
                if (!known.contains(member.getKey())) {
                    String nearest = EditDistance.closest(member.getKey().toLowerCase(Locale.ROOT), known.stream());
                    throw member.getValue()
                            .position()
                            .error("unknown key \"" + member.getKey() + "\"; did you mean \"" + nearest + "\"?");
                }
            }
        }
    }

    default boolean isNull() {
        return this instanceof Scalar scalar
                && scalar.plain()
                && scalar.text().length() <= 4
                && scalar.text().matches("|~|null|Null|NULL");
    }

    default String asText(String what) throws YamlException {
        if (this instanceof Scalar scalar) {
            return isNull() ? "" : scalar.text();
        }
        throw wrongType(what, "a single value");
    }

    default int asInteger(String what, int min, int max) throws YamlException {
        String text = asText(what);
        if (!text.matches("-?[0-9]{1,9}") || Integer.parseInt(text) < min || Integer.parseInt(text) > max) {
            throw position()
                    .error("invalid " + what + " \"" + text + "\": expected a number from " + min + " to " + max);
        }
        return Integer.parseInt(text);
    }

    default List<YamlValue> asList(String what) throws YamlException {
        if (this instanceof Sequence sequence) {
            return sequence.items();
        }
        throw wrongType(what, "a list");
    }

    default Mapping asMapping(String what) throws YamlException {
        if (this instanceof Mapping mapping) {
            return mapping;
        }
        throw wrongType(what, "a mapping of KEY: VALUE");
    }

    /** Converts the value to the types of {@link io.skep.common.json.JsonTree}. */
    default @Nullable Object toJson() {
        return switch (this) {
            case Scalar _ when isNull() -> null;
            case Scalar(var _, String text, boolean plain)
            when plain && text.matches("true|True|TRUE|false|False|FALSE") -> Boolean.valueOf(text);
            case Scalar(var _, String text, boolean plain)
            when plain && text.matches("-?(0|[1-9][0-9]{0,30})(\\.[0-9]{1,30})?") -> new BigDecimal(text);
            case Scalar scalar -> scalar.text();
            case Sequence sequence -> {
                List<@Nullable Object> list = new ArrayList<>();
                sequence.items().forEach(item -> list.add(item.toJson()));
                yield list;
            }
            case Mapping mapping -> {
                Map<String, @Nullable Object> map = new LinkedHashMap<>();
                mapping.members()
                        .forEach((key, member) -> map.put(key, member.value().toJson()));
                yield map;
            }
        };
    }

    private YamlException wrongType(String what, String expected) {
        String found = switch (this) {
            case Scalar _ -> isNull() ? "empty" : "a single value";
            case Sequence _ -> "a list";
            case Mapping _ -> "a mapping";
        };
        return position().error(what + " must be " + expected + ", not " + found);
    }
}
