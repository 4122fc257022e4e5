package io.skep.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpServer;
import io.skep.certs.api.PinnedCertificate;
import io.skep.common.Digests;
import io.skep.linux.SearchPath;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteLogin;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the login's rules in real HAProxy. {@code -Dskep.haproxy=PATH} selects another version. */
@Tag("privileged")
class LoginRendererTest {
    /** The routes have no servers. */
    private static final String ADMITTED = "the service is down";

    private static final String CORS = "-HSec-Fetch-Mode: cors";
    private static final ByteString KEY = ByteString.copyFromUtf8("k".repeat(32));
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private final long now = Instant.now().getEpochSecond();
    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final HaproxyProcess process;
    private final Haproxy haproxy;

    LoginRendererTest(@TempDir Path directory) {
        process = new HaproxyProcess(directory);
        haproxy = new Haproxy(directory, process);
    }

    @BeforeEach
    void start() throws Exception {
        try (ServerSocket one = new ServerSocket(0);
                ServerSocket other = new ServerSocket(0)) {
            config.getSettingsBuilder().setHttpPort(one.getLocalPort()).setHttpsPort(other.getLocalPort());
        }
        PinnedCertificate any = PinnedCertificate.create("apps");
        config.addCertificatesBuilder()
                .addNames("*.apps.home")
                .setChainPem(any.certificatePem())
                .setKeyPem(any.keyPem());
        route("*", "").setLogin(RouteLogin.getDefaultInstance());
        route("blog", "").clearLogin();
        route("blog", "/my/admin").setLogin(RouteLogin.newBuilder().addUsers("zoë"));
        route("tv", "").setLogin(RouteLogin.newBuilder().setExemptLan(true));
        session("a1", "anna", now + 3600);
        session("b2", "zoë", now + 3600);
        session("c3", "anna", now - 1);
        for (String host : List.of("a.apps.home", "blog.apps.home")) {
            config.getLoginsBuilder()
                    .addTokensBuilder()
                    .setUser("anna")
                    .setHash(ByteString.copyFrom(Digests.sha256().digest(("secret:" + host).getBytes(UTF_8))));
        }
        config.getLoginsBuilder().setDashboardOrigin("https://skep.home");
        apply();
    }

    @AfterEach
    void stop() throws Exception {
        haproxy.logins().releaseAll();
        process.stop();
    }

    @Test
    void aCookieNeedsALiveSessionItsNameAndAListedUser() throws Exception {
        assertThat(curl("a", "/", cookie("a1", "a"))).contains(ADMITTED);
        assertThat(curl("A", "/", cookie("a1", "a"))).contains(ADMITTED);
        assertThat(curl("blog", "/my/admin", cookie("b2", "blog"))).contains(ADMITTED);
        assertThat(curl("blog", "/my/admin", cookie("a1", "blog"))).contains("anna may not use");
        for (String wrong : List.of(
                cookie("a1", "b"),
                cookie("c3", "a"),
                cookie("d4", "a"),
                "-b__Host-skep-app=a1",
                "-b__Host-skep-app=a1.",
                "-b__Host-skep-app=",
                "-HSkep-Token: a1",
                "-HSkep-Token;",
                "-HRemote-User: anna",
                "-XOPTIONS")) {
            assertThat(curl("a", "/", wrong)).as(wrong).startsWith("HTTP/2 401");
        }
        assertThat(curl("a", "/", cookie("a1", "a"), "-XPOST", "-HSec-Fetch-Site: same-site"))
                .contains("from other sites");
        assertThat(curl("a", "/", cookie("a1", "a"), "-XPOST", "-HSec-Fetch-Site: same-origin"))
                .contains(ADMITTED);
    }

    @Test
    void aRefusedBrowserGetsAPage() throws Exception {
        String html = "-HAccept: text/html,*/*";
        assertThat(curl("blog", "/my/admin", html, cookie("a1", "blog")))
                .startsWith("HTTP/2 403")
                .contains("text/html", "<b>anna</b>", "<b>blog.apps.home</b>", "https://skep.home/login.html?apps");
        assertThat(curl("a", "/.skep-login?code=a1.1.0", html))
                .startsWith("HTTP/2 403")
                .contains("<h1>The login did not finish</h1>");
    }

