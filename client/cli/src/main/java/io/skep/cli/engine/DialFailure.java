package io.skep.cli.engine;

import io.skep.http.ApiExchange.UnreachableException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertificateException;
import java.util.Locale;
import java.util.Objects;
import javax.net.ssl.SSLException;

/** Words a failed connection attempt for the user. */
record DialFailure(DaemonEndpoint endpoint, DaemonAddress address, IOException cause) {
    /** Returns the address and the reason, on one line. */
    String summary() {
        return endpoint.host() + ": " + reason();
    }

    private String reason() {
        Throwable root = cause;
        for (Throwable inner = cause.getCause(); inner != null; inner = inner.getCause()) {
            root = inner;
        }
        String message = Objects.requireNonNullElse(root.getMessage(), "connection closed")
                .replaceAll("\\s+", " ");
        return switch (root) {
            case UnknownHostException _ -> "unknown host";
            case SocketTimeoutException _ -> "timed out";
            case CertPathBuilderException _ -> "its certificate is signed by an unknown CA";
            case CertificateException _ -> "its certificate is not valid: " + message;
            default -> message.matches("[A-Z][a-z ]+") ? message.toLowerCase(Locale.ROOT) : message;
        };
    }

    String fix() {
        if (address instanceof DaemonAddress.UnixSocket(Path path) && Files.exists(path) && !Files.isWritable(path)) {
            return "use sudo, or join the group that owns the socket";
        }
        if (address instanceof DaemonAddress.OverSsh) {
            return "check that ssh can log in, and on that host, run \"systemctl status skepd\"";
        }
        DaemonTls tls = endpoint.tls();
        if (tls != null
                && address instanceof DaemonAddress.Tcp
                && (cause instanceof SSLException || cause instanceof UnreachableException)) {
            return "check the address, and ca.pem, cert.pem and key.pem in " + tls.directory();
        }
        return "on its host, run \"systemctl status skepd\" and \"skep doctor\", or name another manager with --context or --host";
    }
}
