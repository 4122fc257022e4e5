package io.skep.load;

import io.avaje.json.JsonException;
import io.avaje.json.mapper.JsonMapper;
import io.skep.certs.CredentialException;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** Calls the Docker API on one persistent connection, and times each call. Not thread-safe. */
final class TimedApiClient implements AutoCloseable {
    private static final String VERSION = "/v1.41";
    private static final int RESPONSE_BYTES_MAX = 1 << 30;
    private static final JsonMapper JSON = JsonMapper.builder().build();

    /**
     * The API endpoint.
     *
     * @param uri {@code unix:///path} or {@code tcp://host:port}
     * @param certificates the directory with {@code ca.pem}, {@code cert.pem} and {@code key.pem} for TLS, or null
     */
    record Target(URI uri, @Nullable Path certificates) {
        static Target parse(String text, @Nullable Path certificates) {
            URI uri;
            try {
                uri = URI.create(text);
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException(
                        "invalid Docker API address \"" + text + "\": expected unix:///PATH or tcp://HOST:PORT", e);
            }
            boolean unix = "unix".equals(uri.getScheme())
                    && uri.getPath() != null
                    && !uri.getPath().isEmpty();
            boolean tcp = "tcp".equals(uri.getScheme()) && uri.getHost() != null && uri.getPort() > 0;
            if (!unix && !tcp) {
                throw new IllegalArgumentException(
                        "invalid Docker API address \"" + text + "\": expected unix:///PATH or tcp://HOST:PORT");
            }
            return new Target(uri, certificates);
        }
    }

    private final Target target;
    private final Map<String, Latencies> latencies = new TreeMap<>();
    private @Nullable EngineConnection connection;

    TimedApiClient(Target target) {
        this.target = target;
    }

    /** Returns the latencies so far, by call name. */
    Map<String, Latencies> latencies() {
        return latencies;
    }

    Map<String, Object> getObject(String name, String path) throws LoadException {
        return object(call(name, "GET", path, null));
    }

    List<Map<String, Object>> getList(String name, String path) throws LoadException {
        byte[] body = call(name, "GET", path, null);
        try {
            List<Map<String, Object>> objects = new ArrayList<>();
            for (Object element : JSON.fromJsonArray(new String(body, StandardCharsets.UTF_8))) {
                if (element instanceof Map<?, ?> map) {
                    Map<String, Object> object = new LinkedHashMap<>();
                    map.forEach((key, value) -> object.put(String.valueOf(key), value));
                    objects.add(object);
                }
            }
            return objects;
        } catch (JsonException e) {
            throw new LoadException(
                    "failed to parse the response for " + path + " as a JSON array: " + e.getMessage(), e);
        }
    }

    Map<String, Object> post(String name, String path, Map<String, Object> body) throws LoadException {
        byte[] answer = call(name, "POST", path, JSON.toJson(body).getBytes(StandardCharsets.UTF_8));
        return answer.length == 0 ? Map.of() : object(answer);
    }

    void delete(String name, String path) throws LoadException {
        call(name, "DELETE", path, null);
    }

    private static Map<String, Object> object(byte[] body) throws LoadException {
        try {
            return JSON.fromJsonObject(new String(body, StandardCharsets.UTF_8));
        } catch (JsonException e) {
            throw new LoadException("failed to parse the API response as a JSON object: " + e.getMessage(), e);
        }
    }

    private byte[] call(String name, String method, String path, byte @Nullable [] body) throws LoadException {
        long begin = System.nanoTime();
        try {
            byte[] answer = exchange(method, path, body);
            latencies.computeIfAbsent(name, key -> new Latencies()).add(System.nanoTime() - begin);
            return answer;
        } catch (IOException e) {
            close();
            throw new LoadException("failed to reach the API at " + target.uri() + ": " + e.getMessage(), e);
        }
    }

    private EngineConnection connect() throws IOException, LoadException {
        if (target.uri().getScheme().equals("unix")) {
            return SocketEngineConnection.open(Path.of(target.uri().getPath()));
        }
        Socket socket = target.certificates() == null ? new Socket() : tls(target.certificates());
        try {
            socket.setTcpNoDelay(true);
            socket.connect(
                    new InetSocketAddress(target.uri().getHost(), target.uri().getPort()));
            return SocketEngineConnection.of(socket);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private Socket tls(Path directory) throws IOException, LoadException {
        try {
            TlsIdentity identity = new TlsIdentity(
                    TlsMaterial.load(
                            directory.resolve("ca.pem"), directory.resolve("cert.pem"), directory.resolve("key.pem")),
                    InstantSource.system());
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(
                    new KeyManager[] {identity.keyManager()},
                    new TrustManager[] {identity.serverTrust(target.uri().getHost())},
                    null);
            return context.getSocketFactory().createSocket();
        } catch (CredentialException | GeneralSecurityException e) {
            throw new LoadException(
                    "failed to set up TLS with the certificates in " + directory + ": " + e.getMessage(), e);
        }
    }

    private byte[] exchange(String method, String path, byte @Nullable [] body) throws IOException, LoadException {
        if (connection == null) {
            connection = connect();
        }
        ApiExchange exchange = ApiExchange.send(
                connection, method, VERSION + path, "application/json", body == null ? new byte[0] : body);
        byte[] response = exchange.readBody(RESPONSE_BYTES_MAX);
        if (!exchange.isReusable()) {
            close();
        }
        if (exchange.status() >= 400) {
            throw new LoadException(method + " " + path + " returned status " + exchange.status() + ": "
                    + new String(response, StandardCharsets.UTF_8).strip());
        }
        return response;
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
