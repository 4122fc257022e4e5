package io.skep.builder.plan;

import io.skep.engine.workspace.BuildWorkspace;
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
            values.put(name, equals < 0 ? "true" : normalize(name, expand.apply(field.substring(equals + 1))));
        }
        if (!KINDS.contains(type())) {
            throw new IllegalArgumentException("unsupported mount type \"" + type() + "\"");
        }
        if (get("target").isEmpty() && List.of("bind", "cache", "tmpfs").contains(type())) {
            throw new IllegalArgumentException(
                    "invalid mount config for type \"" + type() + "\": field Target must not be empty");
        }
    }

    private static String normalize(String name, String value) {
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

    String type() {
        return values.getOrDefault("type", "bind");
    }

    String get(String name) {
        return values.getOrDefault(name, "");
    }

    boolean isReadOnly() {
        boolean written = get("readwrite").equals("true") || get("readonly").equals("false");
        return type().equals("bind") ? !written : get("readonly").equals("true");
    }

    /**
     * Returns a number that is not negative.
     *
     * @param radix 8 for permissions
     */
    int number(String name, int radix, int otherwise) {
        if (get(name).isEmpty()) {
            return otherwise;
        }
        try {
            return Integer.parseUnsignedInt(get(name), radix);
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("invalid value " + get(name) + " for " + name, e);
        }
    }

    BuildStep.Permissions permissions(int mode) {
        return new BuildStep.Permissions(number("mode", 8, mode), number("uid", 10, 0), number("gid", 10, 0));
    }

    BuildWorkspace.Sharing sharing() {
        return switch (get("sharing")) {
            case "", "shared" -> BuildWorkspace.Sharing.SHARED;
            case "private" -> BuildWorkspace.Sharing.PRIVATE;
            case "locked" -> BuildWorkspace.Sharing.LOCKED;
            default -> throw new IllegalArgumentException("unsupported sharing value \"" + get("sharing") + "\"");
        };
    }

    /**
     * Returns the secret mount that these options describe.
     *
     * @param directory the base of a relative target
     */
    BuildStep.Secret secret(Path directory) {
        String target = get("target");
        String id = get("source").isEmpty() ? get("id") : get("source");
        if (id.isEmpty() && target.isEmpty()) {
            throw new IllegalArgumentException("one of source, target required");
        }
        if (id.isEmpty()) {
            id = target.substring(target.lastIndexOf('/') + 1);
        }
        if (target.isEmpty() && get("env").isEmpty()) {
            target = "/run/secrets/" + id.substring(id.lastIndexOf('/') + 1);
        }
        return new BuildStep.Secret(
                id,
                target.isEmpty() ? "" : directory.resolve(target).normalize().toString(),
                get("env"),
                get("required").equals("true"),
                permissions(0400));
    }

    /**
     * Returns the SSH mount that these options describe.
     *
     * @param directory the base of a relative target
     * @param number the mount's index among the step's SSH mounts
     */
    BuildStep.SshAgent sshAgent(Path directory, int number) {
        String target = get("target").isEmpty() ? "/run/buildkit/ssh_agent." + number : get("target");
        return new BuildStep.SshAgent(
                get("id").isEmpty() ? "default" : get("id"),
                directory.resolve(target).normalize().toString(),
                get("required").equals("true"),
                permissions(0600));
    }

    /** Returns a size such as {@code 64m} in bytes; 0 if unset. */
    long sizeBytes() {
        String size = get("size").toLowerCase(Locale.ROOT);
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
            throw new IllegalArgumentException("invalid value for size: " + get("size"), e);
        }
    }
}
