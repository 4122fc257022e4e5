package io.skep.image.distribution;

import io.skep.image.distribution.DistributionClient.Endpoint;
import io.skep.image.distribution.RegistryException.Kind;
import io.skep.image.distribution.RegistryHeaders.Challenge;
import io.skep.image.oci.OciJson;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpRetryException;
import java.net.HttpURLConnection;
import java.net.ProtocolException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Sends HTTP requests to a registry for one set of credentials, handling authentication challenges, tokens, redirects
 * and retries.
 *
 * <p>A password is sent only to the repository's own registry and to the token server that it names, never to any other
 * server that a response points to. Any request may receive a challenge, regardless of the response to {@code /v2/}. A
 * challenge from another server is answered with an anonymous token.
 */
final class RegistryTransport {
    private static final int REDIRECTS_MAX = 10;
    private static final int ERROR_BYTES_MAX = 64 << 10;
    private static final int TOKEN_SECONDS_MIN = 60;
    private static final Duration BACKOFF_MAX = Duration.ofSeconds(30);

    /** Long, because a server may verify and move a large layer before it responds. */
    private static final Duration UPLOAD_READ_TIMEOUT = Duration.ofMinutes(15);

    /** Bodies of at least this size are sent with {@code Expect: 100-continue}. */
    private static final int LARGE_BYTES = 1 << 20;

    private static final int TEMPORARY_REDIRECT = 307;

    private final DistributionClient registries;
    private final RegistryCredentials credentials;
    private final String scope;
    private final Map<String, Token> tokens = new ConcurrentHashMap<>();

    /** The last challenge of each server, by its origin. */
    private final Map<String, Challenge> challenges = new ConcurrentHashMap<>();

    /** The scopes in challenges to {@code /v2/}. ghcr.io names a placeholder there, for which it issues no token. */
    private final Set<String> placeholderScopes = ConcurrentHashMap.newKeySet();

    /** A refused password is not sent again, because servers lock an account after a few failures. */
    private final Map<String, RegistryException> refusedTokens = new ConcurrentHashMap<>();

    private final Map<Set<String>, Optional<SSLSocketFactory>> sockets = new ConcurrentHashMap<>();
    private volatile boolean usedCredentials;

    private record Token(String text, long untilNanos) {}

    /** Writes a request body. May be called more than once. */
    @FunctionalInterface
    interface BodyWriter {
        void writeTo(OutputStream out) throws IOException;
    }

    /**
     * A request body.
     *
     * @param streamed whether it is sent while it is written. {@code HttpURLConnection} then discards the body of a 401
     *     response, so only blobs are.
     */
    record Body(String mediaType, long size, BodyWriter writer, boolean streamed) {
        private static final String BINARY = "application/octet-stream";

        /** Without a content type, {@code HttpURLConnection} would declare form data. */
        static final Body EMPTY = of(BINARY, new byte[0]);

        static Body of(String mediaType, byte[] bytes) {
            return new Body(mediaType, bytes.length, out -> out.write(bytes), false);
        }

        static Body blob(long size, BodyWriter writer) {
            return new Body(BINARY, size, writer, true);
        }
    }

    /**
     * An HTTP request to a registry.
     *
     * @param scope a token scope needed in addition to the repository's; may be empty
     * @param secret whether the body must not be redirected to another server
     */
    record Request(
            String method,
            URI uri,
            Map<String, String> headers,
            @Nullable Body body,
            String scope,
            boolean secret) {
        static Request of(String method, URI uri, Map<String, String> headers) {
            return new Request(method, uri, headers, null, "", false);
        }

        static Request of(String method, URI uri, Body body) {
            return new Request(method, uri, Map.of(), body, "", false);
        }
    }

    /** A retryable operation. */
    @FunctionalInterface
    interface Attempt<T> {
        T run(int number) throws IOException, InterruptedException;
    }

    /**
     * Creates a transport.
     *
     * @param scope the token scope to request; empty for none
     */
    RegistryTransport(DistributionClient registries, RegistryCredentials credentials, String scope) {
        this.registries = registries;
        this.credentials = credentials;
        this.scope = scope;
    }

