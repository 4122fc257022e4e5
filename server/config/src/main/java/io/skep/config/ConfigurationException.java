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

    /** Keeps a quoted value from breaking the line or playing with the terminal. */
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

    /** Makes one for the value of one key. */
    static ConfigurationException value(ConfigKey key, String message) {
        return new ConfigurationException(printable(message), false, key);
    }

    /** Puts several together. */
    static ConfigurationException all(List<ConfigurationException> mistakes) {
        return new ConfigurationException(
                mistakes.stream().map(Throwable::getMessage).collect(Collectors.joining("\n")), false, null);
    }

    static ConfigurationException usage(String message) {
        return new ConfigurationException(printable(message), true, null);
    }

    /** Returns the key whose value is at fault, null when it is not that of one key. */
    @Nullable
    ConfigKey key() {
        return key;
    }

    /** Whether the command line itself is at fault, rather than a value: the exit code tells them apart. */
    public boolean isUsage() {
        return usage;
    }
}
