package io.skep.node;

import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.tls.TlsIdentity;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;

/** Identifies the manager of this cluster that listens at an address, by its TLS certificate. */
final class ManagerProbe {
    private static final int TIMEOUT_MILLIS = 2_000;

    private final SSLContext context;

    ManagerProbe(TlsIdentity identity) {
        try {
            context = SSLContext.getInstance("TLS");
            context.init(
                    new KeyManager[] {identity.keyManager()},
                    new TrustManager[] {identity.serverTrustAllowingExpired(NodeIdentity.MANAGER_NAME)},
                    null);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("TLS is not available in this JDK", e);
        }
    }

    /**
     * Connects to an address and reads the peer's certificate.
     *
     * @return the manager's node ID
     * @throws IOException if the connection fails, or the peer is not a manager of this cluster
     */
    String nodeId(InetSocketAddress address) throws IOException {
        try (Socket plain = new Socket()) {
            plain.connect(address, TIMEOUT_MILLIS);
            plain.setSoTimeout(TIMEOUT_MILLIS);
            try (SSLSocket socket = (SSLSocket) context.getSocketFactory()
                    .createSocket(plain, NodeIdentity.MANAGER_NAME, address.getPort(), true)) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setApplicationProtocols(new String[] {"h2"});
                socket.setSSLParameters(parameters);
                socket.startHandshake();
                X509Certificate leaf = (X509Certificate) socket.getSession().getPeerCertificates()[0];
                return NodeIdentity.of(leaf).nodeId();
            }
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
