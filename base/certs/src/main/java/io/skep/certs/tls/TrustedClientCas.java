package io.skep.certs.tls;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Set;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/** Asks a TLS server which CAs it trusts for clients. It presents no certificate, and sends no data. */
public final class TrustedClientCas {
    private static final int TIMEOUT_MILLIS = 3000;

    private TrustedClientCas() {}

    /** Returns the subjects in the server's request for a certificate; none if it is unreachable or makes none. */
    public static Set<Principal> at(InetSocketAddress server) {
        Recorder recorder = new Recorder();
        try (Socket transport = new Socket(Proxy.NO_PROXY)) {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {recorder}, new TrustManager[] {TlsIdentity.unverifiedServerTrust()}, null);
            transport.connect(server, TIMEOUT_MILLIS);
            transport.setSoTimeout(TIMEOUT_MILLIS);
            try (SSLSocket socket = (SSLSocket) context.getSocketFactory()
                    .createSocket(transport, server.getHostString(), server.getPort(), true)) {
                socket.startHandshake();
            }
        } catch (IOException _) {
            // A server that requires a certificate ends the handshake after its request.
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("failed to set up TLS", e);
        }
        return recorder.subjects;
    }

    private static final class Recorder extends X509ExtendedKeyManager {
        private Set<Principal> subjects = Set.of();

        @Override
        public @Nullable String chooseClientAlias(
                String[] keyTypes, Principal @Nullable [] issuers, @Nullable Socket socket) {
            if (issuers != null) {
                subjects = Set.copyOf(List.of(issuers));
            }
            return null;
        }

        @Override
        public String @Nullable [] getClientAliases(String keyType, Principal @Nullable [] issuers) {
            return null;
        }

        @Override
        public @Nullable String chooseServerAlias(
                String keyType, Principal @Nullable [] issuers, @Nullable Socket socket) {
            return null;
        }

        @Override
        public String @Nullable [] getServerAliases(String keyType, Principal @Nullable [] issuers) {
            return null;
        }

        @Override
        public X509Certificate @Nullable [] getCertificateChain(String alias) {
            return null;
        }

        @Override
        public @Nullable PrivateKey getPrivateKey(String alias) {
            return null;
        }
    }
}
