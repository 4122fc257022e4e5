package io.skep.config;

import io.skep.common.text.ByteSizes;
import io.skep.common.text.EditDistance;
import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import io.skep.config.ConfigJson.Position;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A strict reader for {@code daemon.json}. Unknown keys and wrong types are errors, and all of them are reported
 * together. As in Docker, an empty file has no settings, and an empty string or null counts as unset; Docker's
 * documented example relies on that.
 */
final class ConfigurationFile {
    /** Larger than any real configuration, so that {@code --config-file} with the wrong file fails quickly. */
    private static final int MAXIMUM_BYTES = 1024 * 1024;

    /** A nested object whose keys are also accepted at the top level. */
    private static final String GROUP = "proxies";
    /** The singular form of {@code host-gateway-ips}, which takes one string instead of an array. */
    private static final String SINGLE = "host-gateway-ip";

    private static final Map<String, ConfigKey> KEYS = new HashMap<>();

    static {
        for (ConfigKey key : ConfigKey.values()) {
            KEYS.put(key.key, key);
        }
        KEYS.put(SINGLE, ConfigKey.HOST_GATEWAY_IPS);
    }

    private final Path path;
    private final Map<ConfigKey, List<RawSetting>> settings = new EnumMap<>(ConfigKey.class);
    private final List<IgnoredSetting> passed = new ArrayList<>();

    private ConfigurationFile(Path path) {
        this.path = path;
    }

    /** Reads a configuration file, which must exist. */
    static ConfigurationFile read(Path path) {
        byte[] bytes;
        try (InputStream in = Files.newInputStream(path)) {
            // It may be a pipe, which has no size.
            bytes = in.readNBytes(MAXIMUM_BYTES + 1);
            if (bytes.length > MAXIMUM_BYTES) {
                throw ConfigurationException.value(path + ": too large for a configuration file (limit: "
                        + MAXIMUM_BYTES + " bytes); check --config-file");
            }
        } catch (NoSuchFileException e) {
            throw ConfigurationException.value(
                    path + ": configuration file not found; create it or check --config-file");
        } catch (AccessDeniedException e) {
            throw ConfigurationException.value(path + ": permission denied; check the file's owner and mode");
        } catch (IOException e) {
            throw ConfigurationException.value("failed to read " + path + ": " + e.getMessage());
        }
        return parse(path, bytes);
    }

    static ConfigurationFile parse(Path path, byte[] bytes) {
        ConfigurationFile file = new ConfigurationFile(path);
        ConfigJson document;
        try {
            String text = TextDecoder.decode("the file", bytes);
            if (text.isBlank()) {
                return file;
            }
            document = ConfigJsonParser.parse(text);
        } catch (InvalidTextException e) {
            throw file.error(new Position(1, 1), String.valueOf(e.getMessage()));
        } catch (ConfigJsonParser.SyntaxException e) {
            throw file.error(e.position(), String.valueOf(e.getMessage()));
        }
        if (document instanceof ConfigJson.Null) {
            return file;
        }
        if (!(document instanceof ConfigJson.Members(Position _, List<ConfigJson.Member> members))) {
            throw file.error(document.position(), "the file must contain a JSON object, not " + document.typeName());
        }
        List<ConfigurationException> errors = new ArrayList<>();
        for (ConfigJson.Member member : members) {
            try {
                file.add(member);
            } catch (ConfigurationException mistake) {
                errors.add(mistake);
            }
        }
        if (!errors.isEmpty()) {
            throw ConfigurationException.all(errors);
        }
        return file;
    }

    /** Returns a file without any setting. */
    static ConfigurationFile none(Path path) {
        return new ConfigurationFile(path);
    }

    Map<ConfigKey, List<RawSetting>> settings() {
        return settings;
    }

    /** Returns the dockerd settings that were accepted but have no effect. */
    List<IgnoredSetting> ignored() {
        return passed;
    }

    /** Whether a key is one of Skep's. */
    static boolean isKnown(String name) {
        return KEYS.containsKey(name) || name.equals(GROUP);
    }