    /** Whether the credentials were sent to a server. */
    boolean usedCredentials() {
        return usedCredentials;
    }

    /** Checks that a server implements the registry API, and records its authentication challenge. */
    void ping(Endpoint endpoint) throws IOException, InterruptedException {
        String origin = RegistryHeaders.origin(endpoint.base());
        if (challenges.containsKey(origin)) {
            return;
        }
        URI uri = URI.create(endpoint.base() + "/v2/");
        challenges.put(origin, withRetries(endpoint, pause -> {}, number -> {
            try {
                HttpURLConnection connection = send(endpoint, Request.of("GET", uri, Map.of()), "");
                int status = connection.getResponseCode();
                if (status == HttpURLConnection.HTTP_OK) {
                    drain(connection);
                    return Challenge.NONE;
                }
                if (status == HttpURLConnection.HTTP_UNAUTHORIZED) {
                    List<String> wanted = RegistryHeaders.values(connection, "WWW-Authenticate");
                    drain(connection);
                    Challenge challenge = RegistryHeaders.challenge(wanted);
                    placeholderScopes.addAll(scopesOf(challenge));
                    return challenge;
                }
                RegistryException error = RegistryErrors.of(connection, status);
                throw error.kind() == Kind.UNAVAILABLE || status == HttpURLConnection.HTTP_PROXY_AUTH
                        ? error
                        : new RegistryException(
                                Kind.INVALID,
                                "Get \"" + uri + "\": unexpected status " + status + ": not a v2 registry");
            } catch (RegistryException e) {
                throw e;
            } catch (IOException e) {
                // Not retried, so that the caller can try another endpoint, or the same one without TLS.
                throw new IOException("Get \"" + uri + "\": " + reason(e), e);
            }
        }));
    }

    private static String reason(IOException e) {
        String message = e.getMessage();
        if (e instanceof UnknownHostException) {
            return "lookup " + message + ": no such host";
        }
        return message == null ? "connection failed" : message;
    }

    /**
     * Retries transient failures up to the configured limit. A mirror gets one attempt, because another endpoint
     * follows.
     *
     * @param waiting receives the delay before each retry
     */
    <T> T withRetries(Endpoint endpoint, Consumer<Duration> waiting, Attempt<T> attempt)
            throws IOException, InterruptedException {
        Duration pause = registries.settings().retryDelay();
        for (int number = 1; ; number++) {
            Duration next = pause;
            try {
                return attempt.run(number);
            } catch (RegistryException e) {
                Duration wanted = e.retryAfter().orElse(null);
                if (wanted == null
                        || endpoint.mirror()
                        || number >= registries.settings().attemptsMax()) {
                    throw e;
                }
                next = wanted.compareTo(next) > 0 ? wanted : next;
            }
            waiting.accept(next);
            Thread.sleep(next);
            Duration twice = pause.multipliedBy(2);
            pause = twice.compareTo(BACKOFF_MAX) < 0 ? twice : BACKOFF_MAX;
        }
    }

    /** Sends a request, retrying transient failures. */
    HttpURLConnection executeWithRetries(Endpoint endpoint, Request request) throws IOException, InterruptedException {
        return withRetries(endpoint, pause -> {}, number -> execute(endpoint, request));
    }

    /** Sends a request without retries, except to replace a rejected token. */
    HttpURLConnection execute(Endpoint endpoint, Request request) throws IOException {
        try {
            HttpURLConnection connection = follow(endpoint, request, uri -> sendAuthorized(endpoint, request, uri));
            int status = status(connection);
            if (status >= HttpURLConnection.HTTP_MULT_CHOICE && status != HttpURLConnection.HTTP_NOT_MODIFIED) {
                RegistryException error = RegistryErrors.of(connection, status);
                throw isFrom(endpoint, connection) || error.kind() != Kind.DENIED
                        ? error
                        : error.withMessage(
                                error.getMessage() + ": registry " + endpoint.authority() + " redirected to "
                                        + connection.getURL().getAuthority()
                                        + ", and credentials are not forwarded to other hosts");
            }
            return connection;
        } catch (RegistryException e) {
            throw e;
        } catch (IOException e) {
            throw new RegistryException(
                    Kind.UNAVAILABLE, request.method() + " \"" + withoutQuery(request.uri()) + "\": " + reason(e), e);
        }
    }

