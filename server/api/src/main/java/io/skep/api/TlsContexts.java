package io.skep.api;

import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.P256SignatureProvider;
import io.skep.linux.CipherPreference;
import io.skep.linux.NativeTlsCiphers;
import java.time.InstantSource;
import javax.net.ssl.SSLException;

/**
 * Creates the API's server TLS contexts: TLS 1.2 or 1.3, with a required client certificate if clients are verified.
 */
public final class TlsContexts {
    private TlsContexts() {}

    /**
     * Creates a server context.
     *
     * @param material includes the server's certificate and key
     * @param verifyClients whether clients must present a certificate from a trusted CA ({@code --tlsverify})
     * @throws SSLException if the key does not match or a certificate is unusable
     */
    public static SslContext server(TlsMaterial material, boolean verifyClients) throws SSLException {
        return server(material, verifyClients, InstantSource.system());
    }

    /** As {@link #server(TlsMaterial, boolean)}, with the clock that client certificates are checked against. */
    public static SslContext server(TlsMaterial material, boolean verifyClients, InstantSource clock)
            throws SSLException {
        // Images, build contexts and volume data pass through the API.
        NativeTlsCiphers.install();
        P256SignatureProvider.prefer();
        TlsIdentity identity = new TlsIdentity(material, clock);
        SslContextBuilder builder = SslContextBuilder.forServer(identity.keyManager())
                .sslProvider(SslProvider.JDK)
                .ciphers(
                        null,
                        (_, defaults, supported) -> CipherPreference.ofHost()
                                .order(defaults, supported)
                                .toArray(String[]::new))
                .protocols("TLSv1.3", "TLSv1.2")
                .sessionTimeout(TlsIdentity.SESSION_SECONDS);
        if (verifyClients) {
            builder.trustManager(identity.clientTrust()).clientAuth(ClientAuth.REQUIRE);
        }
        return builder.build();
    }
}