    private void add(ConfigJson.Member member) {
        if (member.name().equals(GROUP)
                && member.value() instanceof ConfigJson.Members(Position _, List<ConfigJson.Member> inner)) {
            inner.forEach(this::add);
            return;
        }
        ConfigKey key = KEYS.get(member.name());
        if (key == null) {
            ignore(member);
            return;
        }
        if (member.value() instanceof ConfigJson.Null) {
            return;
        }
        List<RawSetting> values = new ArrayList<>();
        switch (key.type) {
            case STRING -> {
                String text = text(key, member.value(), "\"" + key.key + "\"");
                if (!text.isEmpty()) {
                    values.add(setting(member.value(), text));
                }
            }
            case BOOLEAN -> {
                if (!(member.value() instanceof ConfigJson.Bool(Position _, boolean value))) {
                    throw wrongType(key, member.value());
                }
                values.add(setting(member.value(), Boolean.toString(value)));
            }
            case INTEGER -> {
                if (!(member.value() instanceof ConfigJson.Numeral(Position _, String value))) {
                    throw wrongType(key, member.value());
                }
                values.add(setting(member.value(), value));
            }
            case STRINGS -> {
                List<ConfigJson> elements =
                        member.name().equals(SINGLE) ? List.of(member.value()) : elements(key, member.value());
                for (ConfigJson element : elements) {
                    values.add(setting(element, text(key, element, "each element of \"" + key.key + "\"")));
                }
            }
            case OPTIONS -> members(key, member.value()).forEach(option -> values.add(option(key, option, "")));
            case OPTIONS_BY_DRIVER ->
                members(key, member.value())
                        .forEach(driver -> members(key, driver.value())
                                .forEach(option -> values.add(option(key, option, driver.name() + "="))));
            case ULIMITS ->
                members(key, member.value())
                        .forEach(limit -> values.add(setting(limit.value(), limit.name() + "=" + ulimit(key, limit))));
            case POOLS -> {
                for (ConfigJson element : elements(key, member.value())) {
                    values.add(setting(element, pool(key, element)));
                }
            }
            case BUILDER -> buildCache(member.value()).ifPresent(size -> values.add(setting(member.value(), size)));
            case RUNTIMES -> {
                for (ConfigJson.Member runtime : members(key, member.value())) {
                    values.add(setting(runtime.value(), runtime.name() + "=" + runtime(runtime)));
                }
            }
        }
        if (!values.isEmpty()) {
            settings.computeIfAbsent(key, _ -> new ArrayList<>()).addAll(values);
        }
    }

    /**
     * Handles a key that Skep does not have: accepts a dockerd key with a harmless value, and rejects anything else.
     */
    private void ignore(ConfigJson.Member member) {
        String name = member.name();
        DockerdOnlyOption foreign = DockerdOnlyOption.byKey(name);
        if (foreign == null) {
            Stream<String> own = Arrays.stream(ConfigKey.values()).map(key -> key.key);
            Stream<String> docker =
                    DockerdOnlyOption.ALL.stream().map(DockerdOnlyOption::key).flatMap(Stream::ofNullable);
            String nearest = EditDistance.closest(name, Stream.concat(own, docker));
            boolean similar =
                    EditDistance.distance(name.toLowerCase(Locale.ROOT), nearest) <= Math.max(2, name.length() / 2);
            throw error(
                    member.position(),
                    "unknown key \"" + name + "\"; "
                            + (similar ? "did you mean \"" + nearest + "\"?" : "remove it, or see skepd --help"));
        }
        if (!foreign.accepts(member.value())) {
            throw error(member.position(), "Skep does not support \"" + name + "\": " + foreign.hint());
        }
        passed.add(new IgnoredSetting(foreign, source(member.position())));
    }

    private List<ConfigJson> elements(ConfigKey key, ConfigJson value) {
        if (!(value instanceof ConfigJson.Array(Position _, List<ConfigJson> elements))) {
            throw wrongType(key, value);
        }
        return elements;
    }

    private List<ConfigJson.Member> members(ConfigKey key, ConfigJson value) {
        if (!(value instanceof ConfigJson.Members(Position _, List<ConfigJson.Member> members))) {
            throw wrongType(key, value);
        }
        return members;
    }

    private RawSetting option(ConfigKey key, ConfigJson.Member option, String before) {
        return setting(
                option.value(),
                before + option.name() + "=" + text(key, option.value(), "the option \"" + option.name() + "\""));
    }

    /** Converts a ulimit to the flag syntax, SOFT:HARD. Field names are case-insensitive, and "Name" is ignored. */
    private String ulimit(ConfigKey key, ConfigJson.Member limit) {
        Map<String, String> parts = new HashMap<>(Map.of("soft", "0", "hard", "0"));
        for (ConfigJson.Member part : members(key, limit.value())) {
            if (part.value() instanceof ConfigJson.Numeral(Position _, String number)) {
                parts.put(part.name().toLowerCase(Locale.ROOT), number);
            } else if (!part.name().equalsIgnoreCase("name")) {
                throw wrongType(key, part.value());
            }
        }
        return parts.get("soft") + ":" + parts.get("hard");
    }

    private String text(ConfigKey key, ConfigJson value, String what) {
        if (value instanceof ConfigJson.Text(Position _, String text)) {
            return text;
        }
        if (key.isList()) {
            throw error(value.position(), what + " must be a string, not " + value.typeName());
        }
        throw wrongType(key, value);
    }