    private static boolean isFrom(Endpoint endpoint, HttpURLConnection connection) {
        return RegistryHeaders.isSameServer(
                endpoint.base(), URI.create(connection.getURL().toString()));
    }

    private static int status(HttpURLConnection connection) throws IOException {
        try {
            return connection.getResponseCode();
        } catch (HttpRetryException e) {
            // The server demanded authentication during a streamed upload.
            return e.responseCode();
        }
    }

    /** Sends a request to one address, and once more if the server challenges it. */
    private HttpURLConnection sendAuthorized(Endpoint endpoint, Request request, URI uri) throws IOException {
        String sent = authorization(endpoint, uri, request.scope());
        HttpURLConnection connection = sendTo(endpoint, request, uri, sent);
        if (status(connection) != HttpURLConnection.HTTP_UNAUTHORIZED) {
            return connection;
        }
        List<String> wanted = RegistryHeaders.values(connection, "WWW-Authenticate");
        if (wanted.isEmpty()) {
            return connection;
        }
        String origin = RegistryHeaders.origin(uri);
        Challenge challenge = RegistryHeaders.challenge(wanted);
        challenges.put(origin, challenge);
        // A new token for the same scopes would allow no more.
        if (!challenge.isInsufficientScope()) {
            tokens.keySet().removeIf(key -> key.startsWith(origin + " "));
        }
        String next = authorization(endpoint, uri, request.scope());
        if (next.equals(sent)) {
            return connection;
        }
        drain(connection);
        return sendTo(endpoint, request, uri, next);
    }

    /** Sends a request with a given authorization, which does not follow a redirection to another server. */
    private HttpURLConnection send(Endpoint endpoint, Request request, String authorization) throws IOException {
        return follow(
                endpoint,
                request,
                uri -> sendTo(
                        endpoint, request, uri, RegistryHeaders.isSameServer(request.uri(), uri) ? authorization : ""));
    }

    private HttpURLConnection sendTo(Endpoint endpoint, Request request, URI uri, String authorization)
            throws IOException {
        try {
            HttpURLConnection connection = sendOnce(endpoint, request, uri, authorization);
            // A request without a body connects only now.
            var _ = status(connection);
            return connection;
        } catch (SSLHandshakeException _) {
            // The server or its CA may have a key that BoringSSL does not support. The verification is the same.
            Set<String> authorities = authorities(endpoint, uri);
            sockets.put(authorities, registries.sockets(authorities, endpoint.skipsVerification(), true));
            return sendOnce(endpoint, request, uri, authorization);
        }
    }

    private static Set<String> authorities(Endpoint endpoint, URI uri) {
        return Set.copyOf(List.of(endpoint.authority(), uri.getAuthority()));
    }

    private HttpURLConnection sendOnce(Endpoint endpoint, Request request, URI uri, String authorization)
            throws IOException {
        HttpURLConnection connection = open(endpoint, uri, request.method().equals("PUT"));
        connection.setRequestMethod(request.method());
        request.headers().forEach(connection::setRequestProperty);
        if (!request.headers().containsKey("Accept")) {
            connection.setRequestProperty("Accept", "*/*");
        }
        if (!RegistryHeaders.isSameServer(endpoint.base(), uri)) {
            connection.setRequestProperty(DistributionClient.REDIRECTED_HEADER, "1");
        }
        if (!authorization.isEmpty()) {
            connection.setRequestProperty("Authorization", authorization);
        }
        if (request.body() != null) {
            sendBody(connection, request.body());
        }
        return connection;
    }

