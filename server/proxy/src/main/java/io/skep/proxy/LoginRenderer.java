package io.skep.proxy;

import io.skep.common.network.UserNames;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyLogins;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteLogin;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Renders the login in front of apps. A route's key is {@code HOST/PATH/}.
 *
 * <ul>
 *   <li>{@code login-sessions.map}: a session's ID to {@code KEY:EXPIRY:USER}
 *   <li>{@code login-tokens.map}: a token's hash to its user
 *   <li>{@code login-users.map}: the set of {@code ROUTE:USER}, {@code ROUTE:*} and {@code ROUTE::lan}
 *   <li>{@code login-hosts.map}: the set of names whose routes differ in their logins
 *   <li>{@code login-paths.map}: their routes' keys in lower case, to the same if there is a login
 *   <li>{@code login-apps.map}, {@code login-siblings.map}: see {@link LoginSiblings}
 *   <li>{@code login-streams.map}, {@code login-uses.map}, {@code login-visits.map}: HAProxy fills these itself
 * </ul>
 */
final class LoginRenderer {
    private static final String RULES = HaproxyDraft.resource("login.cfg");
    private static final String PUBLIC_RULES = HaproxyDraft.resource("login-public.cfg");
    private static final Map<String, String> PAGES = Stream.of("login-worker.js", "login-siblings.html")
            .collect(Collectors.toMap(name -> name, HaproxyDraft::resource));
    private static final String PRESENT = "-";
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private static final String CONDITIONS = """
              acl login var(txn.route) -m sub ,login,
              acl admitted var(txn.admitted) -m found
            """;

    /** Always present: a route can arrive before the reload that adds the rules, and a cookie outlasts its label. */
    private static final String GUARD = """
              http-request return status 401 content-type text/plain string "401 Unauthorized: log in with a browser, or send the header Skep-Token\\n" hdr WWW-Authenticate Skep-Token if login !admitted
              http-request del-header skep-token
              http-request set-header Cookie '%[req.fhdr(cookie),regsub("__Host-skep-[a-z]+=[^;]*;? *","",g),regsub("; *$","")]' if { req.fhdr(cookie) -m sub __Host-skep- }
              http-request del-header cookie if { req.fhdr(cookie) -m len 0 }
            """;

    private LoginRenderer() {}

    static void addTo(HaproxyDraft draft, ProxyConfig config) {
        List<ProxyRoute> routes =
                config.getRoutesList().stream().filter(RouteMap::isValid).toList();
        boolean inUse = routes.stream().anyMatch(route -> route.getOptions().hasLogin());
        draft.add(HaproxyDraft.Section.AUTHORIZE, CONDITIONS + (inUse ? RULES : "") + GUARD);
        if (inUse) {
            addCredentials(draft, config.getLogins());
            draft.map("login-users.map", users(routes));
            addPaths(draft, routes);
            LoginSiblings.addTo(draft, routes);
            PAGES.forEach(draft::file);
            List.of(LoginStreams.MAP, LoginMonitor.MAP, "login-visits.map").forEach(map -> draft.file(map, ""));
        }
        if (config.getSettings().getLoginPublic()) {
            draft.add(HaproxyDraft.Section.FRONTEND, PUBLIC_RULES);
        }
    }

    static String id(ProxyLogins.Token token) {
        return HEX.formatHex(token.getHash().toByteArray());
    }

    private static void addCredentials(HaproxyDraft draft, ProxyLogins logins) {
        Map<String, String> sessions = new HashMap<>();
        for (ProxyLogins.Session session : logins.getSessionsList()) {
            if (UserNames.isValid(session.getUser())) {
                sessions.put(
                        session.getId(),
                        Base64.getEncoder().encodeToString(session.getKey().toByteArray()) + ":"
                                + session.getExpiresAt().getSeconds() + ":" + session.getUser());
            }
        }
        Map<String, String> tokens = new HashMap<>();
        logins.getTokensList().stream()
                .filter(token -> UserNames.isValid(token.getUser()))
                .forEach(token -> tokens.put(id(token), token.getUser()));
        draft.map("login-sessions.map", sessions);
        draft.map("login-tokens.map", tokens);
        String url = logins.getDashboardOrigin() + "/login.html?app=";
        draft.map("login-page.map", logins.getDashboardOrigin().isEmpty() ? Map.of() : Map.of("url", url));
    }

    private static Map<String, String> users(List<ProxyRoute> routes) {
        Map<String, String> users = new HashMap<>();
        for (ProxyRoute route : routes) {
            RouteLogin login = route.getOptions().getLogin();
            String prefix = RouteMap.key(route) + ":";
            login.getUsersList().stream().filter(UserNames::isValid).forEach(user -> users.put(prefix + user, PRESENT));
            if (route.getOptions().hasLogin() && login.getUsersCount() == 0) {
                users.put(prefix + "*", PRESENT);
            }
            if (login.getExemptLan()) {
                users.put(prefix + ":lan", PRESENT);
            }
        }
        return users;
    }

    private static void addPaths(HaproxyDraft draft, List<ProxyRoute> routes) {
        Map<String, List<ProxyRoute>> byHost = routes.stream().collect(Collectors.groupingBy(ProxyRoute::getHost));
        Map<String, String> hosts = new HashMap<>();
        Map<String, String> paths = new HashMap<>();
        byHost.forEach((host, own) -> {
            if (own.stream().map(LoginRenderer::login).distinct().count() > 1) {
                hosts.put(host, host);
                for (ProxyRoute route : own) {
                    String key = RouteMap.key(route).toLowerCase(Locale.ROOT);
                    paths.put(key, route.getOptions().hasLogin() ? key : paths.getOrDefault(key, "open"));
                }
            }
        });
        draft.map("login-hosts.map", hosts);
        draft.map("login-paths.map", paths);
    }

    private static Optional<RouteLogin> login(ProxyRoute route) {
        return route.getOptions().hasLogin() ? Optional.of(route.getOptions().getLogin()) : Optional.empty();
    }
}