    @Test
    void aTokenIsAlsoThePasswordOfItsName() throws Exception {
        assertThat(curl("a", "/", "-uanyone:secret", "--anyauth", "-XPROPFIND")).contains(ADMITTED);
        assertThat(curl("blog", "/my/admin", "-uzoë:secret")).contains("anna may not use");
        assertThat(curl("a", "/", "-uanna:of-the-app", cookie("a1", "a"))).contains(ADMITTED);
        assertThat(curl("a", "/", "-uanna:secret", "-XPOST", "-HSec-Fetch-Site: cross-site"))
                .contains("from other sites");
        assertThat(List.of(
                        curl("b", "/", "-uanna:secret"),
                        curl("a", "/", "-uanna:wrong"),
                        curl("a", "/", "-uanna:"),
                        curl("a", "/", "-HAuthorization: Basic !")))
                .allSatisfy(response ->
                        assertThat(response).startsWith("HTTP/2 401").contains("www-authenticate: Skep-Token"));
        assertThat(curl("a", "/", "-HSec-Fetch-Mode: cors"))
                .startsWith("HTTP/2 401")
                .doesNotContain("Basic");
    }

    @Test
    void onlyScriptsOfTheSameAppUseAnotherNamesCookie() throws Exception {
        siblings();
        String cookie = cookie("a1", "api").replace("skep-app", "skep-sibling");
        String origin = "-HOrigin: https://ui.apps.home";
        String site = "-HSec-Fetch-Site: same-site";
        assertThat(curl("api", "/", "-XPUT", cookie + "; " + cookie("c3", "api").substring(2), origin, site, CORS))
                .contains(ADMITTED)
                .doesNotContain("access-control");
        for (String other : List.of(
                "https://a.apps.home",
                "https://shared.apps.home",
                "https://ui.apps.home:8443",
                "http://ui.apps.home",
                "null")) {
            assertThat(curl("api", "/", cookie, "-HOrigin: " + other, site, CORS))
                    .as(other)
                    .contains("from other sites")
                    .doesNotContain("access-control");
        }
        assertThat(curl("api", "/", "-XPOST", cookie, origin, site, "-HSec-Fetch-Mode: navigate"))
                .contains("from other sites");
        String crossSite = "-HSec-Fetch-Site: cross-site";
        assertThat(curl("api", "/", cookie, crossSite, origin, CORS)).contains(ADMITTED);
        assertThat(curl("api", "/", cookie, crossSite, "-ehttps://ui.apps.home/"))
                .contains(ADMITTED);
        assertThat(List.of(
                        curl("api", "/", cookie),
                        curl("api", "/", cookie, crossSite),
                        curl("api", "/", cookie, crossSite, "-ehttps://other.test/ui.apps.home")))
                .allSatisfy(response -> assertThat(response).startsWith("HTTP/2 401"));
        assertThat(curl("api", "/", origin, site, CORS)).startsWith("HTTP/2 401");
        assertThat(curl("api", "/", "-XOPTIONS", origin, CORS, "-HAccess-Control-Request-Method: PUT"))
                .startsWith("HTTP/2 204")
                .contains("allow-origin: https://ui.apps.home", "allow-methods: PUT");
    }

    @Test
    void aLoginGetsTheCookiesOfOnlyItsAppsNames() throws Exception {
        siblings();
        long expiry = now + 300;
        String own = "a1." + expiry + "." + sign("code:ui.apps.home:" + expiry + ":" + state());
        String code = "a1." + expiry + "." + sign("sibling:ui.apps.home:" + expiry);
        assertThat(curl(
                        "ui",
                        "/.skep-login?to=/&code=" + own,
                        "-b__Host-skep-state=mine",
                        "-HSec-Fetch-Mode: navigate"))
                .contains(
                        code,
                        "'api.apps.home%2F,ui.apps.home%2F'",
                        cookie("a1", "ui").substring(2));
        String origin = "-HOrigin: https://ui.apps.home";
        String path = "/.skep-login?to=/&code=";
        assertThat(curl("api", path + code, origin, CORS))
                .contains("sibling=a1." + sign("cookie:api.apps.home"), "Partitioned");
        assertThat(List.of(
                        curl("a", path + code, origin, CORS),
                        curl("api", path + code),
                        curl("api", path + own, origin, CORS),
                        curl("api", path + "a1.1." + sign("sibling:ui.apps.home:1"), origin, CORS)))
                .allSatisfy(response -> assertThat(response).startsWith("HTTP/2 403"));
    }

