package io.skep.api;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** A self-signed RSA certificate for a test's servers. Clients trust it as a CA. */
public final class TestCertificate {
    private final Path directory;

    /**
     * Writes the certificate and its key into a directory.
     *
     * @param names the subject alternative names, such as {@code IP:10.0.0.1,DNS:example.com}
     */
    public TestCertificate(Path directory, String names) throws IOException, InterruptedException {
        this.directory = directory;
        String command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout key.pem -out cert.pem"
                + " -addext subjectAltName=" + names;
        Process openssl = new ProcessBuilder(command.split(" ", -1))
                .directory(directory.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        if (openssl.waitFor() != 0) {
            throw new IOException("openssl failed to create a certificate for " + names);
        }
    }

    public Path certificateFile() {
        return directory.resolve("cert.pem");
    }

    Path keyFile() {
        return directory.resolve("key.pem");
    }

    Certificate certificate() throws IOException, GeneralSecurityException {
        try (InputStream in = Files.newInputStream(certificateFile())) {
            return CertificateFactory.getInstance("X.509").generateCertificate(in);
        }
    }

    PrivateKey key() throws IOException, GeneralSecurityException {
        String base64 = Files.readString(keyFile()).replaceAll("-----[A-Z ]+-----", "");
        return KeyFactory.getInstance("RSA")
                .generatePrivate(new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(base64)));
    }

    /** Returns a bound server with this certificate, which is not started yet. */
    public HttpsServer server(InetSocketAddress address) throws IOException, GeneralSecurityException {
        char[] noPassword = new char[0];
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setKeyEntry("server", key(), noPassword, new Certificate[] {certificate()});
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store, noPassword);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        HttpsServer server = HttpsServer.create(address, 0);
        server.setHttpsConfigurator(new HttpsConfigurator(context));
        return server;
    }
}
