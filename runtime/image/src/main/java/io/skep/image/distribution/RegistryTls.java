package io.skep.image.distribution;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.skep.certs.CredentialException;
import io.skep.certs.tls.BoringSsl;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.linux.HostCertificates;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;

/**
 * Loads the TLS configuration of registries from one directory per {@code host:port}. {@code *.crt} files are CA
 * certificates, trusted in addition to the host's; {@code NAME.cert} and {@code NAME.key} are a client certificate and
 * its key.
 */
final class RegistryTls {
    private static final char[] NO_PASSWORD = new char[0];

    private final Path certificates;
    private final HostCertificates host;

    RegistryTls(Path certificates, HostCertificates host) {
        this.host = host;
        this.certificates = certificates;
    }

    /**
     * Returns a TLS context, or empty if the host's CAs suffice.
     *
     * @param authorities the {@code host:port} directories to load
     * @param anyCertificate whether to skip server certificate verification
     */
    Optional<SslContext> context(Collection<String> authorities, boolean anyCertificate) throws IOException {
        return context(authorities, anyCertificate, false);
    }

    /** @param jdk whether to use the JDK's TLS; the result is then never empty */
    Optional<SslContext> context(Collection<String> authorities, boolean anyCertificate, boolean jdk)
            throws IOException {
        List<X509Certificate> roots = new ArrayList<>();
        List<TlsMaterial> own = new ArrayList<>();
        for (String authority : new TreeSet<>(authorities)) {
            Path directory = certificates.resolve(authority);
            if (Files.isDirectory(directory)) {
                read(directory, roots, own);
            }
        }
        if (roots.isEmpty() && own.isEmpty() && !anyCertificate && !jdk) {
            return Optional.empty();
        }
        return Optional.of(build(roots, own, anyCertificate, jdk));
    }

    /** Returns a context that trusts the host's CAs. */
    SslContext hostContext() throws IOException {
        return build(List.of(), List.of(), false, false);
    }

    private SslContext build(List<X509Certificate> roots, List<TlsMaterial> own, boolean anyCertificate, boolean jdk)
            throws IOException {
        try {
            SslContextBuilder builder = own.isEmpty() ? BoringSsl.client() : BoringSsl.client(keyManager(own));
            TrustManager trust = anyCertificate
                    ? TlsIdentity.unverifiedServerTrust()
                    : host.trust(roots).getTrustManagers()[0];
            boolean supported = own.stream()
                    .allMatch(each -> BoringSsl.supports(each.chain().getFirst().getPublicKey()));
            return BoringSsl.withProvider(builder, jdk || !supported ? SslProvider.JDK : BoringSsl.PROVIDER)
                    .trustManager(trust)
                    .endpointIdentificationAlgorithm("HTTPS")
                    .build();
        } catch (GeneralSecurityException e) {
            throw new IOException("failed to configure TLS for registry: " + e.getMessage(), e);
        }
    }

    private static void read(Path directory, List<X509Certificate> roots, List<TlsMaterial> own) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            for (Path file : files) {
                String name = String.valueOf(file.getFileName());
                int dot = name.lastIndexOf('.');
                String base = dot < 0 ? name : name.substring(0, dot);
                switch (dot < 0 ? "" : name.substring(dot)) {
                    case ".crt" -> {
                        try (InputStream in = Files.newInputStream(file)) {
                            for (Certificate certificate : factory.generateCertificates(in)) {
                                roots.add((X509Certificate) certificate);
                            }
                        }
                    }
                    case ".cert" -> {
                        Path key = directory.resolve(base + ".key");
                        if (!Files.exists(key)) {
                            throw new IOException("missing key " + key + " for client certificate " + name
                                    + ". CA certificates must use the extension .crt");
                        }
                        own.add(TlsMaterial.load(null, file, key));
                    }
                    case ".key" -> {
                        if (!Files.exists(directory.resolve(base + ".cert"))) {
                            throw new IOException("missing client certificate " + directory.resolve(base + ".cert")
                                    + " for key " + name);
                        }
                    }
                    default -> {
                        // Other files are ignored.
                    }
                }
            }
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        } catch (CertificateException e) {
            throw new IOException("failed to read certificates in " + directory + ": " + e.getMessage(), e);
        }
    }

    private static X509ExtendedKeyManager keyManager(List<TlsMaterial> own)
            throws GeneralSecurityException, IOException {
        KeyStore store = empty();
        for (TlsMaterial each : own) {
            store.setKeyEntry(
                    "own-" + store.size(),
                    each.privateKey(),
                    NO_PASSWORD,
                    each.chain().toArray(Certificate[]::new));
        }
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, NO_PASSWORD);
        return (X509ExtendedKeyManager) factory.getKeyManagers()[0];
    }

    private static KeyStore empty() throws GeneralSecurityException, IOException {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        return store;
    }
}
