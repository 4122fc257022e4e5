package io.skep.linux;

import java.security.GeneralSecurityException;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import javax.crypto.Cipher;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/**
 * A security provider that makes the JDK's TLS encrypt large records with the host's libcrypto. The JVM uses the CPU's
 * AES and vector instructions only with the C2 compiler, which Skep disables. Handshakes and certificate checks remain
 * the JDK's, as does everything on a host without libcrypto.
 */
public final class NativeTlsCiphers extends Provider {
    private static final String NAME = "SkepLibcrypto";

    private NativeTlsCiphers() {
        super(NAME, "1", "AES-GCM and ChaCha20-Poly1305 from libcrypto");
        // The library is loaded for the first large record.
        putService(new CipherService(this, "AES/GCM/NoPadding", () -> NativeAead.AES_GCM));
        putService(new CipherService(this, "ChaCha20-Poly1305", () -> NativeAead.CHACHA20_POLY1305));
    }

    /** Applies to all later TLS connections of this process. */
    public static synchronized void install() {
        if (Security.getProvider(NAME) == null) {
            var _ = Security.insertProviderAt(new NativeTlsCiphers(), 1);
            orderHttpsSuites(CipherPreference.ofHost());
        }
    }

    /** Sets the order in which {@code HttpsURLConnection} offers cipher suites, unless the user has. */
    private static void orderHttpsSuites(CipherPreference preference) {
        if (!preference.prefersChaCha()) {
            return;
        }
        try {
            // The default context would load all public root certificates.
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, new TrustManager[0], null);
            List<String> defaults = List.of(context.getSocketFactory().getDefaultCipherSuites());
            System.getProperties()
                    .putIfAbsent("https.cipherSuites", String.join(",", preference.order(defaults, defaults)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support TLS", e);
        }
    }

    private static final class CipherService extends Service {
        private final Supplier<Optional<NativeAead>> library;

        CipherService(Provider provider, String algorithm, Supplier<Optional<NativeAead>> library) {
            super(provider, "Cipher", algorithm, RecordCipher.class.getName(), List.of(), null);
            this.library = library;
        }

        @Override
        public Object newInstance(Object parameter) throws NoSuchAlgorithmException {
            try {
                return new RecordCipher(Cipher.getInstance(getAlgorithm(), "SunJCE"), library);
            } catch (GeneralSecurityException e) {
                throw new NoSuchAlgorithmException(e);
            }
        }
    }
}
