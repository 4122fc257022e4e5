package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeConditions;
import io.skep.common.network.ProxySyntax;
import io.skep.wire.BackendTls;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyTunnel;
import io.skep.wire.RouteProbe;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Sends requests through real HAProxy to a second one on the loopback, which plays the devices. */
@Tag("privileged")
class RouteOptionsTest {
    private static final String PROGRAM = System.getProperty("skep.haproxy", "haproxy");
    private static final String FAILED = "000";
    private static final String DEVICES =
            """
            global
              tune.bufsize 65536
              tune.maxrewrite 16384
              tune.http.maxhdr 1000
              maxconn 50
            frontend device
              mode http
              timeout client 1m
              bind 127.0.0.1:@PLAIN@,127.0.0.2:@PLAIN@
              bind 127.0.0.1:@PINNED@ ssl crt own.pem
              bind 127.0.0.1:@ISSUED@ ssl crt issued.pem
              bind 127.0.0.2:@PINNED@ ssl crt issued.pem strict-sni
              bind 127.0.0.3:@PINNED@ ssl crt own.pem force-tlsv10 ciphers DEFAULT:@SECLEVEL=0
              http-request redirect location %[hdr(to)] if { hdr(to) -m found }
              http-request deny if { path_beg /strict } !{ hdr(host) -m beg 127.0.0.1: }
              http-request return content-type text/plain lf-string "%[hdr(origin)] %[hdr(referer)] " hdr Set-Cookie "a=1; Domain=127.0.0.1; Path=/" if { path_beg /strict }
              http-request return content-type text/plain string many if { path /many }
              http-request return content-type text/plain lf-string "at=%[dst] uri=%[pathq] client=%[hdr(x-forwarded-for)] proto=%[hdr(x-forwarded-proto)] prefix=%[hdr(x-forwarded-prefix)] "
            """ + "  http-after-response add-header X-Many 1 if { res.hdr_val(content-length) eq 4 }\n".repeat(300);

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final List<ServerSocket> reserved = new ArrayList<>();
    private final int http = reserve(reserved);
    private final int https = reserve(reserved);
    private final int tunnel = reserve(reserved);
    private final int plain = reserve(reserved);
    private final int pinned = reserve(reserved);
    private final int issued = reserve(reserved);
    private final Path root;
    private final Process devices;
    private final NodeProxy proxy;

    RouteOptionsTest(@TempDir Path root) throws Exception {
        this.root = root;
        String create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes ";
        String leaf = " -addext basicConstraints=CA:FALSE";
        for (String options : List.of(
                "-subj /CN=ca -out ca.pem -keyout ca.key",
                "-subj /CN=own -out own.pem -keyout own.pem.key" + leaf,
                "-subj /CN=own -out twin.pem -keyout twin.key" + leaf,
                "-subj /CN=nas.test -CA ca.pem -CAkey ca.key -out issued.pem -keyout issued.pem.key" + leaf)) {
            assertThat(new ProcessBuilder((create + options).split(" ", -1))
                            .directory(root.toFile())
                            .start()
                            .waitFor())
                    .isZero();
        }
        Files.writeString(
                root.resolve("devices.cfg"),
                DEVICES.replace("@PLAIN@", "" + plain)
                        .replace("@PINNED@", "" + pinned)
                        .replace("@ISSUED@", "" + issued));
        for (ServerSocket socket : reserved) {
            socket.close();
        }
        devices = new ProcessBuilder("haproxy", "-db", "-f", "devices.cfg")
                .directory(root.toFile())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        config.getSettingsBuilder()
                .setEnabled(true)
                .setHttpPort(http)
                .setHttpsPort(https)
                .setLanDomain("home");
        proxy = new NodeProxy(
                PROGRAM, root.resolve("proxy"), root.resolve("probes"), List.of(), _ -> {}, Map::of, conditions);
    }

    private static int reserve(List<ServerSocket> sockets) throws IOException {
        sockets.add(new ServerSocket(0));
        return sockets.getLast().getLocalPort();
    }

    @AfterEach
    void stop() throws Exception {
        devices.destroyForcibly().waitFor();
        proxy.shutDown();
    }