    private void siblings() throws Exception {
        route("shared", "/other").clearLogin();
        for (String name : List.of("ui", "api", "shared", "inside")) {
            route(name, "").setLogin(RouteLogin.getDefaultInstance());
            config.getRoutesBuilderList().getLast().setStack("shop").setLanOnly(name.equals("inside"));
        }
        apply();
    }

    @Test
    void onlyARouteWithTheOptionAndNoLoginPassesAGatewaysIdentity() throws Exception {
        HttpServer app = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        app.createContext("/", exchange -> {
            try (exchange) {
                Map<String, List<String>> identity = new TreeMap<>(exchange.getRequestHeaders());
                identity.keySet().removeIf(name -> !name.startsWith("Remote"));
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody().write(identity.toString().getBytes(UTF_8));
            }
        });
        app.start();
        try {
            route("mail", "").setPassIdentity(true);
            route("mail", "/open");
            // The managers reject this combination.
            route("both", "").setPassIdentity(true).setLogin(RouteLogin.getDefaultInstance());
            config.getRoutesBuilderList()
                    .forEach(route -> route.setDashboard(false)
                            .setDirect(true)
                            .addAddresses("127.0.0.1")
                            .setPort(app.getAddress().getPort()));
            config.getRoutesBuilderList().stream()
                    .filter(route -> route.getHost().startsWith("blog"))
                    .forEach(route -> route.getOptionsBuilder().setRedirect("/start,identity,"));
            List<ProxyRoute> routes = config.getRoutesList().stream()
                    .sorted(Comparator.comparingInt(route -> -route.getPath().length()))
                    .toList();
            config.clearRoutes().addAllRoutes(routes);
            apply();
            String[] claims = {
                "-HRemote-User: ben",
                "-HRemote-Email: ben@example.org",
                "-HRemote-Groups: admins",
                "-Hremote-name: Ben",
                "-HRemote_User: root"
            };
            assertThat(curl("mail", "/", claims))
                    .endsWith(
                            "{Remote-email=[ben@example.org], Remote-groups=[admins], Remote-name=[Ben], Remote-user=[ben]}");
            assertThat(curl("mail", "/open", claims)).endsWith("{}");
            assertThat(curl("blog", "/page", claims)).endsWith("{}");
            assertThat(curl("both", "/", claims)).startsWith("HTTP/2 401");
            assertThat(curl("both", "/", cookie("a1", "both"), claims[0], claims[1]))
                    .endsWith("{Remote-user=[anna]}");
        } finally {
            app.stop(0);
        }
    }

    @Test
    void onlyAManifestNeedsNoCookieAndOnlyAtAUsersAddress() throws Exception {
        HttpServer app = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        app.createContext("/", exchange -> {
            try (exchange) {
                String request = exchange.getRequestURI() + " "
                        + exchange.getRequestHeaders().keySet();
                String key = request.startsWith("/backup") ? "files" : "start_url";
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody().write(("{\n\"" + key + "\": \"" + request + "\"}").getBytes(UTF_8));
            }
        });
        app.start();
        try {
            config.getRoutesBuilder(0)
                    .setDashboard(false)
                    .setDirect(true)
                    .addAddresses("127.0.0.1")
                    .setPort(app.getAddress().getPort());
            apply();
            String manifest = "-HSec-Fetch-Dest: manifest";
            assertThat(curl("a", "/manifest.json", manifest)).startsWith("HTTP/2 401");
            assertThat(curl("a", "/", cookie("a1", "a"))).contains("Remote-user");
            for (String path : List.of("/manifest.json", "/static/site.webmanifest")) {
                assertThat(curl("a", path + "?secret", manifest, "-HX-Original-URL: /secret"))
                        .contains("start_url", path)
                        .doesNotContain("secret", "Remote-user", "X-original");
            }
            assertThat(List.of(
                            curl("a", "/manifest.json", manifest, "--interface", "127.0.0.2"),
                            curl("a", "/manifest.json", manifest, "-XDELETE"),
                            curl("a", "/manifest.json"),
                            curl("tv", "/manifest.json", manifest),
                            curl("a", "/secret.json", manifest),
                            curl("a", "/secret;manifest.json", manifest),
                            curl("a", "/backup/manifest.json", manifest)))
                    .allSatisfy(response -> assertThat(response).startsWith("HTTP/2 401"));
            // HAProxy resets an HTTP/2 stream that it answers before the body arrives, and curl then drops the
            // response.
            assertThat(curl("a", "/manifest.json", manifest, "--http1.1")).contains("start_url");
            assertThat(curl("a", "/manifest.json", manifest, "--http1.1", "-XGET", "-dbody"))
                    .startsWith("HTTP/1.1 401");
        } finally {
            app.stop(0);
        }
    }

