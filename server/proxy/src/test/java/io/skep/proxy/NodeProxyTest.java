package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.NodeConditions;
import io.skep.linux.SearchPath;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.RouteLogin;
import io.skep.wire.ServedCertificate;
import java.io.IOException;
import java.io.InputStream;
import java.net.ServerSocket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs real HAProxy without a routing mesh. {@code -Dskep.haproxy=PATH} selects another version. */
@Tag("privileged")
class NodeProxyTest {
    private static final String PROGRAM = System.getProperty("skep.haproxy", "haproxy");
    private static final String FAILED = "000";

    private final NodeConditions conditions = new NodeConditions(InstantSource.system());
    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final Path directory;
    private final int http;
    private final int https;
    private NodeProxy proxy;

    NodeProxyTest(@TempDir Path root) throws IOException {
        directory = root.resolve("proxy");
        try (ServerSocket one = new ServerSocket(0);
                ServerSocket other = new ServerSocket(0)) {
            http = one.getLocalPort();
            https = other.getLocalPort();
        }
        config.setSettings(
                ProxySettings.newBuilder().setEnabled(true).setHttpPort(http).setHttpsPort(https));
        proxy = open(PROGRAM, directory, conditions);
    }

    private static NodeProxy open(String program, Path directory, NodeConditions conditions) {
        NodeProxy opened = new NodeProxy(
                program, directory, directory.resolveSibling("probes"), List.of(), _ -> {}, Map::of, conditions);
        opened.resume();
        return opened;
    }

    @AfterEach
    void stop() throws Exception {
        proxy.shutDown();
        assertThat(proxy.isServing()).isFalse();
        assertThat(directory).doesNotExist();
        assertThat(curl("http://a.home")).isEqualTo(FAILED);
    }

    @Test
    void changesRoutesAndCertificatesWithoutAReload() throws Exception {
        serve("a.home");
        long pid = pid();
        assertThat(curl("https://b.home")).isEqualTo(FAILED);
        config.addRoutes(route("b.home", "/api")).setAcmeThumbprint("print");
        serve("b.home");
        assertThat(curl("https://B.home/api")).startsWith("503 Service Unavailable");
        assertThat(curl("https://b.home/api/x?y")).endsWith("503");
        assertThat(curl("https://b.home/apix")).endsWith("404");
        for (String escape : List.of("%2e./x", "..%2Fx", "a%2f..%2f..", "..\\x", "..%5cx")) {
            assertThat(curl("https://b.home/api/" + escape)).as(escape).endsWith("400");
        }
        assertThat(curl("https://b.home/api/a%2Fb..c")).endsWith("503");
        assertThat(curl("https://b.home/x", "--http1.1", "-HHost: b.home/api")).endsWith("400");
        assertThat(curl("http://c.org/.well-known/acme-challenge/a-B_1")).isEqualTo("a-B_1.print200");
        assertThat(curl("http://b.home:81/x?y", "-i")).contains(" 308 ", "https://b.home:" + https + "/x?y");

        String before = curl("https://b.home", "-w%{certs}");
        proxy.update(config.clearRoutes()
                .clearCertificates()
                .addCertificates(certificate("b.home"))
                .build());
        await(FAILED, () -> curl("https://a.home"));
        await("true", () -> String.valueOf(!curl("https://b.home", "-w%{certs}").equals(before)));
        assertThat(curl("https://b.home/api")).endsWith("404");
        assertThat(pid()).isEqualTo(pid);
        assertThat(problems()).isEmpty();
    }

    @Test
    void adoptsAndRestartsHaproxyWithoutAManager() throws Exception {
        serve("a.home");
        long pid = pid();
        assertThat(Files.readString(Path.of("/proc/" + pid + "/status"))).doesNotContain("Uid:\t0\t");
        proxy.close();
        proxy = open(PROGRAM, directory, conditions);
        serve("b.home");
        assertThat(pid()).isEqualTo(pid);

        proxy.close();
        proxy = open(PROGRAM, directory, conditions);
        new HaproxyProcess(directory).stop();
        await("404", () -> curl("https://b.home"));
    }

    @Test
    void restartsAFrozenHaproxy() throws Exception {
        serve("a.home");
        long pid = pid();
        assertThat(new ProcessBuilder("sh", "-c", "kill -STOP " + pid).start().waitFor())
                .isZero();
        await("true", () -> String.valueOf(new HaproxyProcess(directory).pid().orElse(pid) != pid));
        await("404", () -> curl("https://a.home"));
        await("[]", () -> conditions.all().toString());
    }

    @Test
    void resumesALoginUnderItsFormerFileName() throws Exception {
        serve("a.home");
        config.addRoutes(
                route("a.home", "").setOptions(ProxyOptions.newBuilder().setLogin(RouteLogin.getDefaultInstance())));
        serve("b.home");
        proxy.close();
        Files.move(directory.resolve("config.pb"), directory.resolve("config-2.pb"));
        new HaproxyProcess(directory).stop();
        proxy = open(PROGRAM, directory, conditions);
        await("401", () -> curl("https://a.home"));
    }

    @Test
    void reloadsAfterAnUpgradeDespiteABadCertificate() throws Exception {
        Path binary = Files.copy(Path.of(SearchPath.find(PROGRAM).orElseThrow()), directory.resolveSibling("haproxy"));
        proxy = open(binary.toString(), directory, conditions);
        config.addCertificates(certificate("bad.home").setKeyPem(certificate("").getKeyPem()))
                .addCertificates(certificate("text.home").setChainPem("text\n\nshow info"))
                .addRoutes(route("a.home/ public:dashboard\nb.home", ""));
        serve("a.home");
        await("rejected the certificate for bad.home", this::problems);
        assertThat(problems()).contains("text.home");

        long pid = pid();
        Files.setLastModifiedTime(binary, FileTime.fromMillis(0));
        serve("b.home");
        await("true", () -> {
            assertThat(curl("https://a.home")).endsWith("404");
            return String.valueOf(new HaproxyProcess(directory).pid().orElse(pid) != pid);
        });
        config.removeCertificates(0).removeCertificates(0).removeCertificates(0);
        serve("c.home");
        await(FAILED, () -> curl("https://a.home"));
        await("[]", () -> conditions.all().toString());
    }

