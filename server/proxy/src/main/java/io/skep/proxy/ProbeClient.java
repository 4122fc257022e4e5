package io.skep.proxy;

import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ServedCertificate;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Sends probes to one node's proxy, as {@code probe.cfg} expects them. All routes share a few connections, because a
 * handshake costs more than many requests. Only a proxy without any certificate is probed on its HTTP port.
 *
 * <p>Thread-safe.
 */
final class ProbeClient implements AutoCloseable {
    private static final int IDLE_MAX = 16;

    /** The proxy waits for a connection, for the head of the response, and for its body. */
    private static final Duration TIMEOUT =
            ProbeConnection.RESPONSE_TIMEOUT.multipliedBy(2).plusSeconds(10);

    private final String address;
    private final Supplier<ProxyConfig> config;
    private final BlockingDeque<ProbeConnection> idle = new LinkedBlockingDeque<>(IDLE_MAX);

    /** Selects the certificate. It advances after a failure, because HAProxy may have rejected that one. */
    private final AtomicInteger handshakeFailures = new AtomicInteger();

    private @Nullable SSLSocketFactory factory;
    private volatile boolean closed;

    ProbeClient(String address, Supplier<ProxyConfig> config) {
        this.address = address;
        this.config = config;
    }

    /** Tests the HTTPS port with a new connection, because a firewall lets established ones pass. */
    ProbeResult handshake() {
        ProxyConfig current = config.get();
        if (current.getCertificatesCount() == 0) {
            return ProbeConnection.knock(address, current.getSettings().getHttpsPort());
        }
        try {
            Socket socket =
                    ProbeConnection.connect(address, current.getSettings().getHttpsPort());
            try {
                ProbeConnection connection = secure(socket, current);
                // Older connections may have died silently.
                closeIdle();
                release(connection);
                return ProbeResult.PASSED;
            } catch (IOException e) {
                return ProbeResult.notAnswered(e);
            }
        } catch (IOException e) {
            return ProbeResult.notConnected(e);
        }
    }

    /**
     * Probes a route. A failure to connect to its backend is {@code NO_CONNECTION}, whatever the cause.
     *
     * @param onlyIfIdle whether the proxy should skip the request while its clients get good responses
     * @return null if the proxy has skipped it, does not know the route yet, or cannot be reached
     */
    @Nullable
    ProbeResult probe(ProxyRoute route, ProbeMethod method, boolean onlyIfIdle, boolean grpc) {
        String header = "Skep-Probe: " + config.get().getProbeKey() + "|" + (onlyIfIdle ? "idle" : "always")
                + (grpc ? ",grpc|" : "|") + RouteMap.key(route);
        ProbeConnection reused = idle.pollFirst();
        try {
            if (reused != null) {
                try {
                    return exchange(reused, method, header);
                } catch (IOException _) {
                    // HAProxy closes idle connections at a reload, and a reused one if the backend closes its own.
                }
            }
            return exchange(open(), method, header);
        } catch (IOException _) {
            return null;
        }
    }

    private @Nullable ProbeResult exchange(ProbeConnection connection, ProbeMethod method, String header)
            throws IOException {
        boolean reusable = false;
        try {
            // No route has this name, so a proxy with another key forwards nothing.
            ProbeConnection.Head head = connection.exchange(method, "skep-probe", "/", header, TIMEOUT);
            reusable = connection.finish(head);
            ProbeResult result = result(head);
            return result == null
                    ? null
                    : new ProbeResult(
                            result.failure(), result.status(), head.headers().containsKey("skep-clients"));
        } finally {
            if (reusable) {
                release(connection);
            } else {
                connection.close();
            }
        }
    }

    private static @Nullable ProbeResult result(ProbeConnection.Head head) {
        String answer = head.headers().get("skep-probe");
        if (answer != null) {
            return answer.equals("tls")
                    ? new ProbeResult(Kind.TLS, 400, false)
                    : withFault(ProbeResult.of(Integer.parseInt(answer)), head);
        }
        return switch (head.status()) {
            case 502 -> ProbeResult.failed(Kind.INVALID_RESPONSE);
            case 503 -> ProbeResult.failed(Kind.NO_CONNECTION);
            case 504 -> ProbeResult.failed(Kind.NO_RESPONSE);
            default -> null;
        };
    }

    private static ProbeResult withFault(ProbeResult result, ProbeConnection.Head head) {
        return switch (head.headers().getOrDefault("skep-fault", "")) {
            case "loop" -> result.withFault(Kind.REDIRECT_LOOP);
            case "truncated" -> result.withFault(Kind.TRUNCATED);
            default -> result;
        };
    }

    private ProbeConnection open() throws IOException {
        ProxyConfig current = config.get();
        return current.getCertificatesCount() == 0
                ? new ProbeConnection(
                        ProbeConnection.connect(address, current.getSettings().getHttpPort()))
                : secure(ProbeConnection.connect(address, current.getSettings().getHttpsPort()), current);
    }

    private ProbeConnection secure(Socket socket, ProxyConfig current) throws IOException {
        try {
            ServedCertificate certificate =
                    current.getCertificates(Math.floorMod(handshakeFailures.get(), current.getCertificatesCount()));
            String name = ProbeRenderer.example(certificate.getNames(0));
            SSLSocket tls = (SSLSocket) factory().createSocket(socket, name, socket.getPort(), true);
            SSLParameters parameters = tls.getSSLParameters();
            parameters.setServerNames(List.of(new SNIHostName(name)));
            tls.setSSLParameters(parameters);
            tls.setSoTimeout(ProbeConnection.CONNECT_MILLIS);
            tls.startHandshake();
            return new ProbeConnection(tls);
        } catch (IOException | RuntimeException e) {
            handshakeFailures.incrementAndGet();
            socket.close();
            throw e;
        }
    }

    private synchronized SSLSocketFactory factory() throws IOException {
        if (factory == null) {
            try {
                SSLContext context = SSLContext.getInstance("TLS");
                context.init(null, new TrustManager[] {new OwnCertificates()}, null);
                context.getClientSessionContext().setSessionCacheSize(IDLE_MAX);
                factory = context.getSocketFactory();
            } catch (GeneralSecurityException e) {
                throw new IOException("failed to set up TLS", e);
            }
        }
        return factory;
    }

    private void release(ProbeConnection connection) {
        if (!idle.offerFirst(connection)) {
            connection.close();
        }
        if (closed) {
            closeIdle();
        }
    }

    private void closeIdle() {
        for (ProbeConnection each = idle.poll(); each != null; each = idle.poll()) {
            each.close();
        }
    }

    @Override
    public void close() {
        closed = true;
        closeIdle();
    }

    /** Trusts exactly the certificates that the cluster's proxies serve. Their expiry has its own finding. */
    private final class OwnCertificates implements X509TrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            String leaf = Base64.getEncoder().encodeToString(chain[0].getEncoded());
            if (config.get().getCertificatesList().stream()
                    .noneMatch(each -> each.getChainPem().replaceAll("\\s", "").contains(leaf))) {
                throw new CertificateException("the certificate is not one of the proxy's");
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            throw new CertificateException("not a server");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
