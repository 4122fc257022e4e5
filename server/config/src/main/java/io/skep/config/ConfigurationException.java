package io.skep.config;

import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** One or more configuration errors, each on one line with its location, reason and fix. */
public final class ConfigurationException extends RuntimeException {
    private final boolean usage;
    private final @Nullable ConfigKey key;

    private ConfigurationException(String message, boolean usage, @Nullable ConfigKey key) {
        super(message);
        this.usage = usage;
        this.key = key;
    }

    /** Escapes control characters, so that a quoted value cannot inject line breaks or terminal sequences. */
    private static String printable(String message) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < message.length(); i++) {
            char c = message.charAt(i);
            line.append(Character.isISOControl(c) ? String.format("\\u%04x", (int) c) : String.valueOf(c));
        }
        return line.toString();
    }

    static ConfigurationException value(String message) {
        return new ConfigurationException(printable(message), false, null);
    }

    /** Creates an exception for an invalid value of one key. */
    static ConfigurationException value(ConfigKey key, String message) {
        return new ConfigurationException(printable(message), false, key);
    }

    /** Combines several errors, one per line. */
    static ConfigurationException all(List<ConfigurationException> mistakes) {
        return new ConfigurationException(
                mistakes.stream().map(Throwable::getMessage).collect(Collectors.joining("\n")), false, null);
    }

    static ConfigurationException usage(String message) {
        return new ConfigurationException(printable(message), true, null);
    }

    /** Returns the key with the invalid value, or null if the error is not about a single key. */
    @Nullable
    ConfigKey key() {
        return key;
    }

    /** Whether this is a command line usage error rather than an invalid value. The two have different exit codes. */
    public boolean isUsage() {
        return usage;
    }
}
