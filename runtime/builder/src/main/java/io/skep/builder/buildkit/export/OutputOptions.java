package io.skep.builder.buildkit.export;

import io.skep.common.EngineException;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The {@code key=value} options of an exporter, a cache or an attestation.
 *
 * @param owner for error messages, such as {@code exporter oci}
 */
record OutputOptions(String owner, Map<String, String> values) {
    boolean has(String name) {
        return values.containsKey(name);
    }

    /** Returns an option, or the empty string. */
    String get(String name) {
        return values.getOrDefault(name, "");
    }

    /** Reads a boolean as BuildKit does: an option without a value is true. */
    boolean flag(String name, boolean byDefault) {
        if (!has(name)) {
            return byDefault;
        }
        return switch (get(name)) {
            case "", "1", "t", "T", "true", "True", "TRUE" -> true;
            case "0", "f", "F", "false", "False", "FALSE" -> false;
            default -> throw invalid(name, "expected true or false");
        };
    }

    void requireKnown(Predicate<String> known) {
        values.keySet().stream().sorted().filter(known.negate()).findFirst().ifPresent(name -> {
            throw EngineException.invalid("the " + owner + " does not support the option " + name + ": remove it");
        });
    }

    EngineException invalid(String name, String expected) {
        return EngineException.invalid(
                "invalid option " + name + "=" + get(name) + " of the " + owner + ": " + expected);
    }
}
