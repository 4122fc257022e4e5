package io.skep.daemon;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslProvider;
import io.skep.api.TlsContexts;
import io.skep.certs.CredentialException;
import io.skep.certs.api.ExpiryWarnings;
import io.skep.certs.tls.BoringSsl;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.common.NodeCondition;
import io.skep.config.Configuration.Tls;
import io.skep.config.Configuration.TlsMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The API's TLS certificate, key and client CAs, reloaded when their files change. New connections use the new
 * certificates; established ones are not affected. If the files are invalid, the current certificates stay in use.
 *
 * <p>Each call of {@link #check()} polls the files. They are loaded only when two consecutive polls see the same state,
 * because the three files are not replaced atomically and a certificate is useless without its key. Thread-safe.
 */
final class ServerCertificates implements Supplier<SslContext> {
    private static final Logger LOG = LoggerFactory.getLogger(ServerCertificates.class);

    private final Tls tls;
    private final InstantSource clock;
    private final ExpiryWarnings expiry = new ExpiryWarnings();
    private volatile Loaded loaded;
    private List<String> tried;
    private List<String> seen;

    /** The certificates in use and their TLS context. */
    private record Loaded(TlsMaterial material, SslContext context, Optional<String> reasonForJdk) {}

    private ServerCertificates(Tls tls, InstantSource clock) throws CredentialException, SSLException {
        this.tls = tls;
        this.clock = clock;
        this.tried = fingerprints();
        this.seen = tried;
        this.loaded = load(tls, clock);
    }

    /** Reads the files for the first time. */
    static ServerCertificates open(Tls tls, InstantSource clock) throws StartException {
        try {
            return new ServerCertificates(tls, clock);
        } catch (CredentialException | SSLException e) {
            throw new StartException("TLS: " + e.getMessage(), e);
        }
    }

    /** Returns the context for the next connection. */
    @Override
    public SslContext get() {
        return loaded.context();
    }

    /** Reloads the files if they have changed, but have been stable since the previous call. */
    synchronized void check() {
        List<String> now = fingerprints();
        boolean atRest = now.equals(seen);
        seen = now;
        if (atRest && !now.equals(tried)) {
            reload();
        }
    }

    /** Reads the files now. */
    synchronized void reload() {
        tried = fingerprints();
        try {
            loaded = load(tls, clock);
            LOG.info("TLS certificates reloaded: new connections use {}", loaded.material());
            logProvider();
        } catch (CredentialException | SSLException e) {
            LOG.warn("failed to reload TLS certificates, keeping the current ones: {}", e.getMessage());
        }
    }

    /** Logs why the slower TLS library is in use, if it is. */
    void logProvider() {
        loaded.reasonForJdk()
                .ifPresent(reason ->
                        LOG.info("api: using the JDK's TLS, which is slower than BoringSSL, because {}", reason));
    }

    /** Returns a warning for each certificate in use that expires soon. */
    List<String> expiryWarnings(Instant now) {
        return ExpiryWarnings.current(named(), now);
    }

    /** Returns a condition for each certificate that expires soon, so that every manager learns of it. */
    List<NodeCondition> expiryConditions(Instant now) {
        List<NodeCondition> conditions = new ArrayList<>();
        named().forEach((what, certificate) -> {
            if (!ExpiryWarnings.current(Map.of(what, certificate), now).isEmpty()) {
                Instant end = certificate.getNotAfter().toInstant();
                conditions.add(new NodeCondition(
                        NodeCondition.Type.CERTIFICATE,
                        Certificates.name(certificate),
                        what
                                + (now.isAfter(end) ? " expired on " : " expires on ")
                                + LocalDate.ofInstant(end, ZoneOffset.UTC),
                        "if skep certs issued it, renew it and copy the new files to this node\nskep certs renew"
                                + (Certificates.isCa(certificate) ? " ca" : "")));
            }
        });
        return conditions;
    }

    /** Returns the server certificate, followed by the client CAs. */
    List<X509Certificate> inUse() {
        return List.copyOf(named().values());
    }

    /** Logs the expiry warnings that have not been logged yet. */
    void logExpiry() {
        expiry.due(named(), Instant.now()).forEach(LOG::warn);
    }

    private Map<String, X509Certificate> named() {
        Map<String, X509Certificate> named = new LinkedHashMap<>();
        TlsMaterial material = loaded.material();
        named.put(
                "the API server certificate " + tls.certificate(),
                material.chain().getFirst());
        for (X509Certificate root : material.roots()) {
            named.put("the CA certificate " + tls.caCertificates() + " (" + root.getSubjectX500Principal() + ")", root);
        }
        return named;
    }

    private static Loaded load(Tls tls, InstantSource clock) throws CredentialException, SSLException {
        boolean mutual = tls.mode() == TlsMode.MUTUAL;
        TlsMaterial material = TlsMaterial.load(mutual ? tls.caCertificates() : null, tls.certificate(), tls.key());
        Optional<String> reasonForJdk = switch (tls.provider()) {
            case AUTO -> TlsContexts.reasonForJdk(material, mutual);
            case JDK -> Optional.of("tls-provider is jdk");
            case BORINGSSL -> Optional.empty();
        };
        SslProvider provider = reasonForJdk.isPresent() ? SslProvider.JDK : BoringSsl.PROVIDER;
        return new Loaded(material, TlsContexts.server(material, mutual, provider, clock), reasonForJdk);
    }

    /** Returns a text for each file that changes when the file does. */
    private List<String> fingerprints() {
        return Stream.of(tls.caCertificates(), tls.certificate(), tls.key())
                .map(ServerCertificates::fingerprint)
                .toList();
    }

    private static String fingerprint(Path file) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return attributes.lastModifiedTime().toInstant() + " " + attributes.size() + " " + attributes.fileKey();
        } catch (IOException _) {
            return "missing";
        }
    }
}