    @Test
    void stripsPrefixesAndRedirects() throws Exception {
        route("a.home", "/a.b/c").getOptionsBuilder().setStripPath(true);
        route("a.home", "/app").getOptionsBuilder().setStripPath(true).setRedirect("/app/");
        route("a.home", "").getOptionsBuilder().setRedirect("/admin/");
        route("old.home", "/x").getOptionsBuilder().setRedirect("https://new.test/y/");
        route("old.home", "").getOptionsBuilder().setRedirect("https://new.test/?a=,http,%20#b");
        apply();

        assertThat(curl("https://a.home/a.b/c/a.b/c/|x?q=%20/")).contains("uri=/a.b/c/|x?q=%20/ ", "prefix=/a.b/c ");
        assertThat(curl("https://a.home/a.b/c?q", "--http1.1")).contains("uri=/?q ");
        assertThat(curl("https://a.home/app/")).contains("uri=/ ");
        assertThat(curl("https://a.home/admin/", "-HX-Forwarded-Prefix: /x")).contains("uri=/admin/ ", "prefix= ");
        assertThat(location("https://a.home/app")).isEqualTo("https://a.home/app/");
        assertThat(location("https://a.home/?q")).isEqualTo("https://a.home/admin/?q");
        assertThat(location("https://old.home/x")).isEqualTo("https://new.test/y/");
        assertThat(location("https://old.home/x/z?q")).isEqualTo("https://new.test/y/z?q");
        assertThat(location("https://old.home/z?q")).isEqualTo("https://new.test/?a=%2Chttp%2C%20#b");
    }

    @Test
    void servesWildcardsPlainHttpAndLargeHeaders() throws Exception {
        route("*.apps.home", "").getOptionsBuilder().setHsts(true);
        route("own.apps.home", "/api");
        route("tv.home", "").setAddresses(0, "localhost").getOptionsBuilder().setHttp(true);
        config.getSettingsBuilder().setOutsidePort(443);
        apply();

        assertThat(curl("https://Any.apps.home/x", "-i")).contains("uri=/x ", "strict-transport-security: max-age=");
        assertThat(curl("https://own.apps.home/x")).endsWith("404");
        assertThat(curl("https://tv.home", "-HHost: a.b.apps.home")).endsWith("404");
        assertThat(curl("http://tv.home")).contains("proto=http ");
        assertThat(curl("https://tv.home", "-i")).contains("proto=https ").doesNotContain("strict-transport");
        assertThat(location("http://x.apps.home/")).isEqualTo("https://x.apps.home:" + https + "/");
        assertThat(location("http://shop.test:81/")).isEqualTo("https://shop.test/");
        String cookies = "-HCookie: " + ("c=" + "x".repeat(276) + "; ").repeat(100) + "d=1";
        for (String version : List.of("--http1.1", "--http2")) {
            assertThat(curl("https://tv.home", version, cookies)).endsWith("200");
            assertThat(curl("https://tv.home/many", version, "-i").lines())
                    .filteredOn("x-many: 1"::equals)
                    .hasSize(300);
        }
    }

    @Test
    void keepsAClientWithOneAddress() throws Exception {
        route("a.home", "")
                .clearUrl()
                .setServiceId("a")
                .addAddresses("127.0.0.2")
                .getOptionsBuilder()
                .setSticky(true);
        route("down.home", "").clearUrl().setServiceId("down").clearAddresses();
        apply();

        assertThat(curl("https://a.home/#[1-20]", "-w\n").lines().distinct()).hasSize(1);
        assertThat(curl("https://a.home", "-i", "-bskep-sticky=-1")).containsPattern("set-cookie: skep-sticky=[0-9]+;");
        assertThat(curl("https://a.home", "-i", "-bskep-sticky=0"))
                .contains("at=127.0.0.1 ")
                .doesNotContain("set-cookie");
        assertThat(curl("https://a.home", "-bskep-sticky=999")).contains("at=127.0.0.2 ");
        assertThat(curl("https://down.home")).startsWith("503 Service Unavailable");
    }

    @Test
    void verifiesBackends() throws Exception {
        tls("pinned", pinned).setTrustedPem(read("own.pem"));
        tls("unverified", pinned).setUnverified(true);
        tls("issued", issued).setTrustedPem(read("ca.pem")).setName("nas.test");
        tls("twin", pinned).setTrustedPem(read("twin.pem"));
        tls("name", issued).setTrustedPem(read("ca.pem")).setName("other.test");
        tls("public", issued).setName("nas.test");
        tls("damaged", pinned).setTrustedPem("text");
        tls("lines", pinned).setName("a) verify none\n#");
        route("loop.home", "").setPort(http);
        apply();

        assertThat(curl("https://{pinned,unverified,issued}.home", "-w%{http_code}\n")
                        .lines())
                .hasSize(3)
                .allMatch(line -> line.endsWith("200"));
        assertThat(curl("https://{twin,name,public,damaged,loop}.home", "-Z", "-w", "")
                        .lines())
                .hasSize(5)
                .allMatch(line -> line.startsWith("503"));
        assertThat(curl("https://lines.home")).endsWith("404");
        assertThat(conditions.all()).hasSize(2);
        assertThat(conditions.all().toString()).contains("backend of damaged.home", "leads back to the proxy");
    }

