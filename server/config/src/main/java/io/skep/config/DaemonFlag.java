package io.skep.config;

import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A command line flag of skepd.
 *
 * @param shortName the one-letter form, such as {@code -H}, or empty
 * @param placeholder the value's label in the help; empty if the flag needs no value
 * @param key the configuration key that it sets, or null for flags such as {@code --help}
 */
record DaemonFlag(
        String shortName,
        String name,
        String placeholder,
        String description,
        @Nullable ConfigKey key) {
    static final DaemonFlag HELP = new DaemonFlag("-h", "--help", "", "print this help and exit", null);
    static final DaemonFlag VERSION = new DaemonFlag("-v", "--version", "", "print the version and exit", null);
    static final DaemonFlag VALIDATE = new DaemonFlag(
            "", "--validate", "", "validate the configuration, print each setting with its source, and exit", null);
    static final DaemonFlag CONFIG_FILE = new DaemonFlag(
            "",
            "--config-file",
            "FILE",
            "configuration file (default: "
                    + HostEnvironment.ofThisProcess(false).defaultConfigurationFile() + ", if it exists)",
            null);
    static final List<DaemonFlag> ALL = Stream.concat(
                    Stream.of(HELP, VERSION, VALIDATE, CONFIG_FILE),
                    Arrays.stream(ConfigKey.values())
                            .map(key -> new DaemonFlag(
                                    key.shortFlag,
                                    key.flag,
                                    key.placeholder,
                                    key.description + (key.isList() ? " (repeatable)" : ""),
                                    key)))
            .toList();

    boolean needsValue() {
        return !placeholder.isEmpty();
    }

    /** Returns the first column of the flag's help entry. */
    String label() {
        return (shortName.isEmpty() ? "    " : shortName + ", ") + name + (needsValue() ? " " + placeholder : "");
    }
}
