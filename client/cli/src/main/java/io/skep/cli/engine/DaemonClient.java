package io.skep.cli.engine;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.skep.common.JsonTree;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * A client for the API of the daemon that the docker CLI is configured to use.
 *
 * <p>The connection is made by {@code docker system dial-stdio}, so contexts, {@code DOCKER_HOST}, TLS and ssh work as
 * they do for docker and need no extra setup.
 */
public final class DaemonClient {
    private static final JsonStream JSON =
            JsonStream.builder().serializeEmpty(true).build();
    private static final String JSON_TYPE = "application/json";
    private static final int RESPONSE_BYTES_MAX = 64 << 20;

    @Option(
            names = {"-H", "--host"},
            paramLabel = "HOST",
            description = "Daemon socket to connect to (default: the one that docker uses)")
    private @Nullable String host;

    @Option(
            names = {"-c", "--context"},
            paramLabel = "CONTEXT",
            description = "Docker context to use")
    private @Nullable String context;

    /** For a command that takes the engine from its options. */
    public DaemonClient() {}

    public DaemonClient(String host) {
        this.host = host;
    }

    public DaemonClient(@Nullable String host, @Nullable String context) {
        this.host = host;
        this.context = context;
    }

    /** Signals that the daemon rejected a request or is unreachable. The message is shown to the user. */
    public static sealed class RequestException extends IOException {
        private static final long serialVersionUID = 1;

        public RequestException(String message) {
            super(message);
        }
    }

    /** Signals that no daemon responded. */
    public static final class NoResponseException extends RequestException {
        private static final long serialVersionUID = 1;

        NoResponseException(String message) {
            super(message);
        }
    }

    /**
     * Asks for a document.
     *
     * @throws RequestException when the answer is no document but a refusal, or there is none
     */
    public Map<?, ?> get(String path) throws IOException {
        return document(send("GET", path, new byte[0], JSON_TYPE));
    }

    /** Asks for an array of documents. */
    public List<Map<?, ?>> list(String path) throws IOException {
        if (parse(send("GET", path, new byte[0], JSON_TYPE), 200) instanceof List<?> list) {
            return list.stream().<Map<?, ?>>map(element -> (Map<?, ?>) element).toList();
        }
        throw new RequestException("the daemon responded with status 200");
    }

    /**
     * Sends a document and returns the one that comes back.
     *
     * @throws RequestException when the answer is no document but a refusal, or there is none
     */
    public Map<?, ?> post(String path, Map<String, ?> document) throws IOException {
        return document(download(path, document));
    }

    /** Sends a document and returns the bytes of the response. */
    public byte[] download(String path, Map<String, ?> document) throws IOException {
        return send("POST", path, json(document).getBytes(StandardCharsets.UTF_8), JSON_TYPE);
    }

    /** Sends bytes and returns the document that comes back. */
    public Map<?, ?> upload(String path, byte[] content) throws IOException {
        return document(send("POST", path, content, "application/octet-stream"));
    }

    /**
     * Deletes an object and returns the response.
     *
     * @throws RequestException if the daemon rejects the request or is unreachable
     */
    public Map<?, ?> delete(String path) throws IOException {
        return document(send("DELETE", path, new byte[0], JSON_TYPE));
    }

    /** Returns a document as its text, on one line. */
    public static String json(Map<?, ?> document) {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.jsonValue(document);
        return new String(writer.result(), StandardCharsets.UTF_8);
    }

    private byte[] send(String method, String path, byte[] content, String type) throws IOException {
        try (EngineConnection connection = connect()) {
            ApiExchange exchange = ApiExchange.send(connection, method, path, type, content);
            if (exchange.status() != 200) {
                throw rejection(exchange);
            }
            return exchange.readBody(RESPONSE_BYTES_MAX);
        } catch (ApiExchange.UnreachableException e) {
            throw new NoResponseException(String.valueOf(e.getMessage()));
        }
    }

    /** Reads the error of a response. */
    public static RequestException rejection(ApiExchange exchange) throws IOException {
        int status = exchange.status();
        if (parse(exchange.readBody(RESPONSE_BYTES_MAX), status) instanceof Map<?, ?> refusal
                && refusal.get("message") instanceof String message) {
            return new RequestException(
                    status == 404 && message.equals("page not found")
                            ? "the daemon does not support this request: it is not Skep, or an older version"
                            : message);
        }
        return new RequestException("the daemon responded with status " + status);
    }

    private static Map<?, ?> document(byte[] body) throws RequestException {
        if (parse(body, 200) instanceof Map<?, ?> document) {
            return document;
        }
        throw new RequestException("the daemon responded with status 200");
    }

    private static @Nullable Object parse(byte[] body, int status) throws RequestException {
        try {
            return JsonTree.read(body);
        } catch (IOException e) {
            throw new RequestException("the daemon responded with status " + status + " and invalid JSON");
        }
    }

    /** Opens a raw connection to the API. */
    public EngineConnection connect() throws RequestException {
        return new DialStdioConnection(dial());
    }

    /** Returns the command line that runs the docker CLI against the same daemon. */
    public List<String> docker(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("docker"));
        if (host != null) {
            command.addAll(List.of("--host", host));
        }
        if (context != null) {
            command.addAll(List.of("--context", context));
        }
        command.addAll(arguments);
        return command;
    }

    private Process dial() throws RequestException {
        try {
            return new ProcessBuilder(docker(List.of("system", "dial-stdio"))).start();
        } catch (IOException e) {
            throw new RequestException("failed to run the docker CLI, which is required to connect to the daemon;"
                    + " install it, or link Skep's packaging/docker to /usr/bin/docker");
        }
    }
}
