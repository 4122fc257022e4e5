package io.skep.api;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.Signature;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

/**
 * A real registry with token authentication, and its token server. The server accepts the user bee with the password
 * honey and issues a refresh token.
 */
public final class TokenRegistry implements AutoCloseable {
    private static final String REFRESH_TOKEN = "wax";

    /** Host and port. */
    public final String address;

    /** The requested scopes, each prefixed with the credential that was presented. */
    public final List<String> asked = new CopyOnWriteArrayList<>();

    /** A repository to which all access is denied. */
    public volatile String hidden = "";

    /** Whether clients without credentials may pull the repositories outside {@code private/}. */
    public volatile boolean allowsAnonymousPulls;

    private final HttpServer tokens;
    private final Process registry;
    private final PrivateKey key;
    private final String certificate;

    /**
     * Starts the registry and its token server.
     *
     * @param directory an empty directory
     * @param host the address of this host at which clients reach them
     */
    public TokenRegistry(Path directory, String host)
            throws IOException, InterruptedException, GeneralSecurityException {
        this(directory, host, new TestCertificate(directory, "IP:" + host), false);
    }

    /** Starts the registry and its token server with TLS. */
    public static TokenRegistry withTls(Path directory, String host, TestCertificate certificate)
            throws IOException, GeneralSecurityException {
        return new TokenRegistry(directory, host, certificate, true);
    }

    private TokenRegistry(Path directory, String host, TestCertificate certificate, boolean tls)
            throws IOException, GeneralSecurityException {
        this.certificate =
                Base64.getEncoder().encodeToString(certificate.certificate().getEncoded());
        key = certificate.key();
        InetSocketAddress anyPort = new InetSocketAddress(host, 0);
        tokens = tls ? certificate.server(anyPort) : HttpServer.create(anyPort, 0);
        tokens.createContext("/token", this::answer);
        tokens.start();
        int port;
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(host))) {
            port = socket.getLocalPort();
        }
        address = host + ":" + port;
        Files.writeString(directory.resolve("config.yml"), """
                version: 0.1
                log:
                  level: error
                storage:
                  filesystem:
                    rootdirectory: %s
                http:
                  addr: %s
                  tls: {%s}
                auth:
                  token:
                    realm: %s://%s:%d/token
                    service: hive
                    issuer: queen
                    rootcertbundle: %s
                """.formatted(
                        directory.resolve("data"),
                        address,
                        tls ? "certificate: " + certificate.certificateFile() + ", key: " + certificate.keyFile() : "",
                        tls ? "https" : "http",
                        host,
                        tokens.getAddress().getPort(),
                        certificate.certificateFile()));
        registry = new ProcessBuilder(
                        "docker-registry",
                        "serve",
                        directory.resolve("config.yml").toString())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start();
        while (true) {
            try (Socket connection = new Socket(host, port)) {
                break;
            } catch (IOException e) {
                if (!registry.isAlive()) {
                    throw new IOException(
                            "the registry does not start: " + Files.readString(directory.resolve("log")), e);
                }
                Thread.onSpinWait();
            }
        }
    }

    private void answer(HttpExchange exchange) throws IOException {
        String query = exchange.getRequestMethod().equals("POST")
                ? new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8)
                : exchange.getRequestURI().getRawQuery();
        Map<String, String> form = new HashMap<>();
        for (String each : query.split("&", -1)) {
            int equals = each.indexOf('=');
            form.merge(
                    each.substring(0, equals),
                    URLDecoder.decode(each.substring(equals + 1), StandardCharsets.UTF_8),
                    (one, other) -> one + " " + other);
        }
        String shown = exchange.getRequestHeaders().getFirst("Authorization");
        String password = "Basic " + Base64.getEncoder().encodeToString("bee:honey".getBytes(StandardCharsets.UTF_8));
        String scope = form.getOrDefault("scope", "");
        byte[] text;
        int status = 200;
        if (password.equals(shown)) {
            asked.add("password " + scope);
            text = answer("token", token(scope), form.containsKey("offline_token"));
        } else if (REFRESH_TOKEN.equals(form.get("refresh_token"))) {
            asked.add("token " + scope);
            text = answer("access_token", token(scope), false);
        } else if (allowsAnonymousPulls && shown == null && !form.containsKey("refresh_token")) {
            asked.add("anonymous " + scope);
            text = answer("token", token(publicPulls(scope)), false);
        } else {
            status = 401;
            text = "{\"errors\":[{\"code\":\"UNAUTHORIZED\",\"message\":\"no such bee\"}]}"
                    .getBytes(StandardCharsets.UTF_8);
        }
        exchange.sendResponseHeaders(status, text.length);
        exchange.getResponseBody().write(text);
        exchange.close();
    }

    private static String publicPulls(String scope) {
        return Arrays.stream(scope.split(" ", -1))
                .filter(each -> each.startsWith("repository:") && !each.startsWith("repository:private/"))
                .map(each -> each.substring(0, each.lastIndexOf(':')) + ":pull")
                .collect(Collectors.joining(" "));
    }

    /** @param field the token's JSON field, which differs for clients that present a refresh token */
    private static byte[] answer(String field, String token, boolean offline) {
        return ("{\"" + field + "\":\"" + token + "\"" + (offline ? ",\"refresh_token\":\"" + REFRESH_TOKEN + "\"" : "")
                        + "}")
                .getBytes(StandardCharsets.UTF_8);
    }

    private String token(String scope) {
        String access = Arrays.stream(scope.isEmpty() ? new String[0] : scope.split(" ", -1))
                .map(each -> each.split(":", 3))
                .filter(parts -> !parts[1].equals(hidden))
                .map(parts -> "{\"type\":\"%s\",\"name\":\"%s\",\"actions\":[\"%s\"]}"
                        .formatted(parts[0], parts[1], parts[2].replace(",", "\",\"")))
                .collect(Collectors.joining(","));
        long now = Instant.now().getEpochSecond();
        String signed = encoded("{\"typ\":\"JWT\",\"alg\":\"RS256\",\"x5c\":[\"" + certificate + "\"]}") + "."
                + encoded("{\"iss\":\"queen\",\"sub\":\"bee\",\"aud\":\"hive\",\"nbf\":%d,\"exp\":%d,\"access\":[%s]}"
                        .formatted(now - 60, now + 600, access));
        try {
            Signature signature = Signature.getInstance("SHA256withRSA");
            signature.initSign(key);
            signature.update(signed.getBytes(StandardCharsets.US_ASCII));
            return signed + "." + Base64.getUrlEncoder().withoutPadding().encodeToString(signature.sign());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    private static String encoded(String json) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(json.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void close() {
        tokens.stop(0);
        registry.destroyForcibly().onExit().join();
    }
}
