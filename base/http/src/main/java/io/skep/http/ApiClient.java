package io.skep.http;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import io.skep.apitypes.RouteCall;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A blocking client for the Docker Engine API and Skep's extensions. Thread-safe: requests run one at a time.
 *
 * <p>A request throws {@link ApiStatusException} for a status of 300 or above, and
 * {@link ApiExchange.UnreachableException} if no daemon responds.
 */
public class ApiClient implements AutoCloseable {
    /**
     * The limits of a client.
     *
     * @param timeout for each request; null for none
     * @param idleMax how long an idle connection may be reused; with zero, each request has its own connection and the
     *     client needs no closing
     */
    public record Limits(int responseBytesMax, @Nullable Duration timeout, Duration idleMax) {}

    /** Interprets response bodies, so that each command can word its own errors. */
    @FunctionalInterface
    public interface Decoder {
        ApiStatusException error(ApiRequest request, int status, ErrorResponse error);

        /** Parses the body of a successful response. */
        default JsonView json(byte[] body) throws IOException {
            return body.length == 0 ? JsonView.EMPTY : JsonView.read(body);
        }
    }

    private final EngineConnection.Dialer dialer;
    private final Limits limits;
    private final Decoder decoder;
    private @Nullable EngineConnection idle;
    private long idleSinceNanos;
    /** The warnings that the user has accepted last. */
    private List<String> accepted = List.of();

    public ApiClient(EngineConnection.Dialer dialer, Limits limits, Decoder decoder) {
        this.dialer = dialer;
        this.limits = limits;
        this.decoder = decoder;
    }

    /** Returns a client whose requests do not wait for this one's. It needs no closing. */
    public ApiClient separate() {
        return new ApiClient(dialer, new Limits(limits.responseBytesMax(), limits.timeout(), Duration.ZERO), decoder);
    }

    /** Calls one of Skep's own endpoints. */
    public <R> R call(RouteCall<?, ?, R> call) throws IOException {
        return call.route().response().read(json(call));
    }

    /** Calls an endpoint with a request that has a timeout, registry credentials or raw bytes. */
    public <R> R call(RouteCall<?, ?, R> call, UnaryOperator<ApiRequest> options) throws IOException {
        return call.route().response().read(send(options.apply(ApiRequest.of(call))));
    }

    /** Returns the response as the daemon sent it, so that {@code --format json} keeps the fields of a newer daemon. */
    public JsonView json(RouteCall<?, ?, ?> call) throws IOException {
        return send(ApiRequest.of(call));
    }

    public JsonView get(String path) throws IOException {
        return send(ApiRequest.get(path));
    }

    public JsonView get(String path, Duration timeout) throws IOException {
        return send(ApiRequest.get(path).withTimeout(timeout));
    }

    public List<JsonView> list(String path) throws IOException {
        return get(path).list();
    }

    /** Returns null if the object does not exist, or if the daemon lacks the endpoint, as Docker Engine does. */
    public <R> @Nullable R find(RouteCall<?, ?, R> call) throws IOException {
        try {
            return call(call);
        } catch (ApiStatusException e) {
            if (e.status() != 404 && e.code() != ErrorCode.UNKNOWN_ROUTE) {
                throw e;
            }
            return null;
        }
    }

    /** Returns a response whose fields are all empty where {@link #find(RouteCall)} returns null. */
    public <R> R findOrEmpty(RouteCall<?, ?, R> call) throws IOException {
        R found = find(call);
        return found != null ? found : call.route().response().read(JsonView.EMPTY);
    }

    /** Returns an object, or an empty view if it does not exist. */
    public JsonView find(String path) throws IOException {
        JsonView found = sendUnlessMissing(ApiRequest.get(path));
        return found == null ? JsonView.EMPTY : found;
    }

    /** Tests for an object with a HEAD request. */
    public boolean exists(String path) throws IOException {
        return sendUnlessMissing(ApiRequest.of("HEAD", path)) != null;
    }

    public JsonView post(String path, Map<String, ? extends @Nullable Object> json) throws IOException {
        return send(ApiRequest.post(path, json));
    }

    /** Posts raw bytes. */
    public JsonView upload(String path, byte[] content) throws IOException {
        return send(ApiRequest.of("POST", path).withBytes(ByteBuffer.wrap(content)));
    }

    public JsonView delete(String path) throws IOException {
        return send(ApiRequest.of("DELETE", path));
    }

    public void deleteIfExists(String path) throws IOException {
        var _ = sendUnlessMissing(ApiRequest.of("DELETE", path));
    }

    public JsonView send(ApiRequest request) throws IOException {
        return decoder.json(download(request));
    }

    private @Nullable JsonView sendUnlessMissing(ApiRequest request) throws IOException {
        try {
            return send(request);
        } catch (ApiStatusException e) {
            if (e.status() != 404) {
                throw e;
            }
            return null;
        }
    }

    /** Sends a request and returns the response body unparsed. */
    public synchronized byte[] download(ApiRequest request) throws IOException {
        EngineConnection connection = takeConnection();
        return exchangeWithConsent(connection, request, connection.wideningConsent());
    }

