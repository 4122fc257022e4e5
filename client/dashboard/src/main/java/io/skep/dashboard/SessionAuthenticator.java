package io.skep.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpRequest;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates requests that come through the proxy. The daemon verifies passkeys and sessions; this class keeps the
 * session in a cookie and rejects other sites' requests. Static files need no login.
 *
 * <p>Services under the same domain are same-site, so {@code SameSite} does not stop them. The prefix {@code __Host-}
 * keeps them from setting the cookie, and the origin check from using it.
 */
final class SessionAuthenticator implements BrowserPolicy {
    private static final String COOKIE = "__Host-skep";
    private static final ApiClient.Limits LIMITS = new ApiClient.Limits(64 << 10, Duration.ofMinutes(1), Duration.ZERO);

    private final String origin;
    private final Set<String> hosts;
    private final EngineConnection.Dialer dialer;

    /** @param dialer connects to the daemon's socket for the dashboard */
    SessionAuthenticator(String origin, EngineConnection.Dialer dialer) {
        this.origin = origin;
        this.hosts = Set.of(origin.substring("https://".length()));
        this.dialer = dialer;
    }

    @Override
    public Decision authenticate(FullHttpRequest request) {
        String path = request.uri();
        if (!BrowserRequests.isFor(request, hosts) || !path.startsWith("/")) {
            return new Denied(403, "The dashboard's address is " + origin + ".\n");
        }
        Decision route = BrowserRequests.route(request, path, EngineConnectionPool.withoutReuse(() -> attach(request)));
        if (route instanceof File) {
            return route;
        }
        if (!BrowserRequests.isSameOrigin(request, origin)) {
            return new Denied(403, "The dashboard accepts no requests from other sites.\n");
        }
        try {
            if (route instanceof Compose) {
                // A Compose file is parsed before the first request to the daemon.
                attach(request).close();
            }
            return switch (request.method().name() + " " + path) {
                case "POST /login/challenge" -> new Login(new String(forward(request), UTF_8), "");
                case "POST /login/register", "POST /login/passkey" -> {
                    JsonView started = JsonView.read(forward(request));
                    yield withCookie(started.text("Session"), started.number("LifetimeSeconds"));
                }
                case "POST /login/self", "POST /login/app" -> {
                    Map<String, @Nullable Object> body =
                            new HashMap<>(JsonView.read(ByteBufUtil.getBytes(request.content()))
                                    .fields());
                    body.put("Session", token(request));
                    yield new Login(
                            new String(daemon().download(post(path, request).withJson(body)), UTF_8), "");
                }
                case "POST /login/logout" -> {
                    daemon().send(withSession(path, request));
                    yield withCookie("", 0);
                }
                default -> route;
            };
        } catch (IOException e) {
            return new Denied(
                    e instanceof ApiStatusException error ? error.status() : 502, String.valueOf(e.getMessage()));
        }
    }

    @Override
    public boolean hasSession(HttpRequest request) {
        try {
            attach(request).close();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static Login withCookie(String token, long lifetimeSeconds) {
        return new Login(
                "{}",
                COOKIE + "=" + token + "; Max-Age=" + lifetimeSeconds + "; Path=/; Secure; HttpOnly; SameSite=Strict");
    }

    /** Opens a connection with the permissions of the request's session. */
    private EngineConnection attach(HttpRequest request) throws IOException {
        ApiRequest attach = withSession("/login/attach", request);
        EngineConnection connection = dialer.dial();
        try {
            var _ = daemon().stream(connection, attach).readBody(LIMITS.responseBytesMax());
            return connection;
        } catch (IOException e) {
            connection.close();
            throw e;
        }
    }

    private byte[] forward(FullHttpRequest request) throws IOException {
        ByteBuffer body = ByteBuffer.wrap(ByteBufUtil.getBytes(request.content()));
        return daemon().download(post(request.uri(), request).withBody("application/json", body));
    }

    private static ApiRequest withSession(String path, HttpRequest request) throws ApiStatusException {
        return post(path, request).withJson(Map.of("Session", token(request)));
    }

    private static String token(HttpRequest request) throws ApiStatusException {
        return BrowserRequests.cookies(request, COOKIE)
                .findFirst()
                .orElseThrow(() -> new ApiStatusException(401, "you are not logged in"));
    }

    /** Only the proxy can connect, and it replaces the header with the client's address. */
    private static ApiRequest post(String path, HttpRequest request) {
        return ApiRequest.of(
                "POST", path + "?client=" + ApiRequest.encode(request.headers().get("X-Forwarded-For", "")));
    }

    /** A client runs one request at a time, so each request gets its own. */
    private ApiClient daemon() {
        return new ApiClient(
                dialer,
                LIMITS,
                (_, status, body) -> new ApiStatusException(status, UserErrorText.clean(new String(body, UTF_8))));
    }
}
