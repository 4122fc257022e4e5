package io.skep.image.oci;

import io.skep.image.oci.Registries.Endpoint;
import io.skep.image.oci.RegistryException.Kind;
import io.skep.image.oci.RegistryHeaders.Challenge;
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
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import javax.net.ssl.HttpsURLConnection;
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
final class RegistryCalls {
    private static final int REDIRECTIONS_MAX = 10;
    private static final int ERROR_BYTES_MAX = 64 << 10;
    private static final int TOKEN_SECONDS_MIN = 60;
    private static final Duration PAUSE_MAX = Duration.ofSeconds(30);

    /** A longer Retry-After fails the request, and the user retries later. */
    private static final Duration ASKED_PAUSE_MAX = Duration.ofMinutes(2);

    /** A server may check and move all of a large layer after its last byte. */
    private static final Duration STORING_MAX = Duration.ofMinutes(15);

    /** A body from this size on is sent when the server has said that it wants it. */
    private static final int LARGE_BYTES = 1 << 20;

    private static final int TOO_MANY_REQUESTS = 429;
    private static final int TEMPORARY_REDIRECT = 307;

    private final Registries registries;
    private final Credentials credentials;
    private final String scope;
    private final Map<String, Token> tokens = new ConcurrentHashMap<>();

    /** The last challenge of each server, by its origin. */
    private final Map<String, Challenge> challenges = new ConcurrentHashMap<>();

    private final Map<Set<String>, Optional<SSLSocketFactory>> sockets = new ConcurrentHashMap<>();
    private volatile boolean usedCredentials;

    private record Token(String text, long untilNanos) {}

    /** Writes a request body. May be called more than once. */
    @FunctionalInterface
    interface Source {
        void writeTo(OutputStream out) throws IOException;
    }

    /**
     * An HTTP request to a registry.
     *
     * @param scope a token scope needed in addition to the repository's; may be empty
     * @param secret whether the body must not be redirected to another server
     */
    record Ask(
            String method,
            URI uri,
            Map<String, String> headers,
            long bodyBytes,
            @Nullable Source body,
            String scope,
            boolean secret) {
        static Ask of(String method, URI uri, Map<String, String> headers) {
            return new Ask(method, uri, headers, 0, null, "", false);
        }
    }

    /** A retryable operation. */
    @FunctionalInterface
    interface Attempt<T> {
        T make(int number) throws IOException, InterruptedException;
    }

    /**
     * Makes the client.
     *
     * @param scope what tokens are asked for, empty for nothing
     */
    RegistryCalls(Registries registries, Credentials credentials, String scope) {
        this.registries = registries;
        this.credentials = credentials;
        this.scope = scope;
    }

    /** Whether the credentials were sent to a server. */
    boolean usedCredentials() {
        return usedCredentials;
    }

