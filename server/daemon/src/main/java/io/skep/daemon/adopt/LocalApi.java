package io.skep.daemon.adopt;

import io.netty.buffer.ByteBufInputStream;
import io.netty.handler.codec.http.HttpContent;
import io.skep.common.JsonView;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Enumeration;
import java.util.Map;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/** The API on this host's Docker socket, which Docker serves before a conversion and Skep after it. */
final class LocalApi {
    private static final Path SOCKET = Path.of("/run/docker.sock");
    private static final int RESPONSE_BYTES_MAX = 32 << 20;

    interface BodyReader {
        void read(InputStream body) throws IOException, InterruptedException;
    }

    private LocalApi() {}

    static JsonView get(String path) throws IOException {
        try (EngineConnection connection = connect()) {
            return JsonView.read(send(connection, "GET", path, new byte[0]).readBody(RESPONSE_BYTES_MAX));
        }
    }

    static void post(String path, Map<String, String> body) throws IOException {
        try (EngineConnection connection = connect()) {
            var _ = send(connection, "POST", path, OciJson.write(body));
        }
    }

    /** Streams a response of any size. */
    static void download(String path, BodyReader reader) throws IOException, InterruptedException {
        try (EngineConnection connection = connect()) {
            reader.read(new SequenceInputStream(new BodyParts(send(connection, "GET", path, new byte[0]))));
        }
    }

    private static EngineConnection connect() throws IOException {
        try {
            return SocketEngineConnection.open(SOCKET);
        } catch (IOException e) {
            throw new IOException("failed to connect to " + SOCKET + ": " + e.getMessage(), e);
        }
    }

    private static ApiExchange send(EngineConnection connection, String method, String path, byte[] body)
            throws IOException {
        ApiExchange exchange = ApiExchange.send(connection, method, path, "application/json", body);
        if (exchange.status() >= 300) {
            throw new IOException(method + " " + path + " failed: "
                    + new String(exchange.readBody(RESPONSE_BYTES_MAX), StandardCharsets.UTF_8).strip());
        }
        return exchange;
    }

    // SequenceInputStream takes nothing else.
    @SuppressWarnings("JdkObsolete")
    private static final class BodyParts implements Enumeration<InputStream> {
        private final ApiExchange exchange;
        private @Nullable HttpContent next;

        BodyParts(ApiExchange exchange) {
            this.exchange = exchange;
        }

        @Override
        public boolean hasMoreElements() {
            if (next == null && exchange.next() instanceof HttpContent part) {
                next = part;
            }
            return next != null;
        }

        @Override
        public InputStream nextElement() {
            HttpContent part = hasMoreElements() ? next : null;
            if (part == null) {
                throw new NoSuchElementException();
            }
            next = null;
            return new ByteBufInputStream(part.content(), true);
        }
    }
}
