package io.skep.image.distribution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.skep.common.image.RegistrySettings;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Connections to servers whose name has several addresses, and whose CA is one of the host's. */
@Timeout(60)
final class DistributionClientTest {
    /** Nothing listens on the first two. */
    private static final InetAddress[] ADDRESSES = {
        InetAddress.ofLiteral("127.0.0.2"), InetAddress.ofLiteral("::1"), InetAddress.ofLiteral("127.0.0.3")
    };

    private static final Duration PATIENCE = Duration.ofSeconds(20);

    @TempDir
    Path directory;

    private DistributionClient registries() {
        return new DistributionClient(
                RegistrySettings.DEFAULT,
                Map.of("SSL_CERT_FILE", directory.resolve("bundle").toString()),
                _ -> ADDRESSES);
    }

    /** Starts a server that echoes the Host header, and returns its port. */
    private static int start(HttpServer server) throws IOException {
        server.bind(new InetSocketAddress(ADDRESSES[2], 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                ScriptedRegistry.with(200, exchange.getRequestHeaders().getFirst("Host"))
                        .to(exchange);
            }
        });
        server.start();
        return server.getAddress().getPort();
    }

    private static String get(DistributionClient registries, String uri) throws IOException {
        try (InputStream in = registries.open(URI.create(uri), PATIENCE).getInputStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void everyAddressIsTried() throws Exception {
        HttpServer server = HttpServer.create();
        String authority = "localhost:" + start(server);
        try {
            assertThat(get(registries(), "http://" + authority + "/v2/")).isEqualTo(authority);
        } finally {
            server.stop(0);
        }
        assertThatThrownBy(() -> get(registries(), "http://" + authority + "/v2/"))
                .hasMessageContainingAll("127.0.0.2: Connection refused", "127.0.0.3: Connection refused");
    }

    @Test
    void aCertificateAddedToTheHostIsTrustedWithoutARestart() throws Exception {
        openssl("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hive"
                + " -addext subjectAltName=DNS:localhost -keyout key -out certificate");
        openssl("pkcs12 -export -in certificate -inkey key -passout pass:honey -out server.p12");
        char[] password = "honey".toCharArray();
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(KeyStore.getInstance(directory.resolve("server.p12").toFile(), password), password);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        HttpsServer server = HttpsServer.create();
        server.setHttpsConfigurator(new HttpsConfigurator(context));
        int port = start(server);
        String malformed = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        Files.writeString(directory.resolve("bundle"), malformed);
        DistributionClient registries = registries();
        try {
            assertThatThrownBy(() -> get(registries, "https://localhost:" + port + "/"))
                    .isInstanceOf(SSLHandshakeException.class);
            Files.writeString(
                    directory.resolve("bundle"), malformed + Files.readString(directory.resolve("certificate")));
            assertThat(get(registries, "https://localhost:" + port + "/")).isEqualTo("localhost:" + port);
            assertThatThrownBy(() -> get(registries, "https://127.0.0.3:" + port + "/"))
                    .as("the name is still verified")
                    .hasMessageContaining("No subject alternative names matching IP address 127.0.0.3");
        } finally {
            server.stop(0);
        }
    }

    private void openssl(String arguments) throws Exception {
        Process process = new ProcessBuilder(("openssl " + arguments).split(" "))
                .directory(directory.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertThat(process.waitFor()).isZero();
    }
}