    /** Converts {@code {"base": "10.0.0.0/8", "size": 24}} to the flag syntax. */
    private String pool(ConfigKey key, ConfigJson element) {
        if (!(element instanceof ConfigJson.Members(Position _, List<ConfigJson.Member> members))) {
            throw error(
                    element.position(),
                    "each element of \"" + key.key + "\" must be an object, not " + element.typeName());
        }
        List<String> parts = new ArrayList<>();
        for (ConfigJson.Member member : members) {
            String value = switch (member.value()) {
                case ConfigJson.Text(Position _, String text) when member.name().equals("base") -> text;
                case ConfigJson.Numeral(Position _, String text)
                when member.name().equals("size") -> text;
                default ->
                    throw error(
                            member.position(),
                            "each element of \"" + key.key
                                    + "\" must have \"base\" (a string) and \"size\" (a number), not \"" + member.name()
                                    + "\" as " + member.value().typeName());
            };
            parts.add(member.name() + "=" + value);
        }
        return String.join(",", parts);
    }

    /**
     * Returns the size that {@code builder.gc} gives the cache, by any of the names that Docker has for it. Of several
     * rules the largest size wins; percentages of the disk are ignored.
     */
    private Optional<String> buildCache(ConfigJson builder) {
        List<String> sizes = new ArrayList<>();
        for (ConfigJson.Member part : members(ConfigKey.BUILDER, builder)) {
            if (part.name().equals("gc")) {
                for (ConfigJson.Member option : members(ConfigKey.BUILDER, part.value())) {
                    if (option.name().equals("enabled")
                            && option.value() instanceof ConfigJson.Bool(Position _, boolean on)) {
                        if (!on) {
                            return Optional.of(ConfigurationResolver.UNLIMITED);
                        }
                    } else if (option.value() instanceof ConfigJson.Array(Position _, List<ConfigJson> rules)) {
                        rules.forEach(
                                rule -> members(ConfigKey.BUILDER, rule).forEach(each -> addCacheSize(each, sizes)));
                    } else {
                        addCacheSize(option, sizes);
                    }
                }
            }
        }
        return sizes.stream().max(Comparator.comparingLong(ByteSizes::parse));
    }

    private void addCacheSize(ConfigJson.Member option, List<String> sizes) {
        boolean isSize = option.name().matches("(?i)(default)?(keepStorage|reservedSpace|maxUsedSpace)");
        if (isSize && option.value() instanceof ConfigJson.Text(Position at, String text)) {
            if (!text.isEmpty() && !text.endsWith("%")) {
                try {
                    var _ = ByteSizes.parse(text);
                } catch (IllegalArgumentException e) {
                    throw error(at, "\"" + option.name() + "\" of \"builder\": " + e.getMessage());
                }
                sizes.add(text);
            }
        }
    }

    /** Returns the runtime's path and arguments. Unknown fields are ignored, as in dockerd. */
    private String runtime(ConfigJson.Member runtime) {
        if (!(runtime.value() instanceof ConfigJson.Members(Position _, List<ConfigJson.Member> members))) {
            throw error(
                    runtime.value().position(),
                    "the runtime \"" + runtime.name() + "\" must be an object, not "
                            + runtime.value().typeName());
        }
        String path = "";
        List<String> arguments = new ArrayList<>();
        for (ConfigJson.Member member : members) {
            switch (member.name()) {
                case "path" -> path = text(ConfigKey.RUNTIMES, member.value(), "the \"path\" of a runtime");
                case "runtimeArgs" -> {
                    for (ConfigJson argument : elements(ConfigKey.RUNTIMES, member.value())) {
                        arguments.add(text(ConfigKey.RUNTIMES, argument, "each element of \"runtimeArgs\""));
                    }
                }
                case "runtimeType", "options" ->
                    throw error(member.position(), "only runc-compatible runtimes with a \"path\" are supported");
                default -> {}
            }
        }
        if (path.isEmpty()) {
            throw error(runtime.value().position(), "the runtime \"" + runtime.name() + "\" has no \"path\"");
        }
        arguments.addFirst(path);
        return String.join(" ", arguments);
    }

    private RawSetting setting(ConfigJson at, String text) {
        return new RawSetting(text, source(at.position()));
    }

    private SettingSource source(Position position) {
        return new SettingSource.File(path, position.line(), position.column());
    }

    private ConfigurationException wrongType(ConfigKey key, ConfigJson value) {
        return error(
                value.position(), "\"" + key.key + "\" must be " + key.type.description + ", not " + value.typeName());
    }

    private ConfigurationException error(Position position, String message) {
        return ConfigurationException.value(path + ":" + position.line() + ":" + position.column() + ": " + message);
    }
}
