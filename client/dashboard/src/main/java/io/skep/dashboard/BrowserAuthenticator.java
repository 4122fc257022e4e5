package io.skep.dashboard;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates dashboard requests. Only the browser that redeemed the one-time token is accepted, and only from this
 * server's own pages.
 *
 * <p>Every local user, and every site that the browser visits, can reach the port. So a request needs the correct
 * {@code Host} header (against DNS rebinding), must not be cross-origin, and needs a cookie scoped to an unguessable
 * path. The path matters because browsers send cookies to all ports of a host: a cookie for {@code /} would leak to
 * another user's server as soon as the browser visits it.
 */
final class BrowserAuthenticator {
    private static final String COOKIE = "skep";
    private static final String OPEN = "/open/";
    private static final String API = "api";
    private static final String COMPOSE = "/compose/";
    private static final int SECRET_BYTES = 24;
    private static final int HTTP_PORT = 80;
    private static final Pattern VERSIONED = Pattern.compile("/v1\\.[0-9]{1,3}/[^#\\s]+");
    private static final Set<HttpMethod> METHODS = Set.of(HttpMethod.GET, HttpMethod.POST, HttpMethod.DELETE);

    private final SecureRandom random = new SecureRandom();
    private final Set<String> hosts;
    private final String basePath;
    private final String cookie;
    private @Nullable String token;

    BrowserAuthenticator(int port) {
        // Browsers omit the default port from the Host header.
        String end = port == HTTP_PORT ? "" : ":" + port;
        this.hosts = Set.of("127.0.0.1" + end, "localhost" + end, "[::1]" + end);
        this.basePath = "/" + secret() + "/";
        this.cookie = secret();
    }

    sealed interface Decision {}

    /** The request is denied. A reason is given only if the legitimate user may have made a mistake. */
    record Denied(int status, String text) implements Decision {}

    /** The token was valid and is now used up: start the session. */
    record Session(String basePath, String cookie) implements Decision {}

    /** Serve a static file. */
    record File(String name) implements Decision {}

    /** Proxy the request to the daemon. */
    record Api(String uri) implements Decision {}

    /** Export, compare or deploy a stack. */
    record Compose(String operation) implements Decision {}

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

    Decision authenticate(HttpRequest request) {
        HttpHeaders headers = request.headers();
        List<String> named = headers.getAll(HttpHeaderNames.HOST);
        if (named.size() != 1
                || !hosts.contains(named.getFirst())
                || !request.protocolVersion().equals(HttpVersion.HTTP_1_1)
                || !METHODS.contains(request.method())) {
            return new Denied(403, "");
        }
        String uri = request.uri();
        boolean reads = request.method().equals(HttpMethod.GET) && !headers.contains(HttpHeaderNames.UPGRADE);
        if (uri.startsWith(OPEN) && reads) {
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
        if (!isSameOrigin(headers, "http://" + named.getFirst(), reads)
                || !startsWith(uri, basePath)
                || !hasCookie(headers.getAll(HttpHeaderNames.COOKIE))) {
            return new Denied(403, "");
        }
        String path = uri.substring(basePath.length() - 1);
        if (path.startsWith("/" + API + "/")) {
            String asked = path.substring(API.length() + 1);
            return VERSIONED.matcher(asked).matches() ? new Api(asked) : new Denied(404, "");
        }
        if (path.startsWith(COMPOSE) && request.method().equals(HttpMethod.POST)) {
            return new Compose(path.substring(COMPOSE.length()));
        }
        return reads ? new File(path.substring(1)) : new Denied(405, "");
    }

    /**
     * Whether the request comes from a dashboard page or from direct navigation. A mutating request must have an Origin
     * header.
     */
    private static boolean isSameOrigin(HttpHeaders headers, String origin, boolean reads) {
        List<String> origins = headers.getAll(HttpHeaderNames.ORIGIN);
        List<String> sites = headers.getAll("Sec-Fetch-Site");
        return (origins.isEmpty() ? reads : origins.equals(List.of(origin)))
                && sites.stream().allMatch(site -> site.equals("same-origin") || (reads && site.equals("none")));
    }

    private boolean hasCookie(List<String> lines) {
        return lines.stream()
                .flatMap(line -> ServerCookieDecoder.STRICT.decodeAll(line).stream())
                .anyMatch(each -> each.name().equals(COOKIE) && constantTimeEquals(cookie, each.value()));
    }

    private static boolean startsWith(String uri, String secret) {
        return uri.length() >= secret.length() && constantTimeEquals(secret, uri.substring(0, secret.length()));
    }

    private static boolean constantTimeEquals(String secret, String given) {
        return MessageDigest.isEqual(secret.getBytes(StandardCharsets.UTF_8), given.getBytes(StandardCharsets.UTF_8));
    }
}