    @Test
    void aServiceWorkerIsReplacedOnlyWithoutASession() throws Exception {
        String update = "-HService-Worker: script";
        assertThat(curl("a", "/sw.js", update, cookie("c3", "a"))).contains("skipWaiting", "no-store");
        assertThat(curl("a", "/sw.js", update, cookie("a1", "a"))).contains(ADMITTED);
        assertThat(curl("blog", "/sw.js", update)).contains(ADMITTED);
        assertThat(curl("a", "/sw.js/.skep-login?to=%2Fx", cookie("a1", "a")))
                .contains("location: https://a.apps.home/x");
        assertThat(curl("a", "/.skep-login?to=.example.org", cookie("a1", "a"))).doesNotContain("location");
    }

    @Test
    void aPublicLoginOpensNothingElseOfTheDashboard() throws Exception {
        config.addRoutesBuilder().setHost("skep.apps.home").setDashboard(true).setLanOnly(true);
        config.addRoutesBuilder().setHost("nas.apps.home").setDirect(true).setLanOnly(true);
        apply();
        assertThat(curl("skep", "/login.html")).startsWith("HTTP/2 403");
        config.getSettingsBuilder().setLoginPublic(true);
        apply();
        for (String path : List.of("/login.html?app=x", "/lib/api.js", "/login/passkey")) {
            assertThat(curl("skep", path)).as(path).contains(ADMITTED);
            assertThat(curl("nas", path)).as(path).startsWith("HTTP/2 403");
        }
        for (String path : List.of(
                "/", "/index.html", "/api/v1.44/info", "/api/v1.44/lib/a.js", "/compose/deploy", "/login/attach")) {
            assertThat(curl("skep", path)).as(path).startsWith("HTTP/2 403");
        }
        assertThat(curl("skep", "/", "-HAccept: text/html")).contains("location: /login.html?apps");
    }

    @Test
    void otherSpellingsOfAPathDoNotTakeTheOpenRoute() throws Exception {
        for (String path : List.of(
                "/my/ADMIN",
                "//my/admin",
                "/my//admin/x",
                "/my/%61dmin",
                "/my/%2561dmin",
                "/my%2Fadmin",
                "/my\\admin",
                "/my%5cadmin",
                "/./my/././admin",
                "/my;a/admin;b",
                "/my/;/admin",
                "/my/admin%00",
                "/my/admin%20",
                "/my/admin.",
                "/my/admin%3f",
                "/my/%61dmin/%",
                "/x/%252e%252e/my/admin")) {
            assertThat(curl("blog", path)).as(path).startsWith("HTTP/2 400");
        }
        assertThat(curl("blog", "/my/admin?x")).startsWith("HTTP/2 401");
        for (String path : List.of(
                "/", "/my/administrator", "/My/Page", "/100%25", "/my/.admin", "/caf%C3%A9", "/a%20b?/my/admin")) {
            assertThat(curl("blog", path)).as(path).contains(ADMITTED);
        }
    }

    @Test
    void aCodeWorksOnlyInTimeAtItsNameAndInItsBrowser() throws Exception {
        String browser = "-b__Host-skep-state=mine";
        assertThat(curl("a", "/x?y", browser, "-HAccept: text/html"))
                .contains("location: https://skep.home/login.html?app=a.apps.home:" + state() + ":/x?y")
                .doesNotContain("#");
        String valid = code("a1", now + 300);
        assertThat(curl("a", valid + "%2Fx%3Fy%3D%2520", browser))
                .contains(
                        "location: https://a.apps.home/x?y=%20",
                        cookie("a1", "a").substring(2), "HttpOnly");
        assertThat(List.of(
                        curl("a", valid + "/"),
                        curl("a", valid + "/", "-b__Host-skep-state=other"),
                        curl("b", valid + "/", browser),
                        curl("a", code("a1", now - 1) + "/", browser),
                        curl("a", valid + ".example.org", browser),
                        curl("a", valid + "/%0d%0aX:y", browser),
                        curl("a", valid + "/%0a", browser),
                        curl("a", valid + "/%00%0aX:y", browser),
                        curl("a", "/.skep-login?to=/&code=a1." + (now + 300), browser)))
                .allSatisfy(response -> assertThat(response).startsWith("HTTP/2 403"));
        assertThat(curl("a", code("d4", now + 300) + "/", browser))
                .as("a session that has not arrived yet")
                .contains("refresh: 1")
                .doesNotContain("set-cookie");
    }

