package io.skep.provision.recover;

import io.skep.backup.file.StateBackup;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.x509.ChainVerifier;
import io.skep.wire.NodeRole;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/** Finds out whether a saved cluster still runs. */
final class FormerManagers {
    private static final int TIMEOUT_MILLIS = 3000;

    private FormerManagers() {}

    /** Fails if a manager's address responds with a certificate of the cluster's CA. Silence proves nothing. */
    static void requireSilent(StateBackup backup) throws IOException {
        List<X509Certificate> roots;
        try {
            roots = TrustRoot.parse(backup.cluster().getRootCa().getCaCert()).certificates();
        } catch (CredentialException e) {
            throw new IOException("the backup has an invalid CA: " + e.getMessage(), e);
        }
        for (String address : addresses(backup)) {
            if (certificates(address).stream()
                    .anyMatch(sent -> roots.stream().anyMatch(root -> ChainVerifier.isSignedBy(sent, root)))) {
                throw new IOException(
                        "the cluster still runs: a manager responds at " + address
                                + "; use \"skep app restore\" there, switch that machine off, or try the backup with --rehearsal");
            }
        }
    }

    /** Before 0.6.0, a backup has only the nodes' IP addresses. */
    private static List<String> addresses(StateBackup backup) {
        return backup.header().getManagerAddressesCount() > 0
                ? backup.header().getManagerAddressesList()
                : backup.state().nodes().values().stream()
                        .filter(node -> node.getRole() == NodeRole.MANAGER)
                        .map(node -> node.getStatus().getAddr())
                        .map(address -> (address.contains(":") ? "[" + address + "]" : address) + ":2377")
                        .toList();
    }

    /** Returns the chain that a TLS server presents. The handshake ends there. */
    private static List<X509Certificate> certificates(String address) {
        List<X509Certificate> presented = new ArrayList<>();
        X509TrustManager recorder = new X509TrustManager() {
            @Override
            public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
                presented.addAll(List.of(chain));
                throw new CertificateException("only the chain is needed");
            }

            @Override
            public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
                throw new CertificateException("this is no server");
            }

            @Override
            public X509Certificate[] getAcceptedIssuers() {
                return new X509Certificate[0];
            }
        };
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[] {recorder}, null);
            URI target = URI.create("tcp://" + address);
            try (SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket()) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setApplicationProtocols(new String[] {"h2"});
                socket.setSSLParameters(parameters);
                socket.setSoTimeout(TIMEOUT_MILLIS);
                socket.connect(new InetSocketAddress(target.getHost(), target.getPort()), TIMEOUT_MILLIS);
                socket.startHandshake();
            }
        } catch (IOException | GeneralSecurityException | IllegalArgumentException _) {
            // Every attempt ends here.
        }
        return presented;
    }
}
