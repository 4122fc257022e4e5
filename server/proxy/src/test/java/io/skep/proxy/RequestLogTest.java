package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeConditions;
import io.skep.engine.log.LogLine;
import io.skep.engine.log.LogOptions;
import io.skep.engine.log.TaskLogs;
import io.skep.wire.ProxyConfig;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs real HAProxy, and fail2ban with the manual's filter. {@code -Dskep.haproxy=PATH} selects another version. */
@Tag("privileged")
class RequestLogTest {
    private final Path root;
    private final ProxyConfig.Builder config = ProxyConfig.newBuilder();
    private final NodeProxy proxy;
    private final TaskLogs logs;

    RequestLogTest(@TempDir Path root) throws IOException {
        this.root = root;
        try (ServerSocket http = new ServerSocket(0);
                ServerSocket https = new ServerSocket(0)) {
            config.getSettingsBuilder()
                    .setEnabled(true)
                    .setHttpPort(http.getLocalPort())
                    .setHttpsPort(https.getLocalPort());
        }
        proxy = new NodeProxy(
                System.getProperty("skep.haproxy", "haproxy"),
                root.resolve("proxy"),
                root.resolve("probes"),
                List.of(),
                _ -> {},
                Map::of,
                new NodeConditions(InstantSource.system()));
        logs = new TaskLogs(root.resolve("logs"), InstantSource.system());
    }

    @AfterEach
    void stop() throws Exception {
        proxy.shutDown();
        logs.clear();
    }

    @Test
    @Timeout(180)
    void logsEachRequestOnceForFail2ban() throws Exception {
        apply(true);
        try (RequestLog first = new RequestLog(root.resolve("proxy"), () -> logs)) {
            first.setEnabled(true);
            request("/one?token=secret", "A.home:80");
            await(() -> !lines().isEmpty());
        }
        request("http://a.home/while-stopped?token=secret", "a.home");
        try (RequestLog second = new RequestLog(root.resolve("proxy"), () -> logs)) {
            second.setEnabled(true);
            await(() -> lines().size() >= 2);
            apply(false);
            long unlogged = new HaproxyProcess(root.resolve("proxy")).pid().orElseThrow();
            apply(true);
            // The replaced process, which logs nothing, accepts connections until it handles its signal.
            await(() -> ProcessHandle.of(unlogged)
                    .flatMap(process -> process.info().command())
                    .isEmpty());
            request("/{\"log\":\"192.0.2.9" + "x".repeat(3000), "a.home");
            await(() -> lines().size() >= 3);
        }
        assertThat(lines()).hasSize(3).noneMatch(line -> line.contains("secret") || line.length() > 600);
        assertThat(lines().getFirst()).matches("127.0.0.1 308 GET a.home/one - \\d+ \\d+\n");
        assertThat(lines().get(1)).contains(" a.home/while-stopped ");

        String manual = Files.readString(Path.of("../../docs/operations/monitoring.md"));
        int start = manual.indexOf("[Definition]");
        String filter = manual.substring(start, manual.indexOf("```", start));
        assertThat(fail2ban(filter)).isEmpty();
        // Without a backend, only redirects are at hand.
        assertThat(fail2ban(filter.replace("40[13]", "308")))
                .as("%s", lines())
                .hasSize(3)
                .allMatch(found -> found.startsWith("127.0.0.1 "))
                .allMatch(found -> Math.abs(Double.parseDouble(found.substring(10))
                                - Instant.now().getEpochSecond())
                        < 600);
    }

    private void apply(boolean requestLog) throws Exception {
        config.getSettingsBuilder().setRequestLog(requestLog);
        proxy.update(config.build());
        await(() -> proxy.failureOf(config.getSettings()).isPresent());
        assertThat(proxy.failureOf(config.getSettings())).hasValue("");
    }

    private void request(String target, String host) throws IOException {
        try (Socket socket = new Socket(
                InetAddress.getLoopbackAddress(), config.getSettings().getHttpPort())) {
            socket.getOutputStream()
                    .write(("GET " + target + " HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n")
                            .getBytes(StandardCharsets.UTF_8));
            assertThat(socket.getInputStream().readAllBytes()).isNotEmpty();
        }
    }

    private List<String> lines() throws Exception {
        List<LogLine> lines = new ArrayList<>();
        logs.requestLog().read(new LogOptions(true, true, false, -1, null, null), lines::addAll);
        return lines.stream().map(line -> line.text().toStringUtf8()).toList();
    }

    private List<String> fail2ban(String filter) throws IOException {
        ProcessBuilder command = new ProcessBuilder(
                "fail2ban-regex",
                "-o",
                "<ip> <time>",
                root.resolve("logs/requests.log").toString(),
                Files.writeString(root.resolve("skep.conf"), filter).toString());
        command.environment().put("TZ", "JST-9");
        try (BufferedReader out = command.redirectErrorStream(true).start().inputReader()) {
            return out.lines().toList();
        }
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            assertThat(Thread.interrupted()).as("timed out").isFalse();
            LockSupport.parkNanos(50_000_000);
        }
    }
}
