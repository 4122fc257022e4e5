package io.skep.daemon.config;

import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One flag of skepd's command line.
 *
 * @param shortName the form of one letter, such as {@code -H}, or empty
 * @param placeholder stands for the value in the help; empty for a flag that may be there without one
 * @param key what it sets, or null when it is about the program itself
 */
record Flag(
        String shortName,
        String name,
        String placeholder,
        String description,
        @Nullable Key key) {
    static final Flag HELP = new Flag("-h", "--help", "", "print this and exit", null);
    static final Flag VERSION = new Flag("-v", "--version", "", "print the version and exit", null);
    static final Flag VALIDATE = new Flag(
            "", "--validate", "", "check the configuration, print it with where each value came from, exit", null);
    static final Flag CONFIG_FILE = new Flag(
            "",
            "--config-file",
            "FILE",
            "configuration file; without it "
                    + Surroundings.ofThisProcess(false).defaultConfigurationFile() + " is read if it is there",
            null);
    static final List<Flag> ALL = Stream.concat(
                    Stream.of(HELP, VERSION, VALIDATE, CONFIG_FILE),
                    Arrays.stream(Key.values())
                            .map(key -> new Flag(
                                    key.shortFlag,
                                    key.flag,
                                    key.placeholder,
                                    (key.isList() ? "* " : "") + key.description,
                                    key)))
            .toList();

    boolean needsValue() {
        return !placeholder.isEmpty();
    }

    /** Returns what the help says of it in its first column. */
    String label() {
        return (shortName.isEmpty() ? "    " : shortName + ", ") + name + (needsValue() ? "=" + placeholder : "");
    }
}
