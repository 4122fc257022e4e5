package io.skep.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.certs.api.PinnedCertificate;
import io.skep.common.Digests;
import io.skep.linux.SearchPath;
import io.skep.wire.LoginUse;
import io.skep.wire.ProxyConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs git, rclone and event streams through the login of real HAProxy. A user's token is her name. */
@Tag("privileged")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LoginClientsTest {
    private static final String HOST = "app.home";

    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final HttpServer app = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final Map<String, OutputStream> streams = new ConcurrentHashMap<>();
    private final List<Process> started = new ArrayList<>();
    private final Path root;
    private final HaproxyProcess process;
    private Haproxy haproxy;

    LoginClientsTest(@TempDir Path root) throws IOException {
        this.root = root;
        process = new HaproxyProcess(root.resolve("proxy"));
        haproxy = new Haproxy(root.resolve("proxy"), process);
    }

    @BeforeEach
    void start() throws Exception {
        app.createContext("/notes.git", this::serveGit);
        app.createContext("/events", exchange -> {
            exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
            exchange.sendResponseHeaders(200, 0);
            String user = Objects.requireNonNull(exchange.getRequestHeaders().getFirst("Remote-User"));
            streams.put(user, exchange.getResponseBody());
            send(user);
        });
        app.start();
        try (ServerSocket one = new ServerSocket(0);
                ServerSocket other = new ServerSocket(0)) {
            config.getSettingsBuilder().setHttpPort(one.getLocalPort()).setHttpsPort(other.getLocalPort());
        }
        PinnedCertificate any = PinnedCertificate.create("app");
        config.addCertificatesBuilder()
                .addNames(HOST)
                .setChainPem(any.certificatePem())
                .setKeyPem(any.keyPem());
        config.addRoutesBuilder()
                .setHost(HOST)
                .setDirect(true)
                .addAddresses("127.0.0.1")
                .setPort(app.getAddress().getPort())
                .getOptionsBuilder()
                .getLoginBuilder();
        for (String user : List.of("anna", "ben", "carl")) {
            config.getLoginsBuilder()
                    .addTokensBuilder()
                    .setUser(user)
                    .setReportIntervalSeconds(3600)
                    .setHash(ByteString.copyFrom(Digests.sha256().digest((user + ":" + HOST).getBytes(UTF_8))));
        }
        apply();
        Files.writeString(root.resolve("hosts"), "127.0.0.1 " + HOST + "\n");
        // Above 1 MiB, git sends a request in chunks, and cannot repeat it after a 401.
        byte[] data = new byte[2 << 20];
        new Random(1).nextBytes(data);
        Files.write(Files.createDirectory(root.resolve("local")).resolve("a file"), data);
    }

    @AfterEach
    void stop() throws Exception {
        for (Process each : started) {
            each.destroyForcibly().waitFor();
        }
        haproxy.logins().releaseAll();
        process.stop();
        app.stop(0);
    }

    @Test
    void gitPushesAndClones() throws Exception {
        assertThat(run("""
                export GIT_SSL_NO_VERIFY=1
                git init -q --bare -b main notes.git
                git init -q -b main local
                git -C local add .
                git -C local -c user.name=a -c user.email=a@app.home commit -qm first
                git -C local push https://any:anna@$SERVER/notes.git main
                git clone https://any:anna@$SERVER/notes.git copy
                cmp 'local/a file' 'copy/a file'
                ! git ls-remote https://anna:wrong@$SERVER/notes.git
                """)).contains("Authentication failed");
    }

    @Test
    void rcloneWritesMovesAndReadsOverWebDav() throws Exception {
        Process server = shell("mkdir served; exec rclone serve webdav served --addr 127.0.0.1:0");
        String banner = server.inputReader()
                .lines()
                .filter(line -> line.contains("http://"))
                .findFirst()
                .orElseThrow();
        config.getRoutesBuilder(0).setPort(Integer.parseInt(banner.replaceAll(".*:([0-9]+)/.*", "$1")));
        apply();
        assertThat(run("""
                export RCLONE_NO_CHECK_CERTIFICATE=true RCLONE_WEBDAV_URL=https://$SERVER RCLONE_WEBDAV_USER=any
                export RCLONE_WEBDAV_PASS=$(rclone obscure anna)
                rclone copy local :webdav:new
                rclone moveto ':webdav:new/a file' :webdav:moved
                rclone cat :webdav:moved | cmp - 'local/a file'
                rclone purge :webdav:new
                test "$(ls served)" = moved
                ! RCLONE_WEBDAV_PASS=$(rclone obscure wrong) rclone ls :webdav:
                """)).contains("401 Unauthorized");
    }

    @Test
    void onlyTheRevokedStreamsEndAfterReloads() throws Exception {
        ProcessHandle first = ProcessHandle.of(process.pid().orElseThrow()).orElseThrow();
        Process anna = listen("anna");
        Process ben = listen("ben");
        reload();
        reload();
        config.getLoginsBuilder().removeTokens(0);
        apply();
        anna.waitFor();
        send("ben");
        assertThat(ben.inputReader().readLine()).isEqualTo("data: ben");

        config.getRoutesBuilder(0).getOptionsBuilder().getLoginBuilder().addUsers("carl");
        apply();
        ben.waitFor();
        // The monitor's own connection must not keep the process alive.
        while (process.isOurs(first.pid())) {
            apply();
        }
    }

    @Test
    void theNextDaemonEndsAReplacedProcessOnlyForItsOwnStreams() throws Exception {
        Process ben = listen("ben");
        reload();
        haproxy.logins().releaseAll();
        haproxy = new Haproxy(root.resolve("proxy"), process);
        config.getLoginsBuilder().removeTokens(0);
        apply();
        send("ben");
        assertThat(ben.inputReader().readLine()).isEqualTo("data: ben");

        config.getLoginsBuilder().removeTokens(0);
        apply();
        assertThat(ben.waitFor()).isNotZero();
    }

    @Test
    void reportsAUseOncePerIntervalAndAnOpenStreamAgain() throws Exception {
        String anna = LoginRenderer.id(config.getLogins().getTokens(0));
        String ben = LoginRenderer.id(config.getLogins().getTokens(1));
        var _ = run("curl -sk -u:anna https://$SERVER; curl -sk -u:wrong https://$SERVER");
        var _ = listen("ben");
        reload();
        LoginMonitor logins = haproxy.logins();
        List<LoginUse> first = logins.uses();
        assertThat(first).extracting(LoginUse::getCredential).containsExactlyInAnyOrder(anna, ben);
        logins.check(config.build(), Instant.now().plusSeconds(1800));
        assertThat(logins.uses()).isEqualTo(first);
        logins.check(config.build(), Instant.now().plusSeconds(3600));
        assertThat(logins.uses())
                .filteredOn(use -> !first.contains(use))
                .extracting(LoginUse::getCredential)
                .containsExactly(ben);
    }

    private Process listen(String user) throws IOException {
        Process client = shell("exec curl -skN -u:" + user + " https://$SERVER/events");
        assertThat(client.inputReader().readLine()).isEqualTo("data: " + user);
        return client;
    }

    private void send(String user) throws IOException {
        OutputStream stream = Objects.requireNonNull(streams.get(user));
        stream.write(("data: " + user + "\n").getBytes(UTF_8));
        stream.flush();
    }

    /** Git's CGI program accepts a push only from a named user. */
    private void serveGit(HttpExchange exchange) throws IOException {
        Path body =
                Files.write(root.resolve("request"), exchange.getRequestBody().readAllBytes());
        ProcessBuilder cgi = new ProcessBuilder("git", "http-backend").redirectInput(body.toFile());
        cgi.environment()
                .putAll(Map.of(
                        "GIT_PROJECT_ROOT", root.toString(),
                        "GIT_HTTP_EXPORT_ALL", "1",
                        "REQUEST_METHOD", exchange.getRequestMethod(),
                        "PATH_INFO", exchange.getRequestURI().getPath(),
                        "QUERY_STRING",
                                Objects.toString(exchange.getRequestURI().getQuery(), ""),
                        "CONTENT_TYPE",
                                Objects.toString(exchange.getRequestHeaders().getFirst("Content-Type"), ""),
                        "REMOTE_USER",
                                Objects.toString(exchange.getRequestHeaders().getFirst("Remote-User"), "")));
        byte[] output = cgi.start().getInputStream().readAllBytes();
        String head = new String(output, UTF_8).split("\r\n\r\n", 2)[0];
        head.lines()
                .map(line -> line.split(": ", 2))
                .forEach(header -> exchange.getResponseHeaders().add(header[0], header[1]));
        try (exchange) {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(output, head.length() + 4, output.length - head.length() - 4);
        }
    }

    private void reload() throws Exception {
        long before = process.pid().orElseThrow();
        config.getSettingsBuilder().setLoginPublic(!config.getSettings().getLoginPublic());
        apply();
        assertThat(process.pid().orElseThrow()).isNotEqualTo(before);
    }

    private void apply() throws Exception {
        String binary =
                SearchPath.find(System.getProperty("skep.haproxy", "haproxy")).orElseThrow();
        HaproxySetup setup = ProxyRenderer.render(
                config.build(),
                RouteBackends.assign(new BackendBlocks(), config.getRoutesList()),
                ProxyHost.read(List.of()));
        assertThat(haproxy.apply(binary, setup)).isEmpty();
        haproxy.logins().check(config.build(), Instant.now());
    }

    private String run(String script) throws Exception {
        Process shell = shell(script);
        String output = new String(shell.getInputStream().readAllBytes(), UTF_8);
        assertThat(shell.waitFor()).as(output).isZero();
        return output;
    }

    /** The script has its own {@code /etc/hosts}, because rclone has no option for a name's address. */
    private Process shell(String script) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                        "unshare", "-m", "sh", "-ec", "mount --bind hosts /etc/hosts\n" + script)
                .directory(root.toFile())
                .redirectErrorStream(true);
        builder.environment().keySet().retainAll(List.of("PATH"));
        builder.environment().put("HOME", root.toString());
        builder.environment().put("SERVER", HOST + ":" + config.getSettings().getHttpsPort());
        started.add(builder.start());
        return started.getLast();
    }
}
