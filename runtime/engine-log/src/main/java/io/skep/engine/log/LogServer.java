package io.skep.engine.log;

import io.skep.common.EngineException;
import io.skep.engine.record.LogConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The address and transport of a local or remote log server. */
sealed interface LogServer {
    /** The syslog driver's TLS options. */
    String CA_CERTIFICATE = "syslog-tls-ca-cert";

    String CERTIFICATE = "syslog-tls-cert";
    String KEY = "syslog-tls-key";
    String SKIP_VERIFY = "syslog-tls-skip-verify";

    /** The standard paths of the local syslog socket. */
    List<Path> LOCAL_SOCKETS = List.of(Path.of("/dev/log"), Path.of("/var/run/syslog"), Path.of("/var/run/log"));

    int SYSLOG_PORT = 514;
    int GELF_PORT = 12201;
    int FLUENTD_PORT = 24224;

    /** UDP, with one datagram per message. */
    record Udp(String host, int port) implements LogServer {}

    /** GELF over UDP, with long messages split into chunks. */
    record Gelf(String host, int port) implements LogServer {}

    record Tcp(String host, int port) implements LogServer {}

    /**
     * A TLS stream.
     *
     * @param ca path of the trusted certificates, or empty for the host's CA store
     * @param certificate path of the client certificate, or empty
     * @param key path of the client key, or empty
     * @param skipVerify whether verification of the server certificate is skipped
     */
    record Tls(String host, int port, String ca, String certificate, String key, boolean skipVerify)
            implements LogServer {}

    /** A unix socket. */
    record UnixSocket(Path socket, boolean datagrams) implements LogServer {}

    /** Returns the address as users write it. */
    default String address() {
        return switch (this) {
            case Udp udp -> "udp://" + udp.host() + ":" + udp.port();
            case Gelf gelf -> "udp://" + gelf.host() + ":" + gelf.port();
            case Tcp tcp -> "tcp://" + tcp.host() + ":" + tcp.port();
            case Tls tls -> "tcp+tls://" + tls.host() + ":" + tls.port();
            case UnixSocket local -> (local.datagrams() ? "unixgram://" : "unix://") + local.socket();
        };
    }

    /**
     * Parses the syslog driver's options.
     *
     * @throws EngineException INVALID if the address is malformed
     */
    static LogServer ofSyslog(LogConfig config) {
        String address = config.getConfigOrDefault("syslog-address", "");
        if (address.isEmpty()) {
            return new UnixSocket(
                    LOCAL_SOCKETS.stream().filter(Files::exists).findFirst().orElse(LOCAL_SOCKETS.getFirst()), true);
        }
        int end = address.indexOf("://");
        String where = end < 0 ? "" : address.substring(end + 3);
        if (where.isEmpty()) {
            throw malformed(address);
        }
        return switch (address.substring(0, end)) {
            case "udp" -> new Udp(host(where), syslogPort(address, where));
            case "tcp" -> new Tcp(host(where), syslogPort(address, where));
            case "tcp+tls" ->
                new Tls(
                        host(where),
                        syslogPort(address, where),
                        config.getConfigOrDefault(CA_CERTIFICATE, ""),
                        config.getConfigOrDefault(CERTIFICATE, ""),
                        config.getConfigOrDefault(KEY, ""),
                        config.containsConfig(SKIP_VERIFY));
            case "unix" -> new UnixSocket(Path.of(where), false);
            case "unixgram" -> new UnixSocket(Path.of(where), true);
            default -> throw malformed(address);
        };
    }

    /**
     * Parses the gelf driver's address.
     *
     * @throws EngineException INVALID if it is missing or malformed
     */
    static LogServer ofGelf(LogConfig config) {
        String address = config.getConfigOrDefault("gelf-address", "");
        int port = port(address.replaceFirst("^[a-z]+://", ""), GELF_PORT);
        if (address.startsWith("udp://") && port > 0) {
            return new Gelf(host(address.substring(6)), port);
        }
        if (address.startsWith("tcp://") && port > 0) {
            return new Tcp(host(address.substring(6)), port);
        }
        throw EngineException.invalid(
                "gelf: the log opt gelf-address should be in form udp://HOST:PORT or tcp://HOST:PORT, got \"" + address
                        + "\"");
    }

    /**
     * Parses the fluentd driver's address.
     *
     * @throws EngineException INVALID if it is malformed
     */
    static LogServer ofFluentd(LogConfig config) {
        String address = config.getConfigOrDefault("fluentd-address", "");
        if (address.startsWith("unix:///")) {
            return new UnixSocket(Path.of(address.substring(7)), false);
        }
        String where = address.replaceFirst("^(tcp|tls)://", "");
        int port = port(where, FLUENTD_PORT);
        if (port < 0 || where.contains("/")) {
            throw EngineException.invalid("fluentd: invalid fluentd-address \"" + address
                    + "\": expected HOST:PORT, tcp://HOST:PORT, tls://HOST:PORT or unix://PATH");
        }
        String host = host(where).isEmpty() ? "127.0.0.1" : host(where);
        return address.startsWith("tls://") ? new Tls(host, port, "", "", "", false) : new Tcp(host, port);
    }

    private static EngineException malformed(String address) {
        return EngineException.invalid("syslog-address should be in form proto://address, got " + address
                + ": expected protocol udp, tcp, tcp+tls, unix or unixgram");
    }

    /** Returns the end index of the host in {@code HOST[:PORT]}. An IPv6 host is in brackets. */
    private static int hostEnd(String where) {
        int colon = where.lastIndexOf(':');
        return colon > where.lastIndexOf(']') ? colon : where.length();
    }

    private static String host(String where) {
        String host = where.substring(0, hostEnd(where));
        return host.startsWith("[") && host.endsWith("]") ? host.substring(1, host.length() - 1) : host;
    }

    private static int syslogPort(String address, String where) {
        int port = port(where, SYSLOG_PORT);
        if (port < 0) {
            throw malformed(address);
        }
        return port;
    }

    /** Returns the port, or -1 if it is invalid. */
    private static int port(String where, int usual) {
        int end = hostEnd(where);
        if (end == where.length()) {
            return usual;
        }
        try {
            int port = Integer.parseInt(where.substring(end + 1));
            return port > 0 && port < 65536 ? port : -1;
        } catch (NumberFormatException _) {
            return -1;
        }
    }

    /** Fails if the server's unix socket or a TLS file is missing. */
    default void requireFiles() {
        switch (this) {
            case Udp _, Gelf _, Tcp _ -> {}
            case Tls tls ->
                Stream.of(tls.ca(), tls.certificate(), tls.key()).forEach(path -> {
                    if (!path.isEmpty() && !Files.isReadable(Path.of(path))) {
                        throw EngineException.invalid("invalid syslog-tls log option: cannot read " + path);
                    }
                });
            case UnixSocket local -> {
                if (!Files.exists(local.socket())) {
                    throw EngineException.invalid("Unix syslog delivery error: " + local.socket()
                            + " not found; set the log option syslog-address to a running server");
                }
            }
        }
    }
}
