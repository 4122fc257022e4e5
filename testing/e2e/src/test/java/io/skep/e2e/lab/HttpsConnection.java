package io.skep.e2e.lab;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** One verified TLS connection. Unlike an HTTP client, it never retries or reconnects. */
public class HttpsConnection implements AutoCloseable {
    protected static final int TIMEOUT_MILLIS = 15_000;

    protected final SSLSocket socket;

    private final String name;

    public HttpsConnection(Socket plain, String name, Path rootCertificate) throws IOException {
        this.name = name;
        plain.setSoTimeout(TIMEOUT_MILLIS);
        socket = (SSLSocket) trusting(rootCertificate).getSocketFactory().createSocket(plain, name, 443, true);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        socket.setSSLParameters(parameters);
    }

    public static SSLContext trusting(Path root) throws IOException {
        try (InputStream in = Files.newInputStream(root)) {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            store.setCertificateEntry(
                    "root", CertificateFactory.getInstance("X.509").generateCertificate(in));
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    public void setTimeout(Duration timeout) throws IOException {
        socket.setSoTimeout((int) timeout.toMillis());
    }

    /** Sends a request such as {@code GET /}, and returns the body of the response. */
    public String send(String line) throws IOException {
        String head = request(line, "", 200);
        int length = Integer.parseInt(head.replaceFirst("(?is).*content-length: (\\d+).*", "$1"));
        return new String(socket.getInputStream().readNBytes(length), StandardCharsets.UTF_8);
    }

    protected String request(String line, String headers, int status) throws IOException {
        socket.getOutputStream()
                .write((line + " HTTP/1.1\r\nHost: " + name + "\r\n" + headers + "\r\n")
                        .getBytes(StandardCharsets.UTF_8));
        String head = readThrough("\r\n\r\n");
        if (!head.startsWith("HTTP/1.1 " + status)) {
            throw new IOException(head.substring(0, head.indexOf('\r')));
        }
        return head;
    }

    protected String readThrough(String end) throws IOException {
        StringBuilder text = new StringBuilder();
        while (text.indexOf(end, text.length() - end.length()) < 0) {
            int next = socket.getInputStream().read();
            if (next < 0) {
                throw new EOFException("closed after \"" + text + "\"");
            }
            text.append((char) next);
        }
        return text.toString();
    }

    @Override
    public void close() throws IOException {
        // With a timeout, closing waits that long for a peer that is gone.
        if (!socket.isClosed()) {
            socket.setSoTimeout(0);
        }
        socket.close();
    }
}
