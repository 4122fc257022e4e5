package io.skep.certs.tls;

import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import java.security.PublicKey;
import java.security.interfaces.ECKey;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import javax.net.ssl.X509ExtendedKeyManager;

/**
 * The daemon's TLS for the API, the node protocol and registries. The JDK's TLS is many times slower without the C2
 * compiler; it serves if BoringSSL fails to load, and for the keys that BoringSSL does not {@linkplain #supports
 * support}.
 */
public final class BoringSsl {
    public static final SslProvider PROVIDER = OpenSsl.isAvailable() ? SslProvider.OPENSSL : SslProvider.JDK;

    /** With TLS 1.3, BoringSSL ignores the order, and prefers ChaCha20 on a CPU without AES instructions. */
    private static final List<String> CIPHERS = List.of(
            "TLS_AES_128_GCM_SHA256",
            "TLS_AES_256_GCM_SHA384",
            "TLS_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
            "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
            "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA");

    private BoringSsl() {}

    public static SslContextBuilder server(X509ExtendedKeyManager keys) {
        return configure(SslContextBuilder.forServer(keys));
    }

    /** Returns a builder for a client without a certificate. */
    public static SslContextBuilder client() {
        return configure(SslContextBuilder.forClient());
    }

    public static SslContextBuilder client(X509ExtendedKeyManager keys) {
        return client().keyManager(keys);
    }

    /** Selects a builder's TLS library, with the order of ciphers that suits it. */
    public static SslContextBuilder withProvider(SslContextBuilder builder, SslProvider provider) {
        return builder.sslProvider(provider)
                .ciphers(
                        provider == SslProvider.JDK ? JdkCipherOrder.fastestFirst(CIPHERS) : CIPHERS,
                        SupportedCipherSuiteFilter.INSTANCE);
    }

    private static SslContextBuilder configure(SslContextBuilder builder) {
        return withProvider(builder, PROVIDER)
                .protocols("TLSv1.3", "TLSv1.2")
                .sessionTimeout(TlsIdentity.SESSION_SECONDS);
    }

    /** Returns whether either side of a connection may have this key. A CA may have any: Java verifies the chains. */
    public static boolean supports(PublicKey key) {
        return key instanceof ECKey elliptic
                ? Set.of(256, 384).contains(elliptic.getParams().getOrder().bitLength())
                : key.getAlgorithm().equals("RSA");
    }

    /** Returns a warning for the owner if BoringSSL is not available. */
    public static Optional<String> unavailabilityWarning() {
        return Optional.ofNullable(OpenSsl.unavailabilityCause())
                .map(cause -> "failed to load BoringSSL: " + cause.getMessage()
                        + "; the JDK's TLS is used instead, so pulls and large transfers are slower;"
                        + " check SKEP_JAVA_OPTIONS, or reinstall Skep");
    }
}
