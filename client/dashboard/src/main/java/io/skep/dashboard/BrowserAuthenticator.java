package io.skep.dashboard;

import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates requests to the loopback dashboard. Only the browser that redeemed the one-time token is accepted, and
 * only from this server's own pages.
 *
 * <p>Every local user, and every site that the browser visits, can reach the port. So a request needs the correct
 * {@code Host} header (against DNS rebinding), must not be cross-origin, and needs a cookie scoped to an unguessable
 * path. The path matters because browsers send cookies to all ports of a host: a cookie for {@code /} would leak to
 * another user's server as soon as the browser visits it.
 */
final class BrowserAuthenticator implements BrowserPolicy {
    private static final String COOKIE = "skep";
    private static final String OPEN = "/open/";
    private static final int SECRET_BYTES = 24;
    private static final int HTTP_PORT = 80;

    private final SecureRandom random = new SecureRandom();
    private final EngineConnectionPool engine;
    private final Set<String> hosts;
    private final String basePath;
    private final String cookie;
    private @Nullable String token;

    BrowserAuthenticator(int port, EngineConnectionPool engine) {
        this.engine = engine;
        // Browsers omit the default port from the Host header.
        String end = port == HTTP_PORT ? "" : ":" + port;
        this.hosts = Set.of("127.0.0.1" + end, "localhost" + end, "[::1]" + end);
        this.basePath = "/" + secret() + "/";
        this.cookie = secret();
    }

    private String secret() {
        byte[] bytes = new byte[SECRET_BYTES];
        random.nextBytes(bytes);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    /** Returns a new one-time login path, and invalidates the previous one. */
    synchronized String newLoginPath() {
        token = secret();
        return OPEN + token;
    }

    private synchronized boolean redeem(String given) {
        if (token == null || !constantTimeEquals(token, given)) {
            return false;
        }
        token = null;
        return true;
    }

    @Override
    public Decision authenticate(FullHttpRequest request) {
        if (!BrowserRequests.isFor(request, hosts)) {
            return new Denied(403, "");
        }
        String uri = request.uri();
        if (uri.startsWith(OPEN) && BrowserRequests.reads(request)) {
            // Accepted from any origin, because the link may be clicked in a web-based terminal. Logging in modifies no
            // existing data.
            return redeem(uri.substring(OPEN.length()))
                    ? new Session(
                            basePath, COOKIE + "=" + cookie + "; Path=" + basePath + "; HttpOnly; SameSite=Strict")
                    : new Denied(
                            403,
                            "This URL has already been used or is out of date. Press Enter in the terminal that"
                                    + " runs skep dashboard to get a new one.\n");
        }
        if (!BrowserRequests.isSameOrigin(request, "http://" + request.headers().get(HttpHeaderNames.HOST))
                || !hasSession(request)) {
            return new Denied(403, "");
        }
        return BrowserRequests.route(request, uri.substring(basePath.length() - 1), engine);
    }

    @Override
    public boolean hasSession(HttpRequest request) {
        return startsWith(request.uri(), basePath)
                && BrowserRequests.cookies(request, COOKIE).anyMatch(given -> constantTimeEquals(cookie, given));
    }

    private static boolean startsWith(String uri, String secret) {
        return uri.length() >= secret.length() && constantTimeEquals(secret, uri.substring(0, secret.length()));
    }

    private static boolean constantTimeEquals(String secret, String given) {
        return MessageDigest.isEqual(secret.getBytes(StandardCharsets.UTF_8), given.getBytes(StandardCharsets.UTF_8));
    }
}
