package io.skep.config;

import io.skep.common.text.EditDistance;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Parses skepd's command line. Flags match dockerd's where the meaning is the same, and follow the same syntax: a value
 * follows its flag after {@code =} or as the next argument, and short boolean flags can be combined.
 *
 * <p>No library is used, because parsing delays every start.
 */
public final class DaemonArguments {
    private static final int USAGE_COLUMNS = 110;
    private static final int USAGE_DESCRIPTION_COLUMN = 29;

    /** The names of the flags that were given. */
    private final Set<String> given = new HashSet<>();

    private final Map<ConfigKey, List<RawSetting>> flags = new EnumMap<>(ConfigKey.class);
    private final List<IgnoredSetting> passed = new ArrayList<>();
    private @Nullable Path configurationFile;

    private DaemonArguments() {}

    /**
     * Parses the arguments. If a single-valued flag is repeated, the last value wins.
     *
     * @throws ConfigurationException for a usage error
     */
    public static DaemonArguments parse(List<String> arguments) {
        DaemonArguments parsed = new DaemonArguments();
        Iterator<String> words = arguments.iterator();
        while (words.hasNext() && !parsed.help()) {
            String word = words.next();
            if (word.startsWith("--") && word.length() > 2) {
                parsed.readLong(word, words);
            } else if (word.startsWith("-") && word.length() > 1 && !word.equals("--")) {
                parsed.readShort(word, words);
            } else {
                throw ConfigurationException.usage("unexpected argument \"" + word + "\": skepd accepts only flags");
            }
        }
        return parsed;
    }

    private void readLong(String word, Iterator<String> more) {
        int equals = word.indexOf('=');
        String name = equals < 0 ? word : word.substring(0, equals);
        DockerdOnlyOption foreign = DockerdOnlyOption.byFlag(name);
        if (foreign != null) {
            ignore(foreign, name, equals < 0 ? null : word.substring(equals + 1), more);
            return;
        }
        DaemonFlag flag = find(name);
        if (equals >= 0) {
            set(flag, word.substring(equals + 1));
        } else {
            set(flag, flag.needsValue() ? next(flag, more) : "true");
        }
    }

    private void readShort(String word, Iterator<String> more) {
        for (int i = 1; i < word.length(); i++) {
            String name = "-" + word.charAt(i);
            String rest = word.substring(i + 1);
            DockerdOnlyOption foreign = DockerdOnlyOption.byFlag(name);
            if (foreign != null) {
                ignore(foreign, name, rest.isEmpty() ? null : rest.substring(rest.startsWith("=") ? 1 : 0), more);
                return;
            }
            DaemonFlag flag = find(name);
            if (rest.startsWith("=")) {
                set(flag, rest.substring(1));
                return;
            }
            if (flag.needsValue()) {
                set(flag, rest.isEmpty() ? next(flag, more) : rest);
                return;
            }
            set(flag, "true");
        }
    }

    /** Accepts a dockerd-only flag if its value makes no difference to Skep, and rejects it otherwise. */
    private void ignore(DockerdOnlyOption foreign, String name, @Nullable String written, Iterator<String> more) {
        String value = written;
        if (value == null) {
            value = DockerdOnlyOption.needsValue(name) && more.hasNext() ? more.next() : "true";
        }
        if (!foreign.accepts(value)) {
            throw ConfigurationException.usage("Skep does not support the flag " + name + ": " + foreign.hint());
        }
        passed.add(new IgnoredSetting(foreign, new SettingSource.Flag(name)));
    }

    private static DaemonFlag find(String name) {
        for (DaemonFlag flag : DaemonFlag.ALL) {
            if (flag.name().equals(name) || flag.shortName().equals(name)) {
                return flag;
            }
        }
        throw ConfigurationException.usage("unknown flag " + name + "; "
                + (name.startsWith("--")
                        ? "did you mean "
                                + EditDistance.closest(
                                        name, DaemonFlag.ALL.stream().map(DaemonFlag::name)) + "?"
                        : "see skepd --help"));
    }

