package io.skep.build;

import io.skep.engine.Workbench;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;

/** The options of {@code RUN --mount}, such as {@code type=bind,target=/src}. */
final class MountOptions {
    private static final Map<String, String> OTHER_NAMES =
            Map.of("src", "source", "dst", "target", "destination", "target", "ro", "readonly", "rw", "readwrite");
    private static final Set<String> NAMES = Set.of(
            "type",
            "from",
            "source",
            "target",
            "readonly",
            "readwrite",
            "id",
            "sharing",
            "required",
            "size",
            "mode",
            "uid",
            "gid",
            "env");
    private static final Set<String> SWITCHES = Set.of("readonly", "readwrite", "required");
    private static final Set<String> KINDS = Set.of("bind", "cache", "tmpfs", "secret", "ssh");

    private final Map<String, String> values = new LinkedHashMap<>();

    /**
     * Reads options.
     *
     * @param expand replaces variables in the values
     * @throws IllegalArgumentException with BuildKit's error message
     */
    MountOptions(String text, UnaryOperator<String> expand) {
        for (String field : text.split(",", -1)) {
            int equals = field.indexOf('=');
            String name = (equals < 0 ? field : field.substring(0, equals)).toLowerCase(Locale.ROOT);
            name = OTHER_NAMES.getOrDefault(name, name);
            if (!NAMES.contains(name)) {
                throw new IllegalArgumentException("unexpected key '" + name + "' in '" + field + "'");
            }
            if (equals < 0 && !SWITCHES.contains(name)) {
                throw new IllegalArgumentException("invalid field '" + field + "' must be a key=value pair");
            }
            values.put(name, equals < 0 ? "true" : normal(name, expand.apply(field.substring(equals + 1))));
        }
        if (!KINDS.contains(kind())) {
            throw new IllegalArgumentException("unsupported mount type \"" + kind() + "\"");
        }
        if (text("target").isEmpty() && List.of("bind", "cache", "tmpfs").contains(kind())) {
            throw new IllegalArgumentException(
                    "invalid mount config for type \"" + kind() + "\": field Target must not be empty");
        }
    }

    private static String normal(String name, String value) {
        String lower = value.toLowerCase(Locale.ROOT);
        if (!SWITCHES.contains(name)) {
            return name.equals("type") || name.equals("sharing") ? lower : value;
        }
        return switch (lower) {
            case "1", "t", "true" -> "true";
            case "0", "f", "false" -> "false";
            default ->
                throw new IllegalArgumentException(
                        "invalid value for " + name + ": " + value + "; expected true or false");
        };
    }

    String kind() {
        return values.getOrDefault("type", "bind");
    }

    String text(String name) {
        return values.getOrDefault(name, "");
    }

    boolean isReadOnly() {
        boolean written = text("readwrite").equals("true") || text("readonly").equals("false");
        return kind().equals("bind") ? !written : text("readonly").equals("true");
    }

    /**
     * Returns a number that is not negative.
     *
     * @param radix 8 for permissions
     */
    int number(String name, int radix, int otherwise) {
        if (text(name).isEmpty()) {
            return otherwise;
        }
        try {
            return Integer.parseUnsignedInt(text(name), radix);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("invalid value " + text(name) + " for " + name, e);
        }
    }

    Step.Access access(int mode) {
        return new Step.Access(number("mode", 8, mode), number("uid", 10, 0), number("gid", 10, 0));
    }

    Workbench.Sharing sharing() {
        return switch (text("sharing")) {
            case "", "shared" -> Workbench.Sharing.SHARED;
            case "private" -> Workbench.Sharing.PRIVATE;
            case "locked" -> Workbench.Sharing.LOCKED;
            default -> throw new IllegalArgumentException("unsupported sharing value \"" + text("sharing") + "\"");
        };
    }

    /**
     * Returns the secret that is meant.
     *
     * @param folder that its path begins in
     */
    Step.Secret secret(Path folder) {
        String target = text("target");
        String id = text("source").isEmpty() ? text("id") : text("source");
        if (id.isEmpty() && target.isEmpty()) {
            throw new IllegalArgumentException("one of source, target required");
        }
        if (id.isEmpty()) {
            id = target.substring(target.lastIndexOf('/') + 1);
        }
        if (target.isEmpty() && text("env").isEmpty()) {
            target = "/run/secrets/" + id.substring(id.lastIndexOf('/') + 1);
        }
        return new Step.Secret(
                id,
                target.isEmpty() ? "" : folder.resolve(target).normalize().toString(),
                text("env"),
                text("required").equals("true"),
                access(0400));
    }

    /**
     * Returns the SSH agent that is meant.
     *
     * @param folder that its path begins in
     * @param number of agents before it
     */
    Step.Agent agent(Path folder, int number) {
        String target = text("target").isEmpty() ? "/run/buildkit/ssh_agent." + number : text("target");
        return new Step.Agent(
                text("id").isEmpty() ? "default" : text("id"),
                folder.resolve(target).normalize().toString(),
                text("required").equals("true"),
                access(0600));
    }

    /** Returns a size such as {@code 64m} in bytes; 0 when nothing is said. */
    long sizeBytes() {
        String size = text("size").toLowerCase(Locale.ROOT);
        if (size.isEmpty()) {
            return 0;
        }
        String digits = size.replaceAll("i?b?$", "");
        int unit = digits.isEmpty() ? -1 : "kmgt".indexOf(digits.charAt(digits.length() - 1));
        try {
            return Math.multiplyExact(
                    Long.parseLong(unit < 0 ? digits : digits.substring(0, digits.length() - 1)),
                    1L << (10 * (unit + 1)));
        } catch (ArithmeticException | NumberFormatException e) {
            throw new IllegalArgumentException("invalid value for size: " + text("size"), e);
        }
    }
}
