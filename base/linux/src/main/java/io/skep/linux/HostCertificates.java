package io.skep.linux;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * The CA certificates that this host trusts, for outgoing TLS connections. The JDK's own {@code cacerts} is frozen when
 * Skep is packaged; the host's bundle is read again whenever {@code update-ca-certificates} has changed it.
 *
 * <p>Thread-safe.
 */
public final class HostCertificates {
    /** Where distributions keep the bundle: Debian and Alpine, Fedora before and since 44, SUSE, Arch. */
    public static final List<String> BUNDLES = List.of(
            "/etc/ssl/certs/ca-certificates.crt",
            "/etc/pki/tls/certs/ca-bundle.crt",
            "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
            "/etc/ssl/ca-bundle.pem",
            "/etc/ssl/cert.pem");

    private static final Pattern PEM = Pattern.compile("-----BEGIN CERTIFICATE-----([^-]++)-----END CERTIFICATE-----");

    private final List<Path> bundles;
    private @Nullable TrustStore loaded;

    /** @param version changes with the bundle */
    private record TrustStore(String version, List<X509Certificate> roots, SSLSocketFactory sockets) {}

    /** @param environment {@code SSL_CERT_FILE} in it names another bundle, as for dockerd and curl */
    public HostCertificates(Map<String, String> environment) {
        String named = environment.getOrDefault("SSL_CERT_FILE", "");
        bundles = (named.isEmpty() ? BUNDLES : List.of(named))
                .stream().map(Path::of).toList();
    }

    /** Returns a factory of sockets that trust the host's CAs; the same object until these change. */
    public SSLSocketFactory sockets() throws IOException {
        return current().sockets();
    }

    /** Returns a factory that trusts the host's CAs and these additional ones. */
    public TrustManagerFactory trust(List<X509Certificate> more) throws IOException {
        try {
            return trustOnly(
                    Stream.concat(current().roots().stream(), more.stream()).toList());
        } catch (GeneralSecurityException e) {
            throw failure(e);
        }
    }

    public List<X509Certificate> roots() throws IOException {
        return List.copyOf(current().roots());
    }

    private synchronized TrustStore current() throws IOException {
        Optional<Path> bundle = bundles.stream().filter(Files::isRegularFile).findFirst();
        String version = "";
        if (bundle.isPresent()) {
            BasicFileAttributes file = Files.readAttributes(bundle.get(), BasicFileAttributes.class);
            version = file.fileKey() + " " + file.lastModifiedTime() + " " + file.size();
        }
        if (loaded == null || !loaded.version().equals(version)) {
            try {
                List<X509Certificate> roots = new ArrayList<>(bundle.isPresent() ? read(bundle.get()) : List.of());
                if (roots.isEmpty() || System.getProperty("javax.net.ssl.trustStore") != null) {
                    roots.addAll(ofJdk());
                }
                SSLContext context = SSLContext.getInstance("TLS");
                context.init(null, trustOnly(roots).getTrustManagers(), null);
                loaded = new TrustStore(version, roots, context.getSocketFactory());
            } catch (GeneralSecurityException e) {
                throw failure(e);
            }
        }
        return loaded;
    }

    private static IOException failure(GeneralSecurityException e) {
        return new IOException("failed to load the CA certificates of this host: " + e.getMessage(), e);
    }

    private static List<X509Certificate> read(Path bundle) throws IOException, CertificateException {
        CertificateFactory factory = CertificateFactory.getInstance("X.509");
        List<X509Certificate> roots = new ArrayList<>();
        Matcher blocks = PEM.matcher(Files.readString(bundle, StandardCharsets.ISO_8859_1));
        while (blocks.find()) {
            try {
                byte[] der = Base64.getMimeDecoder().decode(blocks.group(1));
                roots.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der)));
            } catch (CertificateException | IllegalArgumentException _) {
                // One malformed certificate must not disable all the others.
            }
        }
        return roots;
    }

    private static List<X509Certificate> ofJdk() throws GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init((KeyStore) null);
        return List.of(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers());
    }

    private static TrustManagerFactory trustOnly(List<X509Certificate> roots)
            throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        for (X509Certificate root : roots) {
            store.setCertificateEntry("root-" + store.size(), root);
        }
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return factory;
    }
}
