package io.skep.provision.apply;

import io.skep.certs.CredentialException;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.provision.host.HostApis;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshEndpoint;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Queries the daemon of a docker context, over mutual TLS or ssh, without the docker CLI. */
final class ContextProbe {
    private static final int CONNECT_TIMEOUT_MILLIS = 3000;
    private static final int READ_TIMEOUT_MILLIS = 30_000;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    private ContextProbe() {}

    /** Returns the cluster ID, or an empty string unless a manager responds. */
    static String clusterId(String endpoint, Path certificates) {
        try {
            return info(endpoint, certificates).text("Swarm", "Cluster", "ID");
        } catch (IOException _) {
            return "";
        }
    }

    /**
     * Returns the daemon's {@code /info}, or an empty view if it responds over TLS with an error.
     *
     * @throws ApiStatusException with the status 403 if the daemon denies access to the certificate
     */
    static JsonView info(String endpoint, Path certificates) throws IOException {
        if (endpoint.startsWith(SshEndpoint.SCHEME)) {
            return overSsh(endpoint);
        }
        if (endpoint.startsWith("tcp://")) {
            return overTls(endpoint, certificates);
        }
        throw new IOException("expected a tcp:// or ssh:// endpoint");
    }

    /** Logs in like a later command: with the default ssh configuration, and with the user's current groups. */
    private static JsonView overSsh(String url) throws IOException {
        try (SshClient ssh = new SshClient(null, false)) {
            SshEndpoint endpoint = SshEndpoint.parse(url);
            try (ApiClient api = HostApis.overSsh(() -> ssh.start(endpoint.target(), endpoint.dialCommand()))) {
                return api.get("/info");
            }
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static JsonView overTls(String endpoint, Path certificates) throws IOException {
        try {
            TlsMaterial material = TlsMaterial.load(
                    certificates.resolve("ca.pem"), certificates.resolve("cert.pem"), certificates.resolve("key.pem"));
            URI info = new URI(endpoint.replaceFirst("tcp", "https") + "/info");
            var connection = (HttpsURLConnection) info.toURL().openConnection(Proxy.NO_PROXY);
            connection.setSSLSocketFactory(tls(material).getSocketFactory());
            connection.setInstanceFollowRedirects(false);
            connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
            connection.setReadTimeout(READ_TIMEOUT_MILLIS);
            try {
                if (connection.getResponseCode() == HttpsURLConnection.HTTP_FORBIDDEN) {
                    InputStream body = connection.getErrorStream();
                    throw new ApiStatusException(
                            HttpsURLConnection.HTTP_FORBIDDEN,
                            body == null
                                    ? "access denied"
                                    : JsonView.read(body.readNBytes(RESPONSE_BYTES_MAX))
                                            .text("message"));
                }
                return connection.getResponseCode() == HttpsURLConnection.HTTP_OK
                        ? JsonView.read(connection.getInputStream().readNBytes(RESPONSE_BYTES_MAX))
                        : JsonView.EMPTY;
            } finally {
                connection.disconnect();
            }
        } catch (CredentialException | GeneralSecurityException | URISyntaxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    static SSLContext tls(TlsMaterial material) throws GeneralSecurityException, IOException {
        KeyStore roots = KeyStore.getInstance(KeyStore.getDefaultType());
        roots.load(null, null);
        for (X509Certificate root : material.roots()) {
            roots.setCertificateEntry("root-" + roots.size(), root);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(roots);
        SSLContext context = SSLContext.getInstance("TLS");
        KeyManager keys = new TlsIdentity(material, InstantSource.system()).keyManager();
        context.init(new KeyManager[] {keys}, trust.getTrustManagers(), null);
        return context;
    }
}
