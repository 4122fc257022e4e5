package io.skep.e2e.image;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsServer;
import io.skep.api.TestCertificate;
import io.skep.e2e.image.MockRegistry.Request;
import io.skep.e2e.image.MockRegistry.Response;
import io.skep.e2e.image.RegistryRecording.Exchange;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/**
 * Serves {@link MockRegistry mocks} to the hosts of a lab, over TLS and under the real registries' names, because
 * engines treat Docker Hub specially. Only the hosts' own {@code /etc/hosts} has these names, and a host has no route
 * out of the lab.
 */
final class PublicRegistries implements AutoCloseable {
    private static final List<String> NAMES = Arrays.stream(RegistryProfile.values())
            .flatMap(profile -> MockRegistry.hostNames(profile).stream())
            .distinct()
            .toList();

    private final TestCertificate certificate;
    private final HttpsServer server;
    private final ExecutorService executor = Executors.newCachedThreadPool();

    /** The operation in progress on each host, by its address. */
    private final Map<String, Operation> operations = new ConcurrentHashMap<>();

    private record Operation(MockRegistry registry, List<Exchange> exchanges) {}

    PublicRegistries(Lab lab) throws IOException, InterruptedException, GeneralSecurityException {
        certificate = new TestCertificate(
                Files.createDirectories(lab.state().resolve("public-registries")),
                "DNS:" + String.join(",DNS:", NAMES));
        server = certificate.server(new InetSocketAddress(lab.gateway(), 443));
        server.setExecutor(executor);
        server.createContext("/", this::answer);
        server.start();
    }

    /** Points a host at the mocks. Returns the start of a command line whose program trusts them. */
    List<String> attach(LabHost host) throws IOException {
        host.exec("sh", "-c", "echo \"$0\" >>/etc/hosts", host.gateway() + " " + String.join(" ", NAMES))
                .expect();
        Path trusted =
                Files.copy(certificate.certificateFile(), host.directory().resolve("ca.pem"));
        return List.of("env", "SSL_CERT_FILE=" + trusted, "NO_PROXY=*");
    }

    /** Lets a registry answer a host during an operation, which returns its outcome. */
    RegistryRecording record(LabHost host, MockRegistry registry, Supplier<String> operation) {
        List<Exchange> exchanges = new CopyOnWriteArrayList<>();
        operations.put(host.address(), new Operation(registry, exchanges));
        String outcome = operation.get();
        return new RegistryRecording(registry, exchanges, outcome);
    }

    private void answer(HttpExchange exchange) throws IOException {
        try (exchange) {
            Operation operation =
                    operations.get(exchange.getRemoteAddress().getAddress().getHostAddress());
            Request request = new Request(
                    exchange.getRequestMethod(),
                    URI.create("https://" + exchange.getRequestHeaders().getFirst("Host") + exchange.getRequestURI()),
                    exchange.getRequestHeaders(),
                    exchange.getRequestBody().readAllBytes());
            if (operation == null
                    || !MockRegistry.hostNames(operation.registry().profile).contains(request.uri.getHost())) {
                throw new IOException("unexpected request for " + request.uri);
            }
            Response response = operation.registry().answer(request);
            operation.exchanges().add(new Exchange(request, response.status));
            response.headers.forEach(exchange.getResponseHeaders()::set);
            if (request.method.equals("HEAD") || response.body.length == 0) {
                exchange.getResponseHeaders().set("Content-Length", String.valueOf(response.body.length));
                exchange.sendResponseHeaders(response.status, -1);
            } else {
                exchange.sendResponseHeaders(response.status, response.body.length);
                exchange.getResponseBody().write(response.body);
            }
        }
    }

    @Override
    public void close() {
        server.stop(0);
        executor.shutdownNow();
    }
}
