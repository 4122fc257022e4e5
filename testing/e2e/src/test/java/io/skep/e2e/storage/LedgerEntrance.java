package io.skep.e2e.storage;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One way from a client outside the cluster to {@code apps/ledger}: its published port or its HTTPS name, at one host.
 *
 * @param rootCertificate the CA of the HTTPS name, or null for the published port
 */
record LedgerEntrance(LabHost host, @Nullable Path rootCertificate) {
    static final String NAME = "ledger.home";
    static final int PORT = 8083;

    private static final int TIMEOUT_SECONDS = 4;

    static LedgerEntrance publishedPort(LabHost host) {
        return new LedgerEntrance(host, null);
    }

    /** Returns the body of a successful response. */
    Optional<String> send(String method, String path) {
        return rootCertificate == null ? sendToPort(method, path) : sendToName(method, path);
    }

    private Optional<String> sendToPort(String method, String path) {
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create("http://" + host.address() + ":" + PORT + "/" + path)
                            .toURL()
                            .openConnection(Proxy.NO_PROXY);
            try {
                connection.setConnectTimeout(TIMEOUT_SECONDS * 1000);
                connection.setReadTimeout(TIMEOUT_SECONDS * 1000);
                connection.setRequestMethod(method);
                return Optional.of(new String(connection.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
            } finally {
                connection.disconnect();
            }
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private Optional<String> sendToName(String method, String path) {
        Shell.Result response = Shell.run(
                "curl",
                "--silent",
                "--fail",
                "--noproxy",
                "*",
                "--max-time",
                String.valueOf(TIMEOUT_SECONDS),
                "--cacert",
                String.valueOf(rootCertificate),
                "--connect-to",
                "::" + host.address() + ":",
                "--request",
                method,
                "https://" + NAME + "/" + path);
        return response.status() == 0 ? Optional.of(response.out()) : Optional.empty();
    }

    @Override
    public String toString() {
        return (rootCertificate == null ? "port " + PORT : "https://" + NAME) + " at " + host.name();
    }
}
