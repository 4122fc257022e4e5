package io.skep.api.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.dashboard.AppLoginLink;
import io.skep.common.label.SkepLabel;
import io.skep.control.access.login.AppLogins;
import io.skep.control.access.login.UserApps;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.ProxyLogins;
import io.skep.wire.ProxyRoute;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Carries a session from the dashboard's name to an app's, with a code that the app's proxy exchanges for a cookie. The
 * code is signed for one name, and for the browser that has the cookie behind {@code state}. The proxy's side is in
 * {@code login.cfg}.
 */
final class AppHandoff {
    private static final Duration LIFETIME = Duration.ofMinutes(5);
    private static final String ALGORITHM = "HmacSHA256";
    private static final Pattern STATE = Pattern.compile("[0-9A-F]{64}");

    private AppHandoff() {}

    /** Returns the URL that logs a browser in to the app that sent it. */
    static String url(ClusterState cluster, BrowserSession session, AppLoginLink.Request request, Instant now) {
        String host = request.host();
        String state = request.state();
        if (!STATE.matcher(state).matches()) {
            throw new ApiException(400, "this login link is incomplete; open the app again");
        }
        RouteTable routes = RouteTable.of(cluster);
        ProxyRoute route = routeFor(routes, host, session.user());
        UserApps apps = new UserApps(cluster);
        if (AppLogins.routesFor(routes, host).stream().noneMatch(each -> apps.admits(each, session.user()))) {
            throw new ApiException(
                    403,
                    "access denied: " + session.user() + " was not invited to " + host
                            + "; an administrator can add it with \"skep user role\"");
        }
        ProxyLogins.Session signer = AppLogins.session(session.site(), session.tokenHash());
        long expiry = now.plus(LIFETIME).getEpochSecond();
        String code = signer.getId() + "." + expiry + "."
                + sign(signer.getKey(), "code:" + host + ":" + expiry + ":" + state);
        return routes.url(route.toBuilder().setHost(host).build()) + "/.skep-login?code=" + code + "&to="
                + URLEncoder.encode(request.path(), UTF_8);
    }

    /** Returns a route of a name that admits a user, preferring one that every client reaches. */
    static ProxyRoute routeFor(RouteTable routes, String host, String user) {
        List<ProxyRoute> candidates = AppLogins.routesFor(routes, host);
        if (candidates.isEmpty()) {
            throw new ApiException(404, "no app with a login has the name \"" + host + "\"; see \"skep proxy status\"");
        }
        return candidates.stream()
                .filter(route -> AppLogins.lists(route, user))
                .min(Comparator.comparing(ProxyRoute::getLanOnly))
                .orElseThrow(() -> new ApiException(
                        403,
                        "access denied: " + user + " may not use " + host
                                + "; an administrator can add the user to its label " + SkepLabel.PROXY_LOGIN.key()));
    }

    private static String sign(ByteString key, String message) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(new SecretKeySpec(key.toByteArray(), ALGORITHM));
            return HexFormat.of().withUpperCase().formatHex(mac.doFinal(message.getBytes(UTF_8)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }
}
