package io.skep.provision.inventory;

import io.skep.common.text.DurationText;
import io.skep.common.text.TextDecoder;
import io.skep.http.JsonText;
import io.skep.provision.inventory.ApiSettings.Value;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Declares and parses the keys of a mapping that becomes {@link ApiSettings}. An absent key reads as empty. */
final class SettingsMapping {
    private final Mapping source;
    private final Map<String, Path> files = new LinkedHashMap<>();
    private final List<String> keys = new ArrayList<>();

    SettingsMapping(Mapping source) {
        this.source = source;
    }

    /** Converts the value of a key. */
    interface Converter<V> {
        V convert(YamlValue value) throws YamlException;
    }

    private @Nullable YamlValue declare(String key) {
        keys.add(key);
        return source.get(key);
    }

    <V> Optional<V> value(String key, Converter<V> converter) throws YamlException {
        YamlValue value = declare(key);
        return value == null ? Optional.empty() : Optional.of(converter.convert(value));
    }

    Optional<String> text(String key) throws YamlException {
        return value(key, value -> value.asText(key));
    }

    Optional<Long> seconds(String key) throws YamlException {
        return value(key, value -> {
            String text = value.asText(key);
            try {
                return DurationText.parse(text).toSeconds();
            } catch (IllegalArgumentException e) {
                throw value.position().error("invalid " + key + " \"" + text + "\": " + e.getMessage());
            }
        });
    }

    /** Declares a key that names a text file. */
    Value<String> file(String key) throws YamlException {
        return file(key, text -> text.replace("\r\n", "\n"));
    }

    private Value<String> file(String key, UnaryOperator<String> normalize) throws YamlException {
        YamlValue value = declare(key);
        if (value == null) {
            return () -> "";
        }
        String name = value.asText(key);
        if (name.contains("\n")) {
            throw value.position().error("invalid " + key + ": expected the name of a file, not its content");
        }
        try {
            files.put(key, NamedFiles.path(name, value.position()));
        } catch (InvalidPathException e) {
            throw value.position().error("failed to read " + name + ": " + e.getMessage());
        }
        return () -> normalize.apply(read(name, value.position()));
    }

    /** Declares a key that names a file with one line, such as a token. */
    Value<String> lineFile(String key) throws YamlException {
        return file(key, String::strip);
    }

    /** Declares a mapping of registry hosts to logins, which become values of {@code X-Registry-Auth}. */
    Value<Map<String, String>> registryLogins(String key) throws YamlException {
        YamlValue value = declare(key);
        if (value == null) {
            return Map::of;
        }
        Map<String, ApiSettings<String>> logins = new TreeMap<>();
        for (Map.Entry<String, YamlValue.Member> host :
                value.asMapping(key).members().entrySet()) {
            logins.put(host.getKey(), registryLogin(host.getValue().value().asMapping("a registry login")));
        }
        return () -> {
            Map<String, String> headers = new TreeMap<>();
            for (Map.Entry<String, ApiSettings<String>> login : logins.entrySet()) {
                headers.put(login.getKey(), login.getValue().request());
            }
            return headers;
        };
    }

    private static ApiSettings<String> registryLogin(Mapping login) throws YamlException {
        SettingsMapping keys = new SettingsMapping(login);
        String username = keys.text("username").orElse("");
        Value<String> password = keys.lineFile("password-file");
        return keys.checked(
                () -> {
                    // Managers compare the encoded text, so the fields keep their order.
                    Map<String, String> fields = new LinkedHashMap<>();
                    fields.put("username", username);
                    fields.put("password", password.read());
                    return Base64.getUrlEncoder()
                            .encodeToString(JsonText.compact(fields).getBytes(StandardCharsets.UTF_8));
                },
                "username",
                "password-file");
    }

    /** Rejects the keys that were not declared, and requires some. */
    <T> ApiSettings<T> checked(Value<T> body, String... required) throws YamlException {
        for (Map.Entry<String, YamlValue.Member> member : source.members().entrySet()) {
            String key = member.getKey();
            if (!keys.contains(key) && keys.contains(key + "-file")) {
                throw member.getValue()
                        .position()
                        .error("\"" + key
                                + "\" cannot be set in this file; save it in its own file, and name that with " + key
                                + "-file");
            }
        }
        source.allowOnly(keys);
        for (String key : required) {
            var _ = source.require(key);
        }
        return settings(body);
    }

    <T> ApiSettings<T> settings(Value<T> body) {
        return new ApiSettings<>(source.position(), files, body);
    }

    private static String read(String name, YamlPosition position) throws YamlException {
        String cause;
        try (InputStream in = Files.newInputStream(NamedFiles.path(name, position))) {
            byte[] bytes = in.readNBytes(ApiSettings.FILE_BYTES_MAX + 1);
            if (bytes.length <= ApiSettings.FILE_BYTES_MAX) {
                return TextDecoder.decode("it", bytes);
            }
            cause = "it exceeds the limit of " + (ApiSettings.FILE_BYTES_MAX >> 10) + " KiB";
        } catch (NoSuchFileException e) {
            cause = "it does not exist; a relative path starts in the directory of the cluster file";
        } catch (AccessDeniedException e) {
            cause = "permission denied";

        } catch (IOException | InvalidPathException e) {
            cause = String.valueOf(e.getMessage());
        }
        throw position.error("failed to read " + name + ": " + cause);
    }
}
