package io.skep.cli.engine;

import io.skep.certs.CredentialException;
import io.skep.certs.tls.JdkCipherOrder;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.P256SignatureProvider;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * The client side of TLS, with {@code ca.pem}, {@code cert.pem} and {@code key.pem} from one directory. Thread-safe.
 */
final class DaemonTls {
    /** What the daemon's certificate is verified against. */
    enum Verification {
        NONE,
        CA_FILE,
        PUBLIC_ROOTS
    }

    /** Opens a TCP connection whose reads time out. */
    @FunctionalInterface
    interface Connector {
        Socket connect() throws IOException;
    }

    private final Path directory;
    private final Verification verification;
    private @Nullable SSLSocketFactory factory;
    private List<Long> loadedTimes = List.of();

    DaemonTls(Path directory, Verification verification) {
        this.directory = directory;
        this.verification = verification;
    }

    Path directory() {
        return directory;
    }

    Verification verification() {
        return verification;
    }

    /** Initializes the JDK's TLS, for a process that runs one command. */
    void preload() {
        // The JDK's first use of P-256 computes a table, which takes longer than the rest of the handshake.
        P256SignatureProvider.prefer();
        try {
            var _ = factory();
        } catch (IOException _) {
            // The handshake reports what matters of this.
        }
    }

    /** Returns a connection after its handshake. Its reads no longer time out. */
    EngineConnection connect(Connector connector, String host) throws IOException {
        Socket transport = connector.connect();
        try {
            EngineConnection connection = SocketEngineConnection.watching(handshake(transport, host), transport);
            transport.setSoTimeout(0);
            return connection;
        } catch (IOException e) {
            transport.close();
            throw e;
        }
    }

    private List<X509Certificate> roots() throws CredentialException {
        Path file = directory.resolve("ca.pem");
        return Certificates.parse(TlsMaterial.read(file), file.toString());
    }

    private boolean hasIdentity() {
        return !Files.notExists(directory.resolve("cert.pem")) && !Files.notExists(directory.resolve("key.pem"));
    }

    private Socket handshake(Socket transport, String host) throws IOException {
        SSLSocket socket = (SSLSocket) factory().createSocket(transport, host, transport.getPort(), true);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        parameters.setCipherSuites(JdkCipherOrder.fastestFirst(List.of(parameters.getCipherSuites()))
                .toArray(String[]::new));
        // The first NIST curve gets a key share beside X25519, and P-256 would need the JDK's table.
        parameters.setNamedGroups(Stream.of(parameters.getNamedGroups())
                .sorted(Comparator.comparing("secp256r1"::equals))
                .toArray(String[]::new));
        socket.setSSLParameters(parameters);
        socket.startHandshake();
        return socket;
    }

    /** Reloads changed files, because the dashboard may run for longer than a certificate is valid. */
    private synchronized SSLSocketFactory factory() throws IOException {
        List<Long> times = Stream.of("ca.pem", "cert.pem", "key.pem")
                .map(name -> directory.resolve(name).toFile().lastModified())
                .toList();
        if (factory == null || !times.equals(loadedTimes)) {
            try {
                SSLContext context = SSLContext.getInstance("TLS");
                context.init(keyManagers(), trustManagers(), null);
                factory = context.getSocketFactory();
                loadedTimes = times;
            } catch (CredentialException | GeneralSecurityException e) {
                throw new SSLException(e.getMessage());
            }
        }
        return factory;
    }

    private KeyManager[] keyManagers() throws CredentialException {
        Path certificate = directory.resolve("cert.pem");
        Path key = directory.resolve("key.pem");
        if (!hasIdentity()) {
            return new KeyManager[0];
        }
        return new KeyManager[] {
            new TlsIdentity(TlsMaterial.load(null, certificate, key), InstantSource.system()).keyManager()
        };
    }

    private TrustManager[] trustManagers() throws CredentialException, GeneralSecurityException, IOException {
        if (verification == Verification.NONE) {
            return new TrustManager[] {TlsIdentity.unverifiedServerTrust()};
        }
        KeyStore roots = null;
        if (verification == Verification.CA_FILE) {
            roots = KeyStore.getInstance(KeyStore.getDefaultType());
            roots.load(null, null);
            for (X509Certificate root : roots()) {
                roots.setCertificateEntry("root-" + roots.size(), root);
            }
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(roots);
        return new TrustManager[] {new ExactNameTrustManager((X509ExtendedTrustManager) trust.getTrustManagers()[0])};
    }
}