    /** Sends a request to one address. */
    @FunctionalInterface
    private interface Hop {
        HttpURLConnection send(URI uri) throws IOException;
    }

    /** Follows redirections. */
    private static HttpURLConnection follow(Endpoint endpoint, Request request, Hop hop) throws IOException {
        URI uri = request.uri();
        for (int redirection = 0; redirection <= REDIRECTS_MAX; redirection++) {
            HttpURLConnection connection = hop.send(uri);
            int status = status(connection);
            boolean elsewhere = switch (status) {
                case HttpURLConnection.HTTP_MOVED_PERM,
                        HttpURLConnection.HTTP_MOVED_TEMP,
                        TEMPORARY_REDIRECT,
                        TEMPORARY_REDIRECT + 1 -> true;
                // A 303 redirect would drop the request body.
                case HttpURLConnection.HTTP_SEE_OTHER -> request.body() == null;
                default -> false;
            };
            if (!elsewhere) {
                return connection;
            }
            String location = RegistryHeaders.value(connection, "Location");
            drain(connection);
            URI next = RegistryHeaders.follow(uri, location);
            if (location.isEmpty()
                    || next.getAuthority() == null
                    || (RegistryHeaders.isDowngrade(uri, next) && !endpoint.skipsVerification())) {
                throw new RegistryException(
                        Kind.INVALID, "registry redirected to an invalid or insecure location \"" + location + "\"");
            }
            if (request.secret() && !RegistryHeaders.isSameServer(uri, next)) {
                throw new RegistryException(
                        Kind.DENIED, "refusing to follow token server redirect to another host: \"" + location + "\"");
            }
            uri = next;
        }
        throw new RegistryException(Kind.INVALID, "stopped after " + REDIRECTS_MAX + " registry redirects");
    }

    private HttpURLConnection open(Endpoint endpoint, URI uri, boolean storing) throws IOException {
        Duration silence = registries.settings().readTimeout();
        Optional<SSLSocketFactory> factory = Optional.empty();
        if ("https".equalsIgnoreCase(uri.getScheme())) {
            // Cached, because connections are reused only with the same factory object.
            Set<String> authorities = authorities(endpoint, uri);
            factory = sockets.get(authorities);
            if (factory == null) {
                factory = registries.sockets(authorities, endpoint.skipsVerification(), false);
                sockets.put(authorities, factory);
            }
        }
        return registries.open(
                uri, storing && silence.compareTo(UPLOAD_READ_TIMEOUT) < 0 ? UPLOAD_READ_TIMEOUT : silence, factory);
    }

    private static void sendBody(HttpURLConnection connection, Body body) throws IOException {
        connection.setDoOutput(true);
        connection.setRequestProperty("Content-Type", body.mediaType());
        if (body.streamed()) {
            connection.setFixedLengthStreamingMode(body.size());
            if (body.size() >= LARGE_BYTES) {
                connection.setRequestProperty("Expect", "100-continue");
            }
        }
        OutputStream out;
        try {
            out = connection.getOutputStream();
        } catch (ProtocolException e) {
            // The server rejected the request before its body; the status gives the reason.
            return;
        }
        try (out) {
            body.writer().writeTo(new RequestBodyStream(out));
        } catch (RequestBodyStream.Failure e) {
            throw new IOException(reason(e.failure), e);
        } catch (IOException e) {
            // The request body is unreadable, which a retry would not fix.
            throw new RegistryException(Kind.INVALID, String.valueOf(e.getMessage()), e);
        }
    }

    /** Distinguishes failures of the connection from failures to read the request body. */
    private static final class RequestBodyStream extends FilterOutputStream {
        private static final class Failure extends IOException {
            private final IOException failure;

            Failure(IOException failure) {
                super(failure);
                this.failure = failure;
            }
        }

        RequestBodyStream(OutputStream out) {
            super(out);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            try {
                out.write(bytes, offset, length);
            } catch (IOException e) {
                throw new Failure(e);
            }
        }
    }