    private static String next(DaemonFlag flag, Iterator<String> more) {
        if (!more.hasNext()) {
            throw ConfigurationException.usage("flag " + flag.name() + " requires a value: " + flag.placeholder());
        }
        return more.next();
    }

    private void set(DaemonFlag flag, String value) {
        given.add(flag.name());
        if (flag.key() != null) {
            flags.computeIfAbsent(flag.key(), _ -> new ArrayList<>())
                    .add(new RawSetting(value, new SettingSource.Flag(flag.name())));
        } else if (flag.needsValue()) {
            try {
                configurationFile = value.isEmpty() ? null : Path.of(value).toAbsolutePath();
            } catch (InvalidPathException e) {
                throw ConfigurationException.usage("flag " + flag.name() + ": \"" + value + "\": " + e.getReason());
            }
        } else if (!value.equals("true")) {
            throw ConfigurationException.usage("flag " + flag.name() + " does not take a value");
        }
    }

    /** Returns the text of {@code --help}. */
    public static String usage() {
        StringBuilder text = new StringBuilder("""
                Usage: skepd [OPTIONS]

                The Skep daemon: runs containers and a swarm node, and serves the Docker Engine API.

                Options:
                """);
        Map<ConfigKey, List<ConfigurationResolver.Row>> defaults = ConfigurationResolver.resolved(
                        Map.of(), Map.of(), HostEnvironment.ofThisProcess(false))
                .rows();
        DaemonFlag.ALL.stream()
                .sorted(Comparator.comparing(DaemonFlag::name))
                .forEach(flag -> describe(flag, defaultOf(flag, defaults), text));
        return text.append(
                        "\nThese options can also be set in the configuration file: see the manual's reference of daemon.json.\n")
                .toString();
    }

    /** Returns the suffix that shows a flag's default. As in dockerd's help, empty, false and 0 are omitted. */
    private static String defaultOf(DaemonFlag flag, Map<ConfigKey, List<ConfigurationResolver.Row>> defaults) {
        List<ConfigurationResolver.Row> rows =
                flag.key() == null ? List.of() : defaults.getOrDefault(flag.key(), List.of());
        String value = rows.isEmpty() ? "" : rows.getFirst().value();
        return Set.of("", "false", "0").contains(value) ? "" : " (default: " + value + ")";
    }

    private static void describe(DaemonFlag flag, String suffix, StringBuilder text) {
        int start = text.length();
        text.append("  ").append(flag.label());
        if (text.length() - start >= USAGE_DESCRIPTION_COLUMN) {
            text.append('\n');
            start = text.length();
        }
        text.repeat(' ', USAGE_DESCRIPTION_COLUMN - (text.length() - start));
        String separator = "";
        for (String word : (flag.description() + suffix).split(" ", -1)) {
            if (text.length() - start + separator.length() + word.length() > USAGE_COLUMNS) {
                text.append('\n');
                start = text.length();
                text.repeat(' ', USAGE_DESCRIPTION_COLUMN);
                separator = "";
            }
            text.append(separator).append(word);
            separator = " ";
        }
        text.append('\n');
    }

    /** Whether {@code --help} was given. */
    public boolean help() {
        return given.contains(DaemonFlag.HELP.name());
    }

    /** Whether {@code --version} was given. */
    public boolean version() {
        return given.contains(DaemonFlag.VERSION.name());
    }

    /** Whether {@code --validate} was given. */
    public boolean validate() {
        return given.contains(DaemonFlag.VALIDATE.name());
    }

    @Nullable
    Path configurationFile() {
        return configurationFile;
    }

    Map<ConfigKey, List<RawSetting>> flags() {
        return flags;
    }

    /** Returns the dockerd flags that were accepted but have no effect. */
    List<IgnoredSetting> ignored() {
        return passed;
    }
}
