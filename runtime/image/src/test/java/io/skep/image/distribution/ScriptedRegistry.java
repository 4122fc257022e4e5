package io.skep.image.distribution;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * A fake registry with scripted responses, for failures that a real one produces only rarely. Unscripted content is not
 * found.
 */
final class ScriptedRegistry implements AutoCloseable {
    /** Responds to one request. */
    @FunctionalInterface
    interface Responder {
        void to(HttpExchange exchange) throws IOException;
    }

    /** Method, path and authorization of each request. */
    final List<String> requests = new CopyOnWriteArrayList<>();

    private final Map<String, List<Responder>> answers = new ConcurrentHashMap<>();
    private final HttpServer server;
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    final String address;

    ScriptedRegistry() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        address = "localhost:" + server.getAddress().getPort();
        server.setExecutor(executor);
        server.createContext("/", this::answer);
        server.start();
    }

    /** Scripts successive responses to a method and path; the last one repeats. */
    ScriptedRegistry on(String request, Responder... all) {
        answers.put(request, new CopyOnWriteArrayList<>(all));
        return this;
    }

    /** Responds with a status, a body and headers in the form {@code NAME: VALUE}. */
    static Responder with(int status, String text, String... headers) {
        return exchange -> {
            exchange.getRequestBody().readAllBytes();
            for (String header : headers) {
                int colon = header.indexOf(": ");
                exchange.getResponseHeaders().add(header.substring(0, colon), header.substring(colon + 2));
            }
            byte[] body = text.getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
            if (body.length > 0) {
                exchange.getResponseBody().write(body);
            }
        };
    }

    private void answer(HttpExchange exchange) throws IOException {
        String request = exchange.getRequestMethod() + " " + exchange.getRequestURI();
        String shown = exchange.getRequestHeaders().getFirst("Authorization");
        requests.add(request + (shown == null ? "" : " " + shown));
        List<Responder> left = answers.getOrDefault(
                request, List.of(with(exchange.getRequestURI().getPath().equals("/v2/") ? 200 : 404, "")));
        try (exchange) {
            (left.size() > 1 ? left.removeFirst() : left.getFirst()).to(exchange);
        }
    }

    @Override
    public void close() {
        server.stop(0);
        executor.shutdownNow();
    }
}