    @Test
    void onlyLanClientsOfAnExemptRouteNeedNoLogin() throws Exception {
        assertThat(curl("tv", "/")).startsWith("HTTP/2 401");
        config.getSettingsBuilder().addLanSubnets("127.0.0.0/8");
        config.clearLogins();
        apply();
        assertThat(curl("tv", "/")).contains(ADMITTED);
        assertThat(curl("a", "/", "-HAccept: text/html")).contains("skep dashboard up");
    }

    @Test
    void aTunnelsClientsAreNeverExempt() throws Exception {
        int port;
        try (ServerSocket free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        config.getSettingsBuilder()
                .addLanSubnets("127.0.0.0/8")
                .getTunnelBuilder()
                .setPort(port)
                .addSources("127.0.0.1/32")
                .setClientAddress("x-forwarded-for");
        config.addRoutesBuilder().setHost("nas.apps.home").setDashboard(true).setLanOnly(true);
        apply();
        String client = "-HX-Forwarded-For: 127.0.0.1";
        assertThat(curl(port, "http://nas.apps.home", client, "-HAccept: text/html"))
                .startsWith("HTTP/1.1 403")
                .contains("<h1>Only on the local network</h1>", "your address is 127.0.0.1.");
        assertThat(curl(port, "http://tv.apps.home", client)).startsWith("HTTP/1.1 401");
        assertThat(curl(port, "http://tv.apps.home", client, cookie("a1", "tv")))
                .contains(ADMITTED);
    }

    private void apply() throws Exception {
        String binary =
                SearchPath.find(System.getProperty("skep.haproxy", "haproxy")).orElseThrow();
        assertThat(haproxy.apply(
                        binary,
                        ProxyRenderer.render(
                                config.build(),
                                RouteBackends.assign(new BackendBlocks(), config.getRoutesList()),
                                ProxyHost.read(List.of()))))
                .isEmpty();
    }

    private ProxyOptions.Builder route(String app, String path) {
        return config.addRoutesBuilder()
                .setHost(app + ".apps.home")
                .setPath(path)
                .setDashboard(true)
                .getOptionsBuilder();
    }

    private void session(String id, String user, long expiry) {
        config.getLoginsBuilder()
                .addSessionsBuilder()
                .setId(id)
                .setUser(user)
                .setKey(KEY)
                .getExpiresAtBuilder()
                .setSeconds(expiry);
    }

    private static String cookie(String session, String app) throws Exception {
        return "-b__Host-skep-app=" + session + "." + sign("cookie:" + app + ".apps.home");
    }

    private static String state() {
        return HEX.formatHex(Digests.sha256().digest("mine".getBytes(UTF_8)));
    }

    private static String code(String session, long expiry) throws Exception {
        return "/.skep-login?code=" + session + "." + expiry + "." + sign("code:a.apps.home:" + expiry + ":" + state())
                + "&to=";
    }

    private static String sign(String message) throws Exception {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(KEY.toByteArray(), "HmacSHA256"));
        return HEX.formatHex(mac.doFinal(message.getBytes(UTF_8)));
    }

    private String curl(String app, String path, String... options) throws IOException {
        return curl(config.getSettings().getHttpsPort(), "https://" + app + ".apps.home" + path, options);
    }

    private static String curl(int port, String url, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "curl", "-sik", "-m30", "--noproxy", "*", "--path-as-is", "--connect-to", "::127.0.0.1:" + port, url));
        command.addAll(List.of(options));
        return run(command);
    }

    private static String run(List<String> command) throws IOException {
        try (InputStream out =
                new ProcessBuilder(command).redirectErrorStream(true).start().getInputStream()) {
            return new String(out.readAllBytes(), UTF_8);
        }
    }
}