    @Test
    void keepsADevicesRedirectsUnderItsName() throws Exception {
        device("nas.home", "", "http://127.0.0.1", plain);
        device("all.home", "/nas", "http://localhost", plain)
                .getOptionsBuilder()
                .setStripPath(true);
        apply();
        String own = "127.0.0.1:" + plain;

        assertThat(redirected("https://nas.home", "http://" + own + "/a?b#c")).isEqualTo("https://nas.home/a?b#c");
        assertThat(redirected("https://nas.home:8443/a", "//" + own)).isEqualTo("https://nas.home:8443/");
        assertThat(redirected("https://nas.home", "HTTP://nas.home:" + plain + "?a"))
                .isEqualTo("https://nas.home/?a");
        assertThat(redirected("https://all.home/nas", "http://" + own + "/a")).isEqualTo("https://all.home/nas/a");
        assertThat(curl("https://nas.home/a", "--http1.1", "-dform", "-HTo: http://" + own + "/a", "-w%{redirect_url}"))
                .isEqualTo("https://nas.home/a");
        for (String other : List.of("http://127.0.0.1:1/a", "https://login.test/?to=http://" + own)) {
            assertThat(redirected("https://nas.home", other)).isEqualTo(other);
        }
    }

    @Test
    void namesTheSettingsThatDevicesNeed() throws Exception {
        BackendTls.Builder sni = device("nas.test", "", "https://127.0.0.2", pinned)
                .getOptionsBuilder()
                .getTlsBuilder()
                .setTrustedPem(read("ca.pem"));
        BackendTls.Builder old = device("old.home", "", "https://127.0.0.3", pinned)
                .getOptionsBuilder()
                .getTlsBuilder()
                .setTrustedPem(read("own.pem"));
        device("twin.home", "", "https://127.0.0.1", pinned)
                .getOptionsBuilder()
                .getTlsBuilder()
                .setTrustedPem(read("twin.pem"));
        ProxyRoute.Builder strict = device("router.home", "/strict", "http://127.0.0.1", plain);
        device("idle.home", "/strict", "http://127.0.0.1", plain);
        device("secure.home", "", "http://127.0.0.1", pinned);
        device("loop.home", "", "http://127.0.0.1", plain);
        device("upgrade.home", "", "http://127.0.0.1", plain);
        apply();
        String own = "127.0.0.1:" + plain;
        assertThat(curl("https://router.home/strict")).endsWith("403");
        assertThat(curl("https://secure.home", "--http1.1")).endsWith("502");
        assertThat(redirected("https://loop.home/a", "http://" + own + "/a")).contains(own);
        assertThat(redirected("https://upgrade.home", "https://127.0.0.1:1/a")).isEqualTo("https://127.0.0.1:1/a");
        // Any change makes the proxy read what HAProxy has seen.
        config.addLocalNames("a.home");
        apply();

        assertThat(awaitFixes(7))
                .containsExactlyInAnyOrder(
                        "nas.test: --tls-name nas.test",
                        "old.home: --tls-legacy",
                        "twin.home: --tls FILE for a valid certificate",
                        "router.home/strict: --host-header " + own,
                        "secure.home: an https:// URL and --tls",
                        "loop.home: --host-header " + own,
                        "upgrade.home: its https:// URL and --tls");

        sni.setName("nas.test");
        old.setLegacy(true);
        strict.getOptionsBuilder().setHostHeader(own);
        apply();
        assertThat(curl("https://nas.test")).endsWith("200");
        assertThat(curl("https://old.home")).endsWith("200");
        assertThat(curl("https://router.home/strict", "-i", "-HOrigin: https://router.home", "-ehttps://router.home/a"))
                .contains("http://" + own + " http://" + own + "/a ", "set-cookie: a=1; Path=/");
        assertThat(curl("https://router.home/strict", "-HOrigin: https://a.test", "-ehttps://router.home.test/"))
                .startsWith("https://a.test https://router.home.test/ ");
        assertThat(awaitFixes(4)).hasSize(4);
    }

    private List<String> awaitFixes(int count) {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (conditions.all().size() != count && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(50_000_000);
        }
        return conditions.all().stream()
                .map(each -> each.condition().subject() + ": "
                        + each.condition().fix().replaceFirst(".* with ", ""))
                .toList();
    }

    private ProxyRoute.Builder device(String host, String path, String url, int port) {
        return route(host, path)
                .setUrl(url + ":" + port)
                .setProbe(RouteProbe.getDefaultInstance())
                .setAddresses(0, url.substring(url.indexOf("//") + 2))
                .setPort(port);
    }

    private String redirected(String url, String target) throws IOException {
        return curl(url, "-HTo: " + target, "-w%{redirect_url}");
    }