    private String authorization(Endpoint endpoint, URI uri, String more) throws IOException {
        String origin = RegistryHeaders.origin(uri);
        Challenge challenge = challenges.getOrDefault(origin, Challenge.NONE);
        if (challenge.scheme().isEmpty()) {
            return "";
        }
        String requestedScope = scopesOf(challenge).stream()
                .filter(each -> !placeholderScopes.contains(each))
                .collect(Collectors.joining(" "));
        if (!RegistryHeaders.isSameServer(endpoint.base(), uri)) {
            // Another server may use a different repository name, and never gets the password.
            return challenge.scheme().equals("bearer")
                    ? "Bearer "
                            + token(
                                    endpoint,
                                    origin,
                                    challenge,
                                    RegistryCredentials.NONE,
                                    requestedScope.isEmpty() ? scope : requestedScope)
                    : "";
        }
        RegistryCredentials shown = endpoint.mirror() ? RegistryCredentials.NONE : credentials;
        if (!shown.equals(RegistryCredentials.NONE)) {
            usedCredentials = true;
        }
        if (!shown.registryToken().isEmpty()) {
            return "Bearer " + shown.registryToken();
        }
        return switch (challenge.scheme()) {
            case "basic" -> {
                if (!shown.hasPassword()) {
                    throw new RegistryException(Kind.DENIED, "no basic auth credentials");
                }
                yield shown.basicAuthorization();
            }
            case "bearer" -> "Bearer " + token(endpoint, origin, challenge, shown, scopes(scope, more, requestedScope));
            default ->
                throw new RegistryException(
                        Kind.DENIED,
                        "registry " + endpoint.authority() + " requires unsupported authentication scheme "
                                + challenge.scheme());
        };
    }

    private static List<String> scopesOf(Challenge challenge) {
        return List.of(challenge.parameters().getOrDefault("scope", "").split(" ", -1));
    }

    /** Merges scope lists; the first scope for each resource wins. */
    private static String scopes(String... lists) {
        Map<String, String> byResource = new LinkedHashMap<>();
        for (String each : String.join(" ", lists).split(" ", -1)) {
            if (!each.isEmpty()) {
                byResource.putIfAbsent(each.substring(0, each.lastIndexOf(':') + 1), each);
            }
        }
        return String.join(" ", byResource.values());
    }

    private String token(
            Endpoint endpoint, String origin, Challenge challenge, RegistryCredentials shown, String scopes)
            throws IOException {
        String key = origin + " " + scopes;
        Token known = tokens.get(key);
        if (known != null && known.untilNanos() - System.nanoTime() > 0) {
            return known.text();
        }
        RegistryException refused = refusedTokens.get(key);
        if (refused != null) {
            throw refused;
        }
        OciJson answer;
        try {
            answer = requestToken(endpoint, challenge, shown, scopes, false);
        } catch (RegistryException e) {
            if (e.kind() == Kind.DENIED) {
                refusedTokens.put(key, e);
            }
            throw e;
        }
        String text = tokenOf(answer);
        long seconds = Math.max(TOKEN_SECONDS_MIN, answer.number("expires_in"));
        // Expire it early, to allow for request latency.
        tokens.put(
                key,
                new Token(text, System.nanoTime() + Duration.ofSeconds(seconds).toNanos() * 9 / 10));
        return text;
    }

    private static String tokenOf(OciJson answer) throws IOException {
        String text = answer.string("token").isEmpty() ? answer.string("access_token") : answer.string("token");
        if (text.isEmpty()) {
            throw new RegistryException(Kind.DENIED, "token server response contains no token");
        }
        return text;
    }

