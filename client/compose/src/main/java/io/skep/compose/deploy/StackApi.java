package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.skep.common.JsonView;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The API requests of one deployment, over one connection, because each new one starts a process. Not thread-safe. */
public final class StackApi implements AutoCloseable {
    private static final JsonStream JSON =
            JsonStream.builder().serializeEmpty(true).serializeNulls(true).build();
    private static final int RESPONSE_BYTES_MAX = 128 << 20;
    private static final int UPDATE_ATTEMPTS_MAX = 10;
    private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(3);

    /** A connection may have been closed unnoticed during a longer pause, such as a build. */
    private static final Duration IDLE_MAX = Duration.ofSeconds(5);

    private final EngineConnection.Dialer dialer;
    private @Nullable EngineConnection connection;
    private long lastUseNanos;

    /** Signals that the daemon responded with an error. */
    static final class RejectedException extends IOException {
        private static final long serialVersionUID = 1;

        final int status;

        private RejectedException(int status, String message) {
            super(message);
            this.status = status;
        }
    }

    public StackApi(EngineConnection.Dialer dialer) {
        this.dialer = dialer;
    }

    public JsonView get(String path) throws IOException {
        return send("GET", path, null, "");
    }

    /** Returns an object, or an empty view if it does not exist. */
    JsonView find(String path) throws IOException {
        try {
            return get(path);
        } catch (RejectedException e) {
            if (e.status != 404) {
                throw e;
            }
            return new JsonView(null);
        }
    }

    boolean exists(String path) throws IOException {
        try {
            var _ = send("HEAD", path, null, "");
            return true;
        } catch (RejectedException e) {
            if (e.status != 404) {
                throw e;
            }
            return false;
        }
    }

    /** Returns the services, tasks, networks, secrets or configs of a stack. */
    List<JsonView> list(String kind, String stack) throws IOException {
        return get("/" + kind + filters(Map.of("label", List.of(StackModel.NAMESPACE + "=" + stack))))
                .list();
    }

    TaskEvents followTasks(List<JsonView> services) throws IOException {
        return new TaskEvents(
                dialer, services.stream().map(service -> service.text("ID")).toList());
    }

    /** Removes an object, if it exists. */
    void remove(String path) throws IOException {
        try {
            send("DELETE", path, null, "");
        } catch (RejectedException e) {
            if (e.status != 404) {
                throw e;
            }
        }
    }

    JsonView update(String path, Map<String, ?> spec, String registryAuth) throws IOException {
        return update(path, "", spec, registryAuth);
    }

    /** Retries, because the cluster changes an object's version itself, as when an earlier update progresses. */
    JsonView update(String path, String query, Map<String, ?> spec, String registryAuth) throws IOException {
        for (int attempt = 1; ; attempt++) {
            long version = get(path).number("Version", "Index");
            try {
                return send("POST", path + "/update?version=" + version + query, spec, registryAuth);
            } catch (RejectedException e) {
                if (attempt == UPDATE_ATTEMPTS_MAX
                        || !String.valueOf(e.getMessage()).contains("update out of sequence")) {
                    throw e;
                }
            }
        }
    }

    JsonView post(String path, Object body) throws IOException {
        return send("POST", path, body, "");
    }

    /** Sends a request, with the header {@code X-Registry-Auth} unless that is empty. Bytes are sent as they are. */
    public JsonView send(String method, String path, @Nullable Object body, String registryAuth) throws IOException {
        byte[] response = exchange(method, path, body, registryAuth, REQUEST_TIMEOUT);
        return response.length == 0 ? new JsonView(null) : JsonView.read(response);
    }

    byte[] download(String path, Duration timeout) throws IOException {
        return exchange("GET", path, null, "", timeout);
    }

    private byte[] exchange(String method, String path, @Nullable Object body, String registryAuth, Duration timeout)
            throws IOException {
        ByteBuffer content = switch (body) {
            case null -> ByteBuffer.allocate(0);
            case ByteBuffer bytes -> bytes;
            case byte[] bytes -> ByteBuffer.wrap(bytes);
            default -> ByteBuffer.wrap(json(body).getBytes(UTF_8));
        };
        EngineConnection open = connect();
        FullHttpRequest request = new DefaultFullHttpRequest(
                HttpVersion.HTTP_1_1, HttpMethod.valueOf(method), path, Unpooled.wrappedBuffer(content));
        request.headers()
                .set(HttpHeaderNames.HOST, "engine")
                .set(
                        HttpHeaderNames.CONTENT_TYPE,
                        body instanceof byte[] || body instanceof ByteBuffer
                                ? "application/octet-stream"
                                : "application/json")
                .set(HttpHeaderNames.CONTENT_LENGTH, content.remaining());
        if (!registryAuth.isEmpty()) {
            request.headers().set("X-Registry-Auth", registryAuth);
        }
        CompletableFuture<Boolean> late =
                new CompletableFuture<Boolean>().completeOnTimeout(true, timeout.toMillis(), TimeUnit.MILLISECONDS);
        var _ = late.thenAccept(isLate -> {
            if (isLate) {
                open.close();
            }
        });
        boolean reusable = false;
        try {
            ApiExchange exchange = ApiExchange.send(open, request);
            byte[] response = exchange.readBody(RESPONSE_BYTES_MAX);
            reusable = exchange.isReusable();
            if (exchange.status() >= 300) {
                throw rejection(exchange.status(), response);
            }
            return response;
        } finally {
            request.release();
            lastUseNanos = System.nanoTime();
            if (!late.complete(false) || !reusable) {
                close();
            }
        }
    }

    private EngineConnection connect() throws IOException {
        if (connection == null || !connection.isOpen() || System.nanoTime() - lastUseNanos > IDLE_MAX.toNanos()) {
            close();
            connection = dialer.dial();
        }
        return connection;
    }

    private static RejectedException rejection(int status, byte[] response) {
        String message;
        try {
            message = JsonView.read(response).text("message");
        } catch (IOException e) {
            message = "";
        }
        if (status == 404 && message.equals("page not found")) {
            return new RejectedException(
                    501,
                    "the daemon does not support skep stack: it is not Skep, or an older version; upgrade it, or use docker stack deploy");
        }
        return new RejectedException(
                status, message.isEmpty() ? "the daemon responded with status " + status : message);
    }

    public static String json(Object value) {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.jsonValue(value);
        return new String(writer.result(), UTF_8);
    }

    static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    static String filters(Map<String, ?> filters) {
        return "?filters=" + encode(json(filters));
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