    @Test
    void clientsOfATunnelAreNeverLanClients() throws Exception {
        route("lan.home", "").setLanOnly(true).getOptionsBuilder().setHttp(true);
        route("shop.test", "");
        ProxyTunnel.Builder listener = config.getSettingsBuilder()
                .getTunnelBuilder()
                .setPort(tunnel)
                .addSources("127.0.0.1/32")
                .setClientAddress("x-forwarded-for");
        try (ServerSocket _ = new ServerSocket(tunnel)) {
            apply();
            assertThat(conditions.all().toString()).contains("failed to listen for the tunnel");
        }
        listener.addSources("127.0.0.3/32");
        apply();

        String client = "-HX-Forwarded-For: 10.0.0.1, 192.168.1.7";
        assertThat(curl("https://lan.home", client)).contains("client=127.0.0.1 ");
        for (String scheme : List.of("http://", "https://")) {
            assertThat(curl(tunnel, scheme + "shop.test", client)).contains("client=192.168.1.7 proto=https ");
            assertThat(curl(tunnel, scheme + "shop.test", "-HX-Forwarded-For: 2001:db8::1"))
                    .contains("client=2001:db8::1 ");
            assertThat(curl(tunnel, scheme + "lan.home", client)).endsWith("your address is 192.168.1.7\n403");
            assertThat(curl(tunnel, scheme + "shop.test")).endsWith("400");
            assertThat(curl(tunnel, scheme + "shop.test", client + ", unknown")).endsWith("400");
            assertThat(curl(tunnel, scheme + "shop.test", client, "--interface", "127.0.0.2"))
                    .isEqualTo(FAILED);
        }

        listener.setClientAddress(ProxySyntax.PROXY_PROTOCOL);
        apply();
        assertThat(curl(tunnel, "https://lan.home", "--haproxy-protocol")).endsWith("403");
        assertThat(proxied(443)).contains("client=203.0.113.9 proto=https ");
        assertThat(proxied(80)).startsWith("HTTP/1.1 308");
        assertThat(curl(tunnel, "http://shop.test", client)).isEqualTo(FAILED);
        assertThat(conditions.all()).isEmpty();
    }

    private String proxied(int outerPort) throws IOException {
        try (Socket socket = new Socket(InetAddress.ofLiteral("127.0.0.1"), tunnel)) {
            socket.setSoTimeout(30_000);
            String request = "PROXY TCP4 203.0.113.9 203.0.113.1 50000 " + outerPort
                    + "\r\nGET / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private ProxyRoute.Builder route(String host, String path) {
        return config.addRoutesBuilder()
                .setHost(host)
                .setPath(path)
                .setDirect(true)
                .setUrl(host)
                .addAddresses("127.0.0.1")
                .setPort(plain);
    }

    private BackendTls.Builder tls(String name, int port) {
        return route(name + ".home", "").setPort(port).getOptionsBuilder().getTlsBuilder();
    }

    private String read(String file) throws IOException {
        return Files.readString(root.resolve(file));
    }

    private void apply() throws IOException {
        config.clearCertificates()
                .addCertificatesBuilder()
                .addAllNames(config.getRoutesList().stream()
                        .map(ProxyRoute::getHost)
                        .distinct()
                        .toList())
                .setChainPem(read("own.pem"))
                .setKeyPem(read("own.pem.key"));
        proxy.update(config.build());
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (devices.isAlive() && System.nanoTime() - end < 0 && !isReady()) {
            LockSupport.parkNanos(50_000_000);
        }
        assertThat(proxy.failureOf(config.getSettings())).hasValue("");
    }

    /** After a reload, the old process accepts connections for a moment. */
    private boolean isReady() throws IOException {
        String file = root.resolve("proxy").resolve(HaproxySetup.CONFIGURATION).toString();
        return proxy.failureOf(config.getSettings()).isPresent()
                && ProcessHandle.allProcesses()
                                .filter(each ->
                                        each.info().commandLine().orElse("").contains(file))
                                .count()
                        <= 1
                && curl(plain, "http://device").endsWith("200");
    }

    private String location(String url) throws IOException {
        return curl(url, "-w%{redirect_url}");
    }

    private String curl(String url, String... options) throws IOException {
        return curl(url.startsWith("https") ? https : http, url, options);
    }

    /** Returns the body, followed by the status. */
    private static String curl(int port, String url, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "curl", "-sk", "-m30", "--noproxy", "*", "-w%{http_code}", "--connect-to", "::127.0.0.1:" + port, url));
        command.addAll(List.of(options));
        try (InputStream out = new ProcessBuilder(command).start().getInputStream()) {
            return new String(out.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
