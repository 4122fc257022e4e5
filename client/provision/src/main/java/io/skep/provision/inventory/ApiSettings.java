package io.skep.provision.inventory;

import io.skep.certs.TextDecoder;
import io.skep.common.DurationText;
import io.skep.http.JsonText;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.CharacterCodingException;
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
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A mapping of {@code cluster.yaml} as the body of an API request. The files that it names are read only by
 * {@link #request}.
 */
public final class ApiSettings {
    static final int FILE_BYTES_MAX = 256 << 10;

    private interface Value {
        Object read() throws IOException;
    }

    private final Mapping source;
    private final Map<String, Path> files = new LinkedHashMap<>();
    private final List<String> keys = new ArrayList<>();
    private final Map<String, Value> fields = new LinkedHashMap<>();

    ApiSettings(Mapping source) {
        this.source = source;
    }

    public YamlPosition position() {
        return source.position();
    }

    /** Returns the file that a key names, or null. */
    public @Nullable Path fileOf(String key) {
        return files.get(key);
    }

    /** Returns the request body, which includes credentials. */
    public Map<String, Object> request() throws IOException {
        Map<String, Object> request = new LinkedHashMap<>();
        for (Map.Entry<String, Value> field : fields.entrySet()) {
            request.put(field.getKey(), field.getValue().read());
        }
        return request;
    }

    /** Converts the value of a key. */
    interface Converter {
        Object convert(YamlValue value) throws YamlException;
    }

    private @Nullable YamlValue declare(String key) {
        keys.add(key);
        return source.get(key);
    }

    ApiSettings value(String key, String field, Converter converter) throws YamlException {
        YamlValue value = declare(key);
        if (value != null) {
            Object converted = converter.convert(value);
            fields.put(field, () -> converted);
        }
        return this;
    }

    ApiSettings text(String key, String field) throws YamlException {
        return value(key, field, value -> value.asText(key));
    }

    ApiSettings seconds(String key, String field) throws YamlException {
        return value(key, field, value -> {
            String text = value.asText(key);
            try {
                return DurationText.parse(text).toSeconds();
            } catch (IllegalArgumentException e) {
                throw value.position().error("invalid " + key + " \"" + text + "\": " + e.getMessage());
            }
        });
    }

    /** Declares a key that names a text file. */
    ApiSettings file(String key, String field) throws YamlException {
        return file(key, field, text -> text.replace("\r\n", "\n"));
    }

    private ApiSettings file(String key, String field, UnaryOperator<String> normalize) throws YamlException {
        YamlValue value = declare(key);
        if (value != null) {
            String name = value.asText(key);
            if (name.contains("\n")) {
                throw value.position().error("invalid " + key + ": expected the name of a file, not its content");
            }
            try {
                files.put(key, NamedFiles.path(name, value.position()));
            } catch (InvalidPathException e) {
                throw value.position().error("failed to read " + name + ": " + e.getMessage());
            }
            fields.put(field, () -> normalize.apply(read(name, value.position())));
        }
        return this;
    }

    /** Declares a key that names a file with one line, such as a token. */
    ApiSettings lineFile(String key, String field) throws YamlException {
        return file(key, field, String::strip);
    }

    /** Declares a mapping of registry hosts to logins, which become values of {@code X-Registry-Auth}. */
    ApiSettings registryLogins(String key, String field) throws YamlException {
        YamlValue value = declare(key);
        if (value == null) {
            return this;
        }
        Map<String, ApiSettings> logins = new TreeMap<>();
        for (Map.Entry<String, YamlValue.Member> host :
                value.asMapping(key).members().entrySet()) {
            logins.put(
                    host.getKey(),
                    new ApiSettings(host.getValue().value().asMapping("a registry login"))
                            .text("username", "username")
                            .lineFile("password-file", "password")
                            .checked("username", "password-file"));
        }
        fields.put(field, () -> {
            Map<String, String> headers = new TreeMap<>();
            for (Map.Entry<String, ApiSettings> login : logins.entrySet()) {
                headers.put(
                        login.getKey(),
                        Base64.getUrlEncoder()
                                .encodeToString(
                                        JsonText.compact(login.getValue().request())
                                                .getBytes(StandardCharsets.UTF_8)));
            }
            return headers;
        });
        return this;
    }

    /** Rejects the keys that were not declared, and requires some. */
    ApiSettings checked(String... required) throws YamlException {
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
        return this;
    }

    private static String read(String name, YamlPosition position) throws YamlException {
        String cause;
        try (InputStream in = Files.newInputStream(NamedFiles.path(name, position))) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            if (bytes.length <= FILE_BYTES_MAX) {
                return TextDecoder.decode(bytes);
            }
            cause = "it exceeds the limit of " + (FILE_BYTES_MAX >> 10) + " KiB";
        } catch (NoSuchFileException e) {
            cause = "it does not exist; a relative path starts in the directory of the cluster file";
        } catch (AccessDeniedException e) {
            cause = "permission denied";
        } catch (CharacterCodingException e) {
            cause = "it is not text in UTF-8 or UTF-16";
        } catch (IOException | InvalidPathException e) {
            cause = String.valueOf(e.getMessage());
        }
        throw position.error("failed to read " + name + ": " + cause);
    }
}
