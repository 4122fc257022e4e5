package io.skep.engine.volume;

import io.skep.common.text.TextDecoder;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Where a plugin listens, as its socket, {@code .spec} or {@code .json} file says. */
sealed interface PluginAddress {
    int FILE_BYTES_MAX = 64 << 10;

    /** A Unix socket. */
    record Unix(String path) implements PluginAddress {
        @Override
        public String toString() {
            return "unix://" + path;
        }
    }

    /** A TCP port, without TLS if {@code tls} is null. */
    record Tcp(String host, int port, @Nullable TlsFiles tls) implements PluginAddress {
        @Override
        public String toString() {
            return (tls == null ? "tcp://" : "https://") + host + ":" + port;
        }
    }

    /** The {@code TLSConfig} of a JSON file. Paths that are not set are empty. */
    record TlsFiles(boolean skipVerify, String ca, String certificate, String key) {}

    static PluginAddress read(Path file) throws IOException {
        String name = file.toString();
        if (name.endsWith(".sock")) {
            return new Unix(name);
        }
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            if (bytes.length > FILE_BYTES_MAX) {
                throw new IOException("the file is larger than 64 KiB");
            }
            String text = TextDecoder.decode("the file", bytes).strip();
            return name.endsWith(".json") ? fromJson(text) : fromUrl(text, null);

        } catch (IOException e) {
            throw new IOException("invalid plugin file " + file + ": " + e.getMessage(), e);
        }
    }

    private static PluginAddress fromJson(String text) throws IOException {
        Map<String, @Nullable Object> fields =
                anyCase(OciJson.parse(text.getBytes(StandardCharsets.UTF_8)).copy());
        TlsFiles tls = null;
        if (fields.get("TLSConfig") instanceof Map<?, ?> config) {
            Map<String, @Nullable Object> files = anyCase(config);
            tls = new TlsFiles(
                    files.get("InsecureSkipVerify") instanceof Boolean skip && skip,
                    text(files, "CAFile"),
                    text(files, "CertFile"),
                    text(files, "KeyFile"));
        }
        return fromUrl(text(fields, "Addr"), tls);
    }

    /** Docker ignores the case of field names. */
    private static Map<String, @Nullable Object> anyCase(Map<?, ?> object) {
        Map<String, @Nullable Object> fields = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        object.forEach((name, value) -> fields.put(String.valueOf(name), value));
        return fields;
    }

    private static String text(Map<String, @Nullable Object> fields, String name) {
        return fields.get(name) instanceof String value ? value : "";
    }

    private static PluginAddress fromUrl(String url, @Nullable TlsFiles tls) throws IOException {
        String expected = "expected an address such as unix:///PATH, tcp://HOST:PORT or https://HOST:PORT";
        int end = url.indexOf("://");
        String scheme = end < 0 ? "" : url.substring(0, end).toLowerCase(Locale.ROOT);
        if (scheme.equals("unix") && url.startsWith("/", end + 3)) {
            return new Unix(url.substring(end + 3));
        }
        try {
            URI uri = new URI(url);
            int port = switch (scheme) {
                case "tcp" -> uri.getPort();
                case "http" -> uri.getPort() < 0 ? 80 : uri.getPort();
                case "https" -> uri.getPort() < 0 ? 443 : uri.getPort();
                default -> -1;
            };
            if (uri.getHost() == null || port <= 0 || port > 65535) {
                throw new IOException(expected);
            }
            return new Tcp(
                    uri.getHost(), port, tls == null && scheme.equals("https") ? new TlsFiles(false, "", "", "") : tls);
        } catch (URISyntaxException e) {
            throw new IOException(expected, e);
        }
    }
}
