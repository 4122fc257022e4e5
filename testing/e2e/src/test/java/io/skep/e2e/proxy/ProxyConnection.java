package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.HexFormat;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** One verified TLS connection through the proxy. Unlike an HTTP client, it never retries or reconnects. */
final class ProxyConnection implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 15_000;

    private final String name;
    private final SSLSocket socket;

    ProxyConnection(ProxyLab cluster, String address, String name) throws IOException {
        this.name = name;
        SSLContext context = trusting(cluster.rootCertificate());
        Socket plain = new Socket();
        plain.connect(new InetSocketAddress(address, 443), TIMEOUT_MILLIS);
        plain.setSoTimeout(TIMEOUT_MILLIS);
        socket = (SSLSocket) context.getSocketFactory().createSocket(plain, name, 443, true);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        socket.setSSLParameters(parameters);
    }

    private static SSLContext trusting(Path root) throws IOException {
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

    /** Sends a request, and returns the body of the response. */
    String get() throws IOException {
        String head = request("GET /", "", 200);
        int length = Integer.parseInt(head.replaceFirst("(?is).*content-length: (\\d+).*", "$1"));
        return new String(socket.getInputStream().readNBytes(length), StandardCharsets.UTF_8);
    }

    /** Returns the first event of a stream that never ends. */
    String firstEvent() throws IOException {
        var _ = request("GET /events", "", 200);
        return readThrough("\n\n");
    }

    ProxyConnection upgradeToWebSocket() throws IOException {
        var _ = request("GET /", """
                Connection: Upgrade\r
                Upgrade: websocket\r
                Sec-WebSocket-Version: 13\r
                Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r
                """, 101);
        return this;
    }

    /** Exchanges a message over the WebSocket. */
    void assertEchoes() throws IOException {
        socket.getOutputStream().write(HexFormat.of().parseHex("8182000000006869"));
        assertThat(HexFormat.of().formatHex(socket.getInputStream().readNBytes(4)))
                .isEqualTo("81026869");
    }

    private String request(String line, String headers, int status) throws IOException {
        socket.getOutputStream()
                .write((line + " HTTP/1.1\r\nHost: " + name + "\r\n" + headers + "\r\n")
                        .getBytes(StandardCharsets.UTF_8));
        String head = readThrough("\r\n\r\n");
        if (!head.startsWith("HTTP/1.1 " + status)) {
            throw new IOException(head.substring(0, head.indexOf('\r')));
        }
        return head;
    }

    private String readThrough(String end) throws IOException {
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
        socket.close();
    }
}
