package io.skep.provision.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AppProbeTest {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private static String sh(String script, Map<String, String> variables) throws IOException {
        ProcessBuilder shell = new ProcessBuilder("sh", "-euc", script);
        shell.environment().putAll(variables);
        return new String(shell.start().getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    private static AppProbe probe(String protocol, int port, String name) {
        return new AppProbe("app", protocol, "127.0.0.1", port, name, "");
    }

    private static List<String> send(AppProbe... probes) throws IOException {
        return AppProbe.send(List.of(probes), AppProbeTest::sh).stream()
                .map(AppProbe::response)
                .toList();
    }

    @Test
    void asksAProxyForEachName() throws IOException {
        HttpServer proxy = HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 0, "/", exchange -> {
            exchange.sendResponseHeaders(
                    "photos.test".equals(exchange.getRequestHeaders().getFirst("Host")) ? 302 : 404, -1);
            exchange.close();
        });
        proxy.start();
        try {
            int port = proxy.getAddress().getPort();
            assertThat(send(probe("http", port, "photos.test"), probe("http", port, "other.test")))
                    .containsExactly("302", "404");
        } finally {
            proxy.stop(0);
        }
    }

    @Test
    void sendsNothingToADatabase() throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, LOOPBACK)) {
            assertThat(send(probe("tcp", server.getLocalPort(), "db"))).containsExactly("open");
            try (var connection = server.accept()) {
                assertThat(connection.getInputStream().readAllBytes()).isEmpty();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "200,200,true",
        "200,302,true",
        "200,404,false",
        "200,502,false",
        "200,open,false",
        "401,401,true",
        "401,404,false",
        "502,503,true",
        "502,closed,false",
        "open,200,true",
        "open,closed,false"
    })
    void comparesResponses(String before, String after, boolean good) {
        assertThat(new AppProbe("app", "http", "", 80, "", after)
                        .isAsGoodAs(new AppProbe("app", "http", "", 80, "", before)))
                .isEqualTo(good);
    }
}