    /** Finds out whether a server speaks our language, and what it wants to know of us. */
    void ping(Endpoint endpoint) throws IOException, InterruptedException {
        String origin = RegistryHeaders.origin(endpoint.base());
        if (challenges.containsKey(origin)) {
            return;
        }
        URI uri = URI.create(endpoint.base() + "/v2/");
        challenges.put(origin, persistent(endpoint, pause -> {}, number -> {
            try {
                HttpURLConnection connection = send(endpoint, Ask.of("GET", uri, Map.of()), "");
                int status = connection.getResponseCode();
                if (status == HttpURLConnection.HTTP_OK) {
                    drain(connection);
                    return Challenge.NONE;
                }
                if (status == HttpURLConnection.HTTP_UNAUTHORIZED) {
                    List<String> wanted = RegistryHeaders.values(connection, "WWW-Authenticate");
                    drain(connection);
                    return RegistryHeaders.challenge(wanted);
                }
                RegistryException refusal = refusal(connection, status);
                throw refusal.kind() == Kind.UNAVAILABLE || status == HttpURLConnection.HTTP_PROXY_AUTH
                        ? refusal
                        : new RegistryException(
                                Kind.INVALID,
                                "Get \"" + uri + "\": unexpected status " + status + ": not a v2 registry");
            } catch (RegistryException e) {
                throw e;
            } catch (IOException e) {
                // No further attempt: there may be another server, or the same without TLS.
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
     * Does something until it does not fail for a reason that may pass, as often as the settings say; at a mirror once,
     * as there is another server.
     *
     * @param waiting receives the delay before each retry
     */
    <T> T persistent(Endpoint endpoint, Consumer<Duration> waiting, Attempt<T> attempt)
            throws IOException, InterruptedException {
        Duration pause = registries.settings().retryPause();
        for (int number = 1; ; number++) {
            Duration next = pause;
            try {
                return attempt.make(number);
            } catch (RegistryException e) {
                if (e.kind() != Kind.UNAVAILABLE
                        || endpoint.mirror()
                        || number >= registries.settings().attemptsMax()
                        || e.pause().compareTo(ASKED_PAUSE_MAX) > 0) {
                    throw e;
                }
                next = e.pause().compareTo(next) > 0 ? e.pause() : next;
            }
            waiting.accept(next);
            Thread.sleep(next);
            Duration twice = pause.multipliedBy(2);
            pause = twice.compareTo(PAUSE_MAX) < 0 ? twice : PAUSE_MAX;
        }
    }

    /** Asks until there is an answer that is not a passing failure. */
    HttpURLConnection retried(Endpoint endpoint, Ask ask) throws IOException, InterruptedException {
        return persistent(endpoint, pause -> {}, number -> once(endpoint, ask));
    }

    /** Asks once, with a new token if the old one is not taken any more. */
    HttpURLConnection once(Endpoint endpoint, Ask ask) throws IOException {
        try {
            HttpURLConnection connection = follow(endpoint, ask, uri -> sendAuthorized(endpoint, ask, uri));
            int status = status(connection);
            if (status >= HttpURLConnection.HTTP_MULT_CHOICE && status != HttpURLConnection.HTTP_NOT_MODIFIED) {
                RegistryException refusal = refusal(connection, status);
                throw isFrom(endpoint, connection) || refusal.kind() != Kind.DENIED
                        ? refusal
                        : new RegistryException(
                                Kind.DENIED,
                                refusal.getMessage() + ": registry " + endpoint.authority() + " redirected to "
                                        + connection.getURL().getAuthority()
                                        + ", and credentials are not forwarded to other hosts");
            }
            return connection;
        } catch (RegistryException e) {
            throw e;
        } catch (IOException e) {
            throw new RegistryException(
                    Kind.UNAVAILABLE, ask.method() + " \"" + withoutQuery(ask.uri()) + "\": " + reason(e), e);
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
            // It asks for a password in the middle of an upload.
            return e.responseCode();
        }
    }

    /** Sends a request to one address, and once more if the server challenges it. */
    private HttpURLConnection sendAuthorized(Endpoint endpoint, Ask ask, URI uri) throws IOException {
        String sent = authorization(endpoint, uri, ask.scope());
        HttpURLConnection connection = sendTo(endpoint, ask, uri, sent);
        if (status(connection) != HttpURLConnection.HTTP_UNAUTHORIZED) {
            return connection;
        }
        List<String> wanted = RegistryHeaders.values(connection, "WWW-Authenticate");
        if (wanted.isEmpty()) {
            return connection;
        }
        String origin = RegistryHeaders.origin(uri);
        challenges.put(origin, RegistryHeaders.challenge(wanted));
        tokens.keySet().removeIf(key -> key.startsWith(origin + " "));
        String next = authorization(endpoint, uri, ask.scope());
        if (next.equals(sent)) {
            return connection;
        }
        drain(connection);
        return sendTo(endpoint, ask, uri, next);
    }

    /** Sends a request with a given authorization, which does not follow a redirection to another server. */
    private HttpURLConnection send(Endpoint endpoint, Ask ask, String authorization) throws IOException {
        return follow(
                endpoint,
                ask,
                uri -> sendTo(endpoint, ask, uri, RegistryHeaders.isSameServer(ask.uri(), uri) ? authorization : ""));
    }

    private HttpURLConnection sendTo(Endpoint endpoint, Ask ask, URI uri, String authorization) throws IOException {
        HttpURLConnection connection = open(endpoint, uri, ask.method().equals("PUT"));
        connection.setRequestMethod(ask.method());
        ask.headers().forEach(connection::setRequestProperty);
        if (!ask.headers().containsKey("Accept")) {
            connection.setRequestProperty("Accept", "*/*");
        }
        if (!RegistryHeaders.isSameServer(endpoint.base(), uri)) {
            connection.setRequestProperty(Registries.REDIRECTED_HEADER, "1");
        }
        if (!authorization.isEmpty()) {
            connection.setRequestProperty("Authorization", authorization);
        }
        if (ask.body() != null) {
            sendBody(connection, ask.bodyBytes(), ask.body());
        }
        return connection;
    }

    /** Sends a request to one address. */
    @FunctionalInterface
    private interface Hop {
        HttpURLConnection send(URI uri) throws IOException;
    }

    /** Follows redirections. */
    private static HttpURLConnection follow(Endpoint endpoint, Ask ask, Hop hop) throws IOException {
        URI uri = ask.uri();
        for (int redirection = 0; redirection <= REDIRECTIONS_MAX; redirection++) {
            HttpURLConnection connection = hop.send(uri);
            int status = status(connection);
            boolean elsewhere = switch (status) {
                case HttpURLConnection.HTTP_MOVED_PERM,
                        HttpURLConnection.HTTP_MOVED_TEMP,
                        TEMPORARY_REDIRECT,
                        TEMPORARY_REDIRECT + 1 -> true;
                // What was sent would not arrive there.
                case HttpURLConnection.HTTP_SEE_OTHER -> ask.body() == null;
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
                    || (RegistryHeaders.isDowngrade(uri, next) && !endpoint.anyCertificate())) {
                throw new RegistryException(
                        Kind.INVALID, "registry redirected to an invalid or insecure location \"" + location + "\"");
            }
            if (ask.secret() && !RegistryHeaders.isSameServer(uri, next)) {
                throw new RegistryException(
                        Kind.DENIED, "refusing to follow token server redirect to another host: \"" + location + "\"");
            }
            uri = next;
        }
        throw new RegistryException(Kind.INVALID, "stopped after " + REDIRECTIONS_MAX + " registry redirects");
    }

    private HttpURLConnection open(Endpoint endpoint, URI uri, boolean storing) throws IOException {
        Duration silence = registries.settings().silenceMax();
        Optional<SSLSocketFactory> factory = Optional.empty();
        if ("https".equalsIgnoreCase(uri.getScheme())) {
            // The same object each time, as connections are used again only with it.
            Set<String> authorities = Set.copyOf(List.of(endpoint.authority(), uri.getAuthority()));
            factory = sockets.get(authorities);
            if (factory == null) {
                factory = registries.sockets(authorities, endpoint.anyCertificate());
                sockets.put(authorities, factory);
            }
        }
        HttpURLConnection connection =
                registries.open(uri, storing && silence.compareTo(STORING_MAX) < 0 ? STORING_MAX : silence, factory);
        if (connection instanceof HttpsURLConnection secure && endpoint.anyCertificate()) {
            secure.setHostnameVerifier((host, session) -> true);
        }
        return connection;
    }

    private static void sendBody(HttpURLConnection connection, long bytes, Source body) throws IOException {
        connection.setDoOutput(true);
        connection.setFixedLengthStreamingMode(bytes);
        if (bytes >= LARGE_BYTES) {
            connection.setRequestProperty("Expect", "100-Continue");
        }
        OutputStream out;
        try {
            out = connection.getOutputStream();
        } catch (ProtocolException e) {
            // It has answered and does not want the body; the status says why.
            return;
        }
        try (out) {
            body.writeTo(new Sending(out));
        } catch (Sending.Failure e) {
            throw new IOException(reason(e.failure), e);
        } catch (IOException e) {
            // What was to be sent cannot be read, which another attempt would not change.
            throw new RegistryException(Kind.INVALID, String.valueOf(e.getMessage()), e);
        }
    }

    /** Distinguishes failures of the connection from failures to read the request body. */
    private static final class Sending extends FilterOutputStream {
        private static final class Failure extends IOException {
            private final IOException failure;

            Failure(IOException failure) {
                super(failure);
                this.failure = failure;
            }
        }

        Sending(OutputStream out) {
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
        String asked = challenge.parameters().getOrDefault("scope", "");
        if (!RegistryHeaders.isSameServer(endpoint.base(), uri)) {
            // Its repository may have another name, and it gets no password.
            return challenge.scheme().equals("bearer")
                    ? "Bearer " + token(endpoint, origin, challenge, Credentials.NONE, asked.isEmpty() ? scope : asked)
                    : "";
        }
        Credentials shown = endpoint.mirror() ? Credentials.NONE : credentials;
        if (!shown.equals(Credentials.NONE)) {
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
                yield shown.basic();
            }
            case "bearer" -> "Bearer " + token(endpoint, origin, challenge, shown, scopes(scope, more, asked));
            default ->
                throw new RegistryException(
                        Kind.DENIED,
                        "registry " + endpoint.authority() + " requires unsupported authentication scheme "
                                + challenge.scheme());
        };
    }

    /** Joins lists of scopes; of several for one resource, the first counts. */
    private static String scopes(String... lists) {
        Map<String, String> byResource = new LinkedHashMap<>();
        for (String each : String.join(" ", lists).split(" ", -1)) {
            if (!each.isEmpty()) {
                byResource.putIfAbsent(each.substring(0, each.lastIndexOf(':') + 1), each);
            }
        }
        return String.join(" ", byResource.values());
    }

    private String token(Endpoint endpoint, String origin, Challenge challenge, Credentials shown, String scopes)
            throws IOException {
        String key = origin + " " + scopes;
        Token known = tokens.get(key);
        if (known != null && known.untilNanos() - System.nanoTime() > 0) {
            return known.text();
        }
        Json answer = askForToken(endpoint, challenge, shown, scopes, false);
        String text = tokenOf(answer);
        long seconds = Math.max(TOKEN_SECONDS_MIN, answer.number("expires_in"));
        // A little earlier than it says: a request takes time.
        tokens.put(
                key,
                new Token(text, System.nanoTime() + Duration.ofSeconds(seconds).toNanos() * 9 / 10));
        return text;
    }

    private static String tokenOf(Json answer) throws IOException {
        String text = answer.text("token").isEmpty() ? answer.text("access_token") : answer.text("token");
        if (text.isEmpty()) {
            throw new RegistryException(Kind.DENIED, "token server response contains no token");
        }
        return text;
    }

    /**
     * Asks the token server of a registry.
     *
     * @param scopes what is to be allowed, with spaces between, or empty for nothing
     * @param offline whether a token that stands for the password is wanted as well
     */
    private Json askForToken(Endpoint endpoint, Challenge challenge, Credentials shown, String scopes, boolean offline)
            throws IOException {
        String realm = challenge.parameters().getOrDefault("realm", "");
        String service = challenge.parameters().getOrDefault("service", "");
        if (!realm.startsWith("https://") && !(realm.startsWith("http://") && endpoint.anyCertificate())) {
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
                    Ask.of("GET", RegistryHeaders.resolve(endpoint.base(), realm + query), Map.of()),
                    shown.hasPassword() ? shown.basic() : "");
        } else {
            byte[] form = ("grant_type=refresh_token&client_id=skep&service=" + encode(service) + "&scope="
                            + encode(scopes) + "&refresh_token=" + encode(shown.identityToken()))
                    .getBytes(StandardCharsets.UTF_8);
            connection = send(
                    endpoint,
                    new Ask(
                            "POST",
                            RegistryHeaders.resolve(endpoint.base(), realm),
                            Map.of("Content-Type", "application/x-www-form-urlencoded"),
                            form.length,
                            out -> out.write(form),
                            "",
                            true),
                    "");
        }
        int status = connection.getResponseCode();
        if (status >= HttpURLConnection.HTTP_BAD_REQUEST) {
            throw refusal(connection, status);
        }
        try (InputStream in = connection.getInputStream()) {
            return Json.parse(in.readNBytes(ERROR_BYTES_MAX));
        }
    }

    /** Shows the credentials to a server; returns what stands for the password from now on, or nothing. */
    String login(Endpoint endpoint) throws IOException {
        Challenge challenge = challenges.getOrDefault(RegistryHeaders.origin(endpoint.base()), Challenge.NONE);
        String identityToken = "";
        String authorization;
        if (challenge.scheme().equals("bearer")) {
            Json answer = askForToken(endpoint, challenge, credentials, "", true);
            identityToken = answer.text("refresh_token");
            authorization = "Bearer " + tokenOf(answer);
        } else {
            authorization = authorization(endpoint, endpoint.base(), "");
        }
        URI uri = URI.create(endpoint.base() + "/v2/");
        HttpURLConnection connection = send(endpoint, Ask.of("GET", uri, Map.of()), authorization);
        int status = connection.getResponseCode();
        if (status >= HttpURLConnection.HTTP_BAD_REQUEST) {
            RegistryException refusal = refusal(connection, status);
            throw new RegistryException(refusal.kind(), "Get \"" + uri + "\": " + refusal.getMessage());
        }
        drain(connection);
        return identityToken;
    }

    /** Puts a refusal into the words that Docker has for it. */
    private static RegistryException refusal(HttpURLConnection connection, int status) {
        String text = "";
        String code = "";
        try (InputStream in = connection.getErrorStream()) {
            if (in != null) {
                byte[] body = in.readNBytes(ERROR_BYTES_MAX);
                List<Json> errors = Json.parse(body).objects("errors");
                if (!errors.isEmpty()) {
                    code = errors.getFirst().text("code");
                    text = code.toLowerCase(Locale.ROOT).replace('_', ' ') + ": "
                            + errors.getFirst().text("message");
                }
            }
        } catch (IOException e) {
            // It says nothing that can be understood; the status has to do.
        }
        if (text.isEmpty()) {
            text = "received unexpected HTTP status: " + status + " " + phrase(connection);
        }
        if (status == HttpURLConnection.HTTP_PROXY_AUTH) {
            text = "proxy authentication required: add the credentials to the proxy URL, as in"
                    + " http://USER:PASSWORD@HOST:PORT";
        }
        Kind kind = switch (status) {
            case HttpURLConnection.HTTP_UNAUTHORIZED, HttpURLConnection.HTTP_FORBIDDEN -> Kind.DENIED;
            case HttpURLConnection.HTTP_NOT_FOUND ->
                switch (code) {
                    case "NAME_UNKNOWN" -> Kind.DENIED;
                    // The server has lost the upload, or another one answers now: a new upload may work.
                    case "BLOB_UPLOAD_UNKNOWN" -> Kind.UNAVAILABLE;
                    default -> Kind.NOT_FOUND;
                };
            case TOO_MANY_REQUESTS, HttpURLConnection.HTTP_CLIENT_TIMEOUT -> Kind.UNAVAILABLE;
            default -> status >= 500 ? Kind.UNAVAILABLE : Kind.INVALID;
        };
        Duration pause = Duration.ZERO;
        String wanted = connection.getHeaderField("Retry-After");
        if (wanted != null && kind == Kind.UNAVAILABLE) {
            pause = RegistryHeaders.pause(wanted, Instant.now());
            if (pause.compareTo(ASKED_PAUSE_MAX) > 0) {
                text += "; retry after " + pause.toSeconds() + " seconds";
            }
        }
        return new RegistryException(kind, text, status, pause);
    }

    private static String phrase(HttpURLConnection connection) {
        try {
            String phrase = connection.getResponseMessage();
            return phrase == null ? "" : phrase;
        } catch (IOException e) {
            return "";
        }
    }

    /** Reads what is left of an answer, so that the connection can be used again. */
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