    @Test
    void reportsAPortInUseUntilItIsFree() throws Exception {
        try (ServerSocket _ = new ServerSocket(https)) {
            proxy.update(config.build());
            await("port " + https + " is in use", this::problems);
            assertThat(proxy.isServing()).isFalse();
            await(
                    "port " + https + " is in use",
                    () -> proxy.failureOf(config.getSettings()).orElse(""));
        }
        await("true", () -> String.valueOf(proxy.isServing()));
        await("308", () -> curl("http://a.home"));
        await("[]", () -> conditions.all().toString());
    }

    @Test
    void reportsSettingsOnlyOnceTheyAreInEffect() throws Exception {
        ProxySettings on = config.getSettings();
        ProxySettings off = on.toBuilder().setEnabled(false).build();
        assertThat(proxy.failureOf(off)).hasValue("");
        assertThat(proxy.failureOf(on)).isEmpty();

        proxy.update(config.build());
        await("true", () -> String.valueOf(proxy.failureOf(on).isPresent()));
        assertThat(proxy.failureOf(on)).hasValue("");
        assertThat(curl("http://a.home")).endsWith("308");
        assertThat(proxy.failureOf(off)).isEmpty();

        proxy.turnOff();
        await("true", () -> String.valueOf(proxy.failureOf(off).isPresent()));
        assertThat(curl("http://a.home")).isEqualTo(FAILED);
    }

    @Test
    void reportsAMissingHaproxy() throws Exception {
        proxy = open(directory.resolve("missing").toString(), directory, conditions);
        proxy.update(config.build());
        await("haproxy is not installed", this::problems);
    }

    @Test
    void loadsMoreRoutesThanFitInOneCommand() throws Exception {
        IntStream.range(0, 1000).forEach(i -> config.addRoutes(route("a.home", "/" + i)));
        serve("a.home");
        proxy.update(config.addRoutes(route("a.home", "/new")).build());
        await("503", () -> curl("https://a.home/new"));
        assertThat(curl("https://a.home/[0-999]", "-w\n").lines().filter(line -> line.startsWith("503")))
                .hasSize(1000);
    }

    @Test
    void servesACertificateForMoreNamesThanFitInOneCommand() throws Exception {
        ServedCertificate.Builder wildcard = certificate("first.example.org");
        IntStream.range(0, 1000).forEach(i -> wildcard.addNames("app-" + i + ".example.org"));
        config.addCertificates(wildcard);
        serve("a.home");

        assertThat(curl("https://first.example.org")).endsWith("404");
        assertThat(curl("https://app-999.example.org")).endsWith("404");
    }

    @Test
    void matchesTheLongestPathAfterEachChange() throws Exception {
        for (String path : List.of("/a", "/a/b/c", "", "/a/b", "/a-b", "/ab")) {
            config.addRoutes(route("a.home", path));
            serve("change-" + config.getRoutesCount() + ".home");
            for (ProxyRoute route : config.getRoutesList()) {
                String key = "a.home" + route.getPath() + "/";
                assertThat(lookUp(key + "x/")).contains("key=\"" + key + "\"");
            }
        }
    }

    private String lookUp(String request) throws IOException {
        try (SocketChannel channel =
                SocketChannel.open(UnixDomainSocketAddress.of(directory.resolve(HaproxyProcess.SOCKET)))) {
            Channels.newOutputStream(channel)
                    .write(("get map " + RouteMap.FILE + " " + request + "\n").getBytes(StandardCharsets.UTF_8));
            return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private void serve(String name) throws Exception {
        proxy.update(config.addCertificates(certificate(name)).build());
        await("404", () -> curl("https://" + name));
    }

    /** Returns a route that responds with 503. */
    private static ProxyRoute.Builder route(String host, String path) {
        return ProxyRoute.newBuilder()
                .setHost(host)
                .setPath(path)
                .setLanOnly(true)
                .setDashboard(true);
    }

    private static ServedCertificate.Builder certificate(String name) {
        RootCertificateAuthority any = RootCertificateAuthority.create(Instant.now());
        return ServedCertificate.newBuilder()
                .addNames(name)
                .setChainPem(any.certificatePem().toStringUtf8())
                .setKeyPem(any.keyPem().toStringUtf8());
    }

    private long pid() {
        return new HaproxyProcess(directory).pid().orElseThrow();
    }

    private String problems() {
        return conditions.all().stream().map(each -> each.condition().message()).collect(Collectors.joining("\n"));
    }

    /** Returns the body, followed by the status. */
    private String curl(String url, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of("curl", "-sk", "-m30", "--noproxy", "*", "--path-as-is", url));
        command.addAll(
                List.of("-w%{http_code}", "--connect-to", "::127.0.0.1:" + (url.startsWith("https") ? https : http)));
        command.addAll(List.of(options));
        try (InputStream out = new ProcessBuilder(command).start().getInputStream()) {
            return new String(out.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private void await(String expected, Callable<String> actual) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (!actual.call().contains(expected) && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(50_000_000);
        }
        assertThat(actual.call()).as("%s", problems()).contains(expected);
    }
}