    /** Sends a request, and asks this consent in place of the connection's if it widens access. */
    public synchronized void sendWithConsent(ApiRequest request, WideningConsent consent) throws IOException {
        var _ = exchangeWithConsent(takeConnection(), request, consent);
    }

    /** Returns false, with nothing changed, if the request would widen access. */
    public synchronized boolean sendUnlessWidening(ApiRequest request) throws IOException {
        try {
            var _ = exchange(takeConnection(), request, true);
            return true;
        } catch (ApiStatusException e) {
            if (e.code() != ErrorCode.WIDENS_ACCESS) {
                throw e;
            }
            return false;
        }
    }

    /** Asks the user about the widenings that a dry run has found, before the first of several requests. */
    public synchronized void confirmWidenings(List<String> warnings) throws IOException {
        if (!warnings.isEmpty()) {
            try (EngineConnection connection = takeConnection()) {
                confirm(connection.wideningConsent(), warnings);
            }
        }
    }

    /** Returns the daemon's messages without the widenings that the user has already seen. */
    public synchronized List<String> withoutConfirmed(List<String> messages) {
        return messages.stream()
                .filter(message -> accepted.stream().noneMatch(message::endsWith))
                .toList();
    }

    private void confirm(@Nullable WideningConsent consent, List<String> warnings) throws IOException {
        if (consent == null || accepted.containsAll(warnings)) {
            return;
        }
        if (!consent.accepts(warnings)) {
            throw new ApiStatusException(409, ErrorCode.WIDENS_ACCESS, "not confirmed, and access stays as it is");
        }
        accepted = warnings;
    }

    private byte[] exchangeWithConsent(
            EngineConnection connection, ApiRequest request, @Nullable WideningConsent consent) throws IOException {
        try {
            return exchange(connection, request, consent != null);
        } catch (ApiStatusException e) {
            if (e.code() != ErrorCode.WIDENS_ACCESS) {
                throw e;
            }
            confirm(consent, String.valueOf(e.getMessage()).lines().toList());
            return exchange(takeConnection(), request, false);
        }
    }

    private byte[] exchange(EngineConnection connection, ApiRequest request, boolean refuseWidening)
            throws IOException {
        Duration timeout = request.timeout() != null ? request.timeout() : limits.timeout();
        try {
            Response response = receive(connection, timeout, () -> request.sendOn(connection, refuseWidening));
            while (response.exchange().isWaiting()) {
                response = receive(connection, timeout, response.exchange()::nextHead);
            }
            ApiExchange exchange = response.exchange();
            if (exchange.isReusable() && limits.idleMax().isPositive()) {
                idle = connection;
                idleSinceNanos = System.nanoTime();
            }
            if (exchange.status() >= 300) {
                throw error(request, exchange.status(), response.body().array());
            }
            return response.body().array();
        } finally {
            if (idle == null) {
                connection.close();
            }
        }
    }

    private record Response(ApiExchange exchange, ByteBuffer body) {}

    /** Reads a response, or a notice that the request waits. Each has the whole timeout. */
    private Response receive(
            EngineConnection connection, @Nullable Duration timeout, EngineConnection.Exchange<ApiExchange> head)
            throws IOException {
        EngineConnection.Exchange<Response> read = () -> {
            ApiExchange exchange = head.run();
            return new Response(
                    exchange,
                    ByteBuffer.wrap(exchange.isWaiting() ? new byte[0] : exchange.readBody(limits.responseBytesMax())));
        };
        return timeout == null ? read.run() : connection.within(timeout, read);
    }

    private ApiStatusException error(ApiRequest request, int status, byte[] body) {
        ErrorResponse error = ErrorResponse.parse(body);
        ApiStatusException worded = decoder.error(request, status, error);
        return new ApiStatusException(worded.status(), error.codeFor(status), String.valueOf(worded.getMessage()));
    }

    /** Hands over the idle connection, or else a new one, for a final stream. The caller closes it. */
    public synchronized EngineConnection takeConnection() throws IOException {
        EngineConnection connection = idle;
        if (connection != null
                && connection.isOpen()
                && Duration.ofNanos(System.nanoTime() - idleSinceNanos).compareTo(limits.idleMax()) <= 0) {
            idle = null;
            return connection;
        }
        close();
        return dialer.dial();
    }

    /** Opens a separate connection for a stream. The caller closes it. */
    public EngineConnection connect() throws IOException {
        return dialer.dial();
    }

    /**
     * Sends a request on the caller's connection, and returns a successful response with its body unread. No timeout
     * applies.
     */
    public ApiExchange stream(EngineConnection connection, ApiRequest request) throws IOException {
        ApiExchange exchange = request.sendOn(connection, false).afterWaiting();
        if (exchange.status() >= 300) {
            throw error(request, exchange.status(), exchange.readBody(limits.responseBytesMax()));
        }
        return exchange;
    }

    /** Closes the idle connection, for example before the daemon restarts. The next request opens a new one. */
    @Override
    public synchronized void close() {
        if (idle != null) {
            idle.close();
            idle = null;
        }
    }
}
