package io.skep.cli;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.function.BooleanSupplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.TrustManager;

/**
 * Stands in for the daemon in {@link ClientTraining}. It answers GET requests, on one connection at a time.
 *
 * @param host the value for {@code --host}
 */
record TrainingServer(String host, Closeable listener) implements Closeable {
    private static final String STATUS = """
            {"Healthy": true, "Quorum": {"Available": true, "Managers": 1, "Reachable": 1, "Leader": "oak"},
             "Nodes": {"Ready": 1, "Total": 1}, "Services": {"Healthy": 1, "Total": 1},
             "Findings": [{"Severity": "warning", "Message": "text", "Details": ["text"], "Hints": [{"Text": "text"}]}],
             "Notices": [{"Message": "text"}]}""";

    @FunctionalInterface
    private interface Acceptor {
        void serveNext() throws IOException;
    }

    static TrainingServer onSocket(Path path) throws IOException {
        ServerSocketChannel listener =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(path));
        serveWhile(listener::isOpen, () -> {
            try (SocketChannel client = listener.accept()) {
                respond(Channels.newInputStream(client), Channels.newOutputStream(client));
            }
        });
        return new TrainingServer("unix://" + path, listener);
    }

    static TrainingServer withTls(TlsMaterial material) throws IOException, GeneralSecurityException {
        TlsIdentity identity = new TlsIdentity(material, InstantSource.system());
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {identity.keyManager()}, new TrustManager[] {identity.clientTrust()}, null);
        SSLServerSocket listener = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"));
        listener.setNeedClientAuth(true);
        serveWhile(() -> !listener.isClosed(), () -> {
            try (Socket client = listener.accept()) {
                respond(client.getInputStream(), client.getOutputStream());
            }
        });
        return new TrainingServer("tcp://127.0.0.1:" + listener.getLocalPort(), listener);
    }

    private static void serveWhile(BooleanSupplier open, Acceptor acceptor) {
        Thread.ofPlatform().daemon().start(() -> {
            while (open.getAsBoolean()) {
                try {
                    acceptor.serveNext();
                } catch (IOException _) {
                    // The client reports a connection that ended too early.
                }
            }
        });
    }

    private static void respond(InputStream input, OutputStream output) throws IOException {
        BufferedReader lines = new BufferedReader(new InputStreamReader(input, US_ASCII));
        String body = "";
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            if (line.startsWith("GET ")) {
                body = line.contains("/skep/status") ? STATUS : "[]";
            } else if (line.isEmpty()) {
                output.write(
                        ("HTTP/1.1 200 OK\r\nContent-Length: " + body.length() + "\r\n\r\n" + body).getBytes(US_ASCII));
            }
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
