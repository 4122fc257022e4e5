package io.skep.provision.apply;

import io.skep.certs.CredentialException;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.JsonView;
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

/** Asks the manager of a docker context for its cluster, over mutual TLS. */
final class ContextProbe {
    private static final int CONNECT_TIMEOUT_MILLIS = 3000;
    private static final int READ_TIMEOUT_MILLIS = 10_000;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    private ContextProbe() {}

    /**
     * Returns the cluster ID, or an empty string unless a manager responds with a certificate from the context's CA.
     */
    static String clusterId(String endpoint, Path certificates) {
        if (!endpoint.startsWith("tcp://")) {
            return "";
        }
        try {
            TlsMaterial material = TlsMaterial.load(
                    certificates.resolve("ca.pem"), certificates.resolve("cert.pem"), certificates.resolve("key.pem"));
            URI info = new URI(endpoint.replaceFirst("tcp", "https") + "/info");
            var connection = (HttpsURLConnection) info.toURL().openConnection(Proxy.NO_PROXY);
            connection.setSSLSocketFactory(tls(material).getSocketFactory());
            connection.setInstanceFollowRedirects(false);
            connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
            connection.setReadTimeout(READ_TIMEOUT_MILLIS);
            try (InputStream in = connection.getInputStream()) {
                return JsonView.read(in.readNBytes(RESPONSE_BYTES_MAX)).text("Swarm", "Cluster", "ID");
            } finally {
                connection.disconnect();
            }
        } catch (IOException | CredentialException | GeneralSecurityException | URISyntaxException _) {
            return "";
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
