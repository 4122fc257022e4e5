package io.skep.proxy;

import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.DeclaredPort;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.List;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

/** Probes a page through the owner's own proxy, such as Traefik. What that proxy says by itself does not pass. */
record OwnProxyTransport(DeclaredPort page) implements ProbeTransport {
    @Override
    public ProbeResult send(ProbeMethod method, boolean onlyIfIdle) {
        int port = page.getPort() == 0 ? page.getTlsPort() : page.getPort();
        return switch (method) {
            case GET, OPTIONS -> request(method, port);
            case HALF_CLOSE, CONNECT -> ProbeConnection.knock(page.getAddress(), port);
        };
    }

    private ProbeResult request(ProbeMethod method, int port) {
        boolean tls = port == page.getTlsPort();
        String path = page.getProbe().getPath();
        try (Socket socket = ProbeConnection.connect(page.getAddress(), port)) {
            try (ProbeConnection connection = new ProbeConnection(tls ? secure(socket) : socket)) {
                ProbeConnection.Head head = connection.request(method, page.getHost(), path);
                if (!tls && redirectsToHttps(head)) {
                    return page.getTlsPort() == 0 ? ProbeResult.failed(Kind.TLS) : request(method, page.getTlsPort());
                }
                // That is how Traefik responds without the route.
                return head.status() == 404 && method == ProbeMethod.GET
                        ? new ProbeResult(Kind.ERROR_STATUS, 404, false)
                        : connection.judge(head, page.getHost(), path);
            } catch (IOException e) {
                return ProbeResult.notAnswered(e);
            }
        } catch (IOException e) {
            return ProbeResult.notConnected(e);
        }
    }

    private boolean redirectsToHttps(ProbeConnection.Head head) {
        return head.status() / 100 == 3
                && head.headers()
                        .getOrDefault("location", "")
                        .replaceFirst(":\\d+/", "/")
                        .equalsIgnoreCase(
                                "https://" + page.getHost() + page.getProbe().getPath());
    }

    /** The certificate is not checked: many are self-signed, the proxy is on this node, and a probe has no secret. */
    private Socket secure(Socket socket) throws IOException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, InsecureTrustManagerFactory.INSTANCE.getTrustManagers(), null);
            SSLSocket tls =
                    (SSLSocket) context.getSocketFactory().createSocket(socket, page.getHost(), socket.getPort(), true);
            SSLParameters parameters = tls.getSSLParameters();
            parameters.setServerNames(List.of(new SNIHostName(page.getHost().getBytes(StandardCharsets.US_ASCII))));
            tls.setSSLParameters(parameters);
            tls.setSoTimeout(ProbeConnection.CONNECT_MILLIS);
            tls.startHandshake();
            return tls;
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new IOException("failed to set up TLS", e);
        }
    }
}
