package io.skep.acme.dns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.shredzone.acme4j.toolbox.JSONBuilder;

class DnsProvidersTest {
    private static final String NAME = "_acme-challenge.shop.example.test";
    private static final String RECORDS = "/zones/z1/dns_records";

    private final Map<String, String> records = new ConcurrentHashMap<>(Map.of("r0", "other"));

    @Test
    void cloudflareEditsOnlyItsOwnValue() throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::respond);
        server.start();
        try (HttpClient http = HttpClient.newHttpClient()) {
            URI api = URI.create("http://127.0.0.1:" + server.getAddress().getPort() + "/");
            DnsProvider dns = new CloudflareDns(http, api, "token\n");
            dns.add(NAME, "value");
            dns.add(NAME, "value");
            assertThat(records.values()).containsExactlyInAnyOrder("other", "\"value\"");
            dns.remove(NAME, "value");
            dns.remove(NAME, "value");
            assertThat(records.values()).containsExactly("other");

            assertThatThrownBy(() -> dns.add("_acme-challenge.other.test", "value"))
                    .hasMessageContaining("no zone");
            assertThatThrownBy(() -> new CloudflareDns(http, api, "wrong").add(NAME, "value"))
                    .hasMessage("Cloudflare responded with status 403: Invalid access token");
            assertThatThrownBy(() -> new CloudflareDns(http, api, "hunter2\nmore"))
                    .hasMessageNotContaining("hunter2");
        } finally {
            server.stop(0);
        }
    }

    private void respond(HttpExchange exchange) throws IOException {
        try (exchange) {
            boolean authorized =
                    "Bearer token".equals(exchange.getRequestHeaders().getFirst("Authorization"));
            JSONBuilder body = authorized
                    ? new JSONBuilder().array("result", result(exchange))
                    : new JSONBuilder().array("errors", List.of(Map.of("message", "Invalid access token")));
            exchange.getResponseHeaders().set("Content-Type", "application/json");
            exchange.sendResponseHeaders(authorized ? 200 : 403, 0);
            exchange.getResponseBody().write(body.toString().getBytes(StandardCharsets.UTF_8));
        }
    }

    private List<Map<String, String>> result(HttpExchange exchange) throws IOException {
        String request = exchange.getRequestMethod() + " " + exchange.getRequestURI();
        if (request.equals("POST " + RECORDS)) {
            records.put(
                    "r" + records.size(),
                    JsonView.read(exchange.getRequestBody().readAllBytes()).text("content"));
        }
        records.keySet().removeIf(id -> request.equals("DELETE " + RECORDS + "/" + id));
        return switch (request) {
            case "GET /zones?name=example.test" -> List.of(Map.of("id", "z1"));
            case "GET " + RECORDS + "?type=TXT&name=" + NAME ->
                records.entrySet().stream()
                        .map(record -> Map.of("id", record.getKey(), "content", record.getValue()))
                        .toList();
            default -> List.of();
        };
    }

    @Test
    void theCommandGetsTheSecretOnStandardInput(@TempDir Path directory) throws Exception {
        Path hook = Files.writeString(
                directory.resolve("hook"), "#!/bin/sh\necho \"$* $(cat)\" | tee \"$0.log\"\n[ $1 = present ]\n");
        Files.setPosixFilePermissions(hook, PosixFilePermissions.fromString("rwx------"));
        DnsProvider dns = new CommandDns(hook.toString(), "hunter2");

        dns.add(NAME, "value");

        assertThat(directory.resolve("hook.log")).hasContent("present " + NAME + ". value hunter2");
        assertThatThrownBy(() -> dns.remove(NAME, "value"))
                .hasMessage(hook + " cleanup " + NAME + ". value exited with status 1");
    }

    @ParameterizedTest
    @ValueSource(strings = {"hunter2", "hunter2:name:a2V5", "hmac-sha256:name:hunter2"})
    void anInvalidTsigKeyIsNotQuoted(String secret) {
        assertThatThrownBy(() -> new Rfc2136Dns("ns.example.test", secret))
                .hasMessageStartingWith("invalid DNS secret")
                .hasMessageNotContaining("hunter2")
                .hasNoCause();
    }
}
