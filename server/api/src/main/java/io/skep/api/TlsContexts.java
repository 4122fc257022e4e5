package io.skep.api;

import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslProvider;
import io.skep.certs.tls.BoringSsl;
import io.skep.certs.tls.ResumedClientTrustManager;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.KeyTypeStatement;
import java.time.InstantSource;
import java.util.Optional;
import javax.net.ssl.SSLException;

/**
 * Creates the API's server TLS contexts: TLS 1.2 or 1.3, with a required client certificate if clients are verified.
 */
public final class TlsContexts {
    private TlsContexts() {}

    /**
     * Creates a server context, on BoringSSL unless there is a {@link #reasonForJdk}.
     *
     * @param material includes the server's certificate and key
     * @param verifyClients whether clients must present a certificate from a trusted CA ({@code --tlsverify})
     * @throws SSLException if the key does not match or a certificate is unusable
     */
    public static SslContext server(TlsMaterial material, boolean verifyClients) throws SSLException {
        return server(
                material,
                verifyClients,
                reasonForJdk(material, verifyClients).isPresent() ? SslProvider.JDK : BoringSsl.PROVIDER,
                InstantSource.system());
    }

    /**
     * As {@link #server(TlsMaterial, boolean)}, with a TLS library, and the clock that client certificates are checked
     * against.
     */
    public static SslContext server(
            TlsMaterial material, boolean verifyClients, SslProvider provider, InstantSource clock)
            throws SSLException {
        if (provider != SslProvider.JDK
                && !BoringSsl.supports(material.chain().getFirst().getPublicKey())) {
            throw new SSLException(
                    "BoringSSL needs a server key of type RSA, P-256 or P-384; replace the key, or set tls-provider to auto");
        }
        TlsIdentity identity = new TlsIdentity(material, clock);
        return BoringSsl.withProvider(BoringSsl.server(identity.keyManager()), provider)
                .trustManager(new ResumedClientTrustManager(identity.clientTrust()))
                .clientAuth(verifyClients ? ClientAuth.REQUIRE : ClientAuth.NONE)
                .build();
    }

    /** Returns why BoringSSL might not serve every client, or empty if it does. */
    public static Optional<String> reasonForJdk(TlsMaterial material, boolean verifyClients) {
        if (!BoringSsl.supports(material.chain().getFirst().getPublicKey())) {
            return Optional.of("the server key is not of type RSA, P-256 or P-384");
        }
        return material.roots().stream()
                .filter(ca -> verifyClients && !KeyTypeStatement.isIn(ca))
                .findFirst()
                .map(ca -> "clients of the CA " + Certificates.name(ca) + " may have any type of key;"
                        + " if all have RSA, P-256 or P-384 keys, as from skep certs, set tls-provider to boringssl");
    }
}
