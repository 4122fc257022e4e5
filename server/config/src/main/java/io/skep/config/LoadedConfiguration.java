package io.skep.config;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The effective configuration and the source of each value.
 *
 * @param file the configuration file that was read, if any
 * @param values all keys in order, with one entry per list element
 * @param ignored one message per dockerd setting that was accepted but has no effect
 */
public record LoadedConfiguration(
        Configuration configuration, Optional<Path> file, List<Value> values, List<String> ignored) {
    public LoadedConfiguration {
        values = List.copyOf(values);
        ignored = List.copyOf(ignored);
    }

    /**
     * An effective value.
     *
     * @param text empty if unset
     * @param sources where it was set, lowest precedence first
     */
    public record Value(String key, String text, List<SettingSource> sources) {
        public Value {
            sources = List.copyOf(sources);
        }
    }

    /**
     * Reads the configuration file and merges it with the flags and the environment.
     *
     * @throws ConfigurationException listing every invalid key in the file, or else every invalid value
     */
    public static LoadedConfiguration load(DaemonArguments arguments, HostEnvironment hostEnvironment) {
        Path named = arguments.configurationFile();
        Path path = named == null ? hostEnvironment.defaultConfigurationFile() : named;
        boolean read = named != null || Files.exists(path);
        ConfigurationFile file = read ? ConfigurationFile.read(path) : ConfigurationFile.none(path);
        ConfigurationResolver.Resolved settings =
                ConfigurationResolver.resolved(file.settings(), arguments.flags(), hostEnvironment);
        List<Value> values = new ArrayList<>();
        settings.rows().forEach((key, rows) -> {
            if (rows.isEmpty()) {
                values.add(new Value(key.key, "", List.of(new SettingSource.Default())));
            }
            rows.forEach(row -> values.add(new Value(key.key, row.value(), row.sources())));
        });
        return new LoadedConfiguration(
                settings.configuration(),
                read ? Optional.of(path) : Optional.empty(),
                values,
                Stream.concat(file.ignored().stream(), arguments.ignored().stream())
                        .map(IgnoredSetting::toString)
                        .toList());
    }

    /** Returns the keys that differ in the other configuration and cannot be reloaded. */
    public List<String> changesThatNeedRestart(LoadedConfiguration other) {
        return Arrays.stream(ConfigKey.values())
                .filter(key -> !ConfigKey.RELOADABLE.contains(key))
                .map(key -> key.key)
                .filter(key -> !texts(key).equals(other.texts(key)))
                .toList();
    }

    private List<String> texts(String key) {
        return values.stream()
                .filter(value -> value.key().equals(key))
                .map(Value::text)
                .toList();
    }

    /** Returns a table of the effective values with their keys and sources, followed by the ignored settings. */
    public String explanation() {
        int keyWidth = width(Value::key);
        int valueWidth = width(Value::text);
        StringBuilder table = new StringBuilder();
        String format = "%-" + keyWidth + "s  %-" + valueWidth + "s  %s%n";
        table.append(String.format(format, "KEY", "VALUE", "SOURCE"));
        for (Value value : values) {
            String sources =
                    value.sources().stream().map(SettingSource::toString).collect(Collectors.joining(", "));
            table.append(String.format(format, value.key(), value.text().isEmpty() ? "-" : value.text(), sources));
        }
        ignored.forEach(sentence -> table.append(sentence).append(System.lineSeparator()));
        return table.toString();
    }

    private int width(Function<Value, String> column) {
        return values.stream()
                .mapToInt(value -> column.apply(value).length())
                .max()
                .orElse(0);
    }
}