    /**
     * Requests a token from a registry's token server.
     *
     * @param scopes space-separated; empty for none
     * @param offline whether to request a refresh token too
     */
    private OciJson requestToken(
            Endpoint endpoint, Challenge challenge, RegistryCredentials shown, String scopes, boolean offline)
            throws IOException {
        String realm = challenge.parameters().getOrDefault("realm", "");
        String service = challenge.parameters().getOrDefault("service", "");
        if (!realm.startsWith("https://") && !(realm.startsWith("http://") && endpoint.skipsVerification())) {
            throw new RegistryException(Kind.DENIED, "insecure token server URL \"" + realm + "\": expected https");
        }
        HttpURLConnection connection;
        if (shown.identityToken().isEmpty()) {
            StringBuilder query = new StringBuilder(realm.indexOf('?') < 0 ? "?" : "&")
                    .append("service=")
                    .append(encode(service));
            for (String each : scopes.isEmpty() ? new String[0] : scopes.split(" ", -1)) {
                query.append("&scope=").append(encode(each));
            }
            query.append(offline ? "&offline_token=true&client_id=skep" : "");
            query.append(shown.hasPassword() ? "&account=" + encode(shown.username()) : "");
            connection = send(
                    endpoint,
                    Request.of("GET", RegistryHeaders.resolve(endpoint.base(), realm + query), Map.of()),
                    shown.hasPassword() ? shown.basicAuthorization() : "");
        } else {
            byte[] form = ("grant_type=refresh_token&client_id=skep&service=" + encode(service) + "&scope="
                            + encode(scopes) + "&refresh_token=" + encode(shown.identityToken()))
                    .getBytes(StandardCharsets.UTF_8);
            connection = send(
                    endpoint,
                    new Request(
                            "POST",
                            RegistryHeaders.resolve(endpoint.base(), realm),
                            Map.of(),
                            Body.of("application/x-www-form-urlencoded", form),
                            "",
                            true),
                    "");
        }
        int status = connection.getResponseCode();
        if (status >= HttpURLConnection.HTTP_BAD_REQUEST) {
            throw RegistryErrors.ofTokenServer(connection, status, advice(shown, scopes));
        }
        try (InputStream in = connection.getInputStream()) {
            return OciJson.parse(in.readNBytes(ERROR_BYTES_MAX));
        }
    }

    /** Suggests a fix for a denied token request. Only a login has no scopes. */
    private static String advice(RegistryCredentials shown, String scopes) {
        if (scopes.isEmpty()) {
            return "check the user name, and the password or access token";
        }
        if (shown.equals(RegistryCredentials.NONE)) {
            return "check the name, or run 'docker login'";
        }
        return "run 'docker login' with valid credentials"
                + (scopes.contains(":pull,push") ? "" : ", or 'docker logout' for a public image");
    }

    /** Verifies the credentials; returns the identity token that replaces the password, or an empty string. */
    String login(Endpoint endpoint) throws IOException {
        Challenge challenge = challenges.getOrDefault(RegistryHeaders.origin(endpoint.base()), Challenge.NONE);
        String identityToken = "";
        String authorization;
        if (challenge.scheme().equals("bearer")) {
            OciJson answer = requestToken(endpoint, challenge, credentials, "", true);
            identityToken = answer.string("refresh_token");
            authorization = "Bearer " + tokenOf(answer);
        } else {
            authorization = authorization(endpoint, endpoint.base(), "");
        }
        URI uri = URI.create(endpoint.base() + "/v2/");
        HttpURLConnection connection = send(endpoint, Request.of("GET", uri, Map.of()), authorization);
        int status = connection.getResponseCode();
        if (status >= HttpURLConnection.HTTP_BAD_REQUEST) {
            RegistryException error = RegistryErrors.of(connection, status);
            throw error.withMessage("Get \"" + uri + "\": " + error.getMessage());
        }
        drain(connection);
        return identityToken;
    }

    /** Drains a response, so that the connection can be reused. */
    static void drain(HttpURLConnection connection) throws IOException {
        try (InputStream in = status(connection) >= HttpURLConnection.HTTP_BAD_REQUEST
                ? connection.getErrorStream()
                : connection.getInputStream()) {
            if (in != null) {
                var _ = in.readNBytes(ERROR_BYTES_MAX);
            }
        }
    }

    private static String withoutQuery(URI uri) {
        String text = uri.toString();
        int query = text.indexOf('?');
        return query < 0 ? text : text.substring(0, query);
    }

    static String encode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }
}
