package io.skep.cli.engine;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A daemon's address, as in {@code DOCKER_HOST}. */
sealed interface DaemonAddress {
    String DEFAULT_SOCKET = "/var/run/docker.sock";

    /** More lenient than {@code java.net.URI}, which rejects an underscore in a host and an at sign in a user. */
    Pattern AUTHORITY_AND_PATH =
            Pattern.compile("(?:(?<user>[^/:]*)@)?(?:\\[(?<ipv6>[^\\]]+)]|(?<host>[^\\s:/@?#\\[]*))"
                    + "(?::(?<port>\\d{1,5})?)?(?<path>/[^?#]*)?");

    record UnixSocket(Path path) implements DaemonAddress {}

    record Tcp(String host, int port) implements DaemonAddress {}

    /** The arguments of ssh that name the host and run {@code docker system dial-stdio} there. */
    record OverSsh(List<String> arguments) implements DaemonAddress {}

    record NamedPipe() implements DaemonAddress {}

    static DaemonAddress parse(String text) throws IOException {
        String[] parts = (text.contains("://") ? text : "tcp://" + text).split("://", 2);
        try {
            return switch (parts[0]) {
                case "unix" -> new UnixSocket(Path.of(parts[1].isEmpty() ? DEFAULT_SOCKET : parts[1]));
                case "tcp" -> tcp(match(parts[1]));
                case "ssh" -> ssh(match(parts[1]));
                case "npipe" -> new NamedPipe();
                default -> throw new IllegalArgumentException("unknown scheme");
            };
        } catch (IllegalArgumentException e) {
            throw new IOException(
                    "invalid daemon address \"" + text.replaceFirst(":[^/]*@", ":***@")
                            + "\": expected unix:///PATH, tcp://HOST:PORT or ssh://[USER@]HOST[:PORT][/SOCKET]",
                    e);
        }
    }

    private static Matcher match(String text) {
        Matcher url = AUTHORITY_AND_PATH.matcher(text);
        if (!url.matches() || Integer.parseInt("0" + part(url, "port")) > 65535) {
            throw new IllegalArgumentException("invalid host or port");
        }
        return url;
    }

    private static Tcp tcp(Matcher url) {
        String host = part(url, "ipv6") + part(url, "host");
        String port = part(url, "port");
        if (host.isEmpty() && !part(url, "path").isEmpty() && port.isEmpty()) {
            throw new IllegalArgumentException("a path without unix://");
        }
        // As in docker, the default port is the same with TLS.
        return new Tcp(host.isEmpty() ? "localhost" : host, port.isEmpty() ? 2375 : Integer.parseInt(port));
    }

    private static OverSsh ssh(Matcher url) {
        String host = part(url, "ipv6") + part(url, "host");
        if (host.isEmpty()) {
            throw new IllegalArgumentException("no host");
        }
        List<String> arguments = new ArrayList<>();
        if (!part(url, "user").isEmpty()) {
            arguments.addAll(List.of("-l", part(url, "user")));
        }
        if (!part(url, "port").isEmpty()) {
            arguments.addAll(List.of("-p", part(url, "port")));
        }
        arguments.addAll(List.of("--", host, "docker"));
        if (part(url, "path").length() > 1) {
            arguments.addAll(List.of("--host", quoteForShell("unix://" + part(url, "path"))));
        }
        arguments.addAll(List.of("system", "dial-stdio"));
        return new OverSsh(arguments);
    }

    private static String quoteForShell(String word) {
        return word.matches("[\\w:/.-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }

    private static String part(Matcher url, String name) {
        String encoded = url.group(name);
        return encoded == null ? "" : URLDecoder.decode(encoded.replace("+", "%2B"), StandardCharsets.UTF_8);
    }
}
