package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.JsonView;
import io.skep.compose.file.TestJson;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import io.skep.yaml.YamlException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An in-memory daemon with a fixed response for each path, regardless of the query. Other paths get status 404. */
final class CannedDaemon implements EngineConnection.Dialer {
    private final Map<String, String> responses = new HashMap<>();
    private final Map<String, String> requestBodies = new HashMap<>();

    void respond(String path, String yaml) throws YamlException {
        responses.put(
                path,
                JsonText.compact(Objects.requireNonNull(TestJson.parse(yaml).value())));
    }

    /** Returns the body of the latest request for a path. */
    JsonView received(String path) throws IOException {
        return JsonView.read(
                Objects.requireNonNull(requestBodies.get(path), path).getBytes(UTF_8));
    }

    @Override
    public EngineConnection dial() {
        return new SingleExchange();
    }

    private byte[] handle(String request) {
        String path = request.split("[ ?]", 3)[1];
        requestBodies.put(path, request.split("\r\n\r\n", 2)[1]);
        String body = responses.getOrDefault(path, "{\"message\": \"not found\"}");
        String status = responses.containsKey(path) ? "200 OK" : "404 Not Found";
        return ("HTTP/1.1 " + status + "\r\nConnection: close\r\nContent-Length: " + body.getBytes(UTF_8).length
                        + "\r\n\r\n" + body)
                .getBytes(UTF_8);
    }

    /** Handles the request when the client starts to read. */
    private final class SingleExchange implements EngineConnection {
        private final ByteArrayOutputStream request = new ByteArrayOutputStream();
        private @Nullable InputStream response;

        @Override
        public InputStream input() {
            if (response == null) {
                response = new ByteArrayInputStream(handle(request.toString(UTF_8)));
            }
            return response;
        }

        @Override
        public OutputStream output() {
            return request;
        }

        @Override
        public boolean isOpen() {
            return response == null;
        }

        @Override
        public String errorOutput() {
            return "";
        }

        @Override
        public void close() {}
    }
}
