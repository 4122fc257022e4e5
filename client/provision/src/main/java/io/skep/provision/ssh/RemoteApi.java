package io.skep.provision.ssh;

import io.skep.common.JsonTree;
import io.skep.common.JsonView;
import io.skep.http.ApiExchange;
import io.skep.http.JsonText;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The Docker API of a host, through its local socket and ssh. It needs neither certificates nor an open port. Requests
 * share one connection and run one at a time.
 */
public final class RemoteApi implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int RESPONSE_BYTES_MAX = 64 << 20;

    /** Signals that the daemon rejected a request. */
    public static final class RejectedException extends IOException {
        private static final long serialVersionUID = 1;

        private final int status;

        private RejectedException(int status, String message) {
            super(message);
            this.status = status;
        }

        public int status() {
            return status;
        }
    }

    private final SshProcess.Exchange<SshProcess> dialer;
    private @Nullable SshProcess connection;

    /** Creates a client. The dialer starts {@code docker system dial-stdio} on the host. */
    public RemoteApi(SshProcess.Exchange<SshProcess> dialer) {
        this.dialer = dialer;
    }

    /** Escapes a text for a path or a query. */
    public static String escape(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    public JsonView get(String path) throws IOException {
        return get(path, TIMEOUT);
    }

    public JsonView get(String path, Duration timeout) throws IOException {
        return json(send("GET", path, "", new byte[0], timeout));
    }

    /** Returns a document, or an empty one if the object or the route does not exist. */
    public JsonView find(String path) throws IOException {
        try {
            return get(path);
        } catch (RejectedException e) {
            if (e.status() != 404) {
                throw e;
            }
            return new JsonView(null);
        }
    }

    public JsonView post(String path, Map<String, ? extends @Nullable Object> document) throws IOException {
        return json(download(path, document));
    }

    /** Sends a document, and returns the bytes of the response. */
    public byte[] download(String path, Map<String, ? extends @Nullable Object> document) throws IOException {
        byte[] body = JsonText.indented(document).getBytes(StandardCharsets.UTF_8);
        return send("POST", path, "application/json", body, TIMEOUT);
    }

    public void delete(String path) throws IOException {
        var _ = send("DELETE", path, "", new byte[0], TIMEOUT);
    }

    /** Sends any request, and returns the body of a successful response. */
    public synchronized byte[] send(String method, String path, String type, byte[] body, Duration timeout)
            throws IOException {
        SshProcess used = connection != null && connection.isOpen() ? connection : dialer.run();
        connection = null;
        try {
            ApiExchange[] exchange = new ApiExchange[1];
            byte[] response = used.within(timeout, () -> {
                exchange[0] = ApiExchange.send(used, method, path, type, body);
                return exchange[0].readBody(RESPONSE_BYTES_MAX);
            });
            connection = exchange[0].isReusable() ? used : null;
            if (exchange[0].status() >= 300) {
                throw new RejectedException(exchange[0].status(), message(response));
            }
            return response;
        } finally {
            if (connection == null) {
                used.close();
            }
        }
    }

    private static String message(byte[] response) {
        try {
            return json(response).text("message");
        } catch (IOException e) {
            return new String(response, 0, Math.min(response.length, 500), StandardCharsets.UTF_8);
        }
    }

    private static JsonView json(byte[] body) throws IOException {
        return new JsonView(body.length == 0 ? null : JsonTree.read(body));
    }

    /** Closes the connection, as is needed before the daemon restarts. The next request opens a new one. */
    @Override
    public synchronized void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
