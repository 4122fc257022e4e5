package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.handler.ssl.OpenSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslProvider;
import io.skep.certs.tls.TlsMaterial;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests each type of key as the API's CA, server and client, against Go's TLS and OpenSSL. */
@Tag("privileged")
final class TlsKeyTypesTest {
    @TempDir
    Path directory;

    private final AtomicReference<SslContext> context = new AtomicReference<>();
    private volatile Duration clockOffset = Duration.ZERO;
    private @Nullable SslProvider provider;
    /** The name alone must not select BoringSSL. */
    private String caOptions = "-subj '/O=skep/CN=skep API authority 01020304'";

    private ApiServer server;
    private String address;

    @BeforeEach
    void listen() throws Exception {
        server = new ApiServer(ApiServerTest.engine(directory), new FakeNode(), null);
        var bound = (InetSocketAddress) server.listen(
                new ListenAddress.Tcp(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), context::get));
        address = "127.0.0.1:" + bound.getPort();
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private String shell(String command) throws Exception {
        return new DockerCli("sh", Map.of()).ok("-ec", "cd " + directory + "; " + command);
    }

    private void certificate(String name, String type, String options) throws Exception {
        String key = type.startsWith("P-") ? "ec -pkeyopt ec_paramgen_curve:" + type : type;
        shell("openssl req -x509 -nodes -days 1 -newkey %s -subj /CN=%s -keyout %2$s.key -out %2$s.pem %s"
                .formatted(key, name, options));
    }

    private void serve(String ca, String serverKey, String clientKey, boolean pssSignatures) throws Exception {
        String leaf = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1"
                + (pssSignatures ? " -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" : "");
        certificate("ca", ca, caOptions);
        certificate("server", serverKey, leaf);
        certificate("client", clientKey, leaf);
        TlsMaterial material = TlsMaterial.load(
                directory.resolve("ca.pem"), directory.resolve("server.pem"), directory.resolve("server.key"));
        context.set(
                provider == null
                        ? TlsContexts.server(material, true)
                        : TlsContexts.server(
                                material, true, provider, () -> Instant.now().plus(clockOffset)));
    }

    /** Ignores the host's configuration of OpenSSL, which may disable Ed448. */
    private void assertCurlIsServed(String... versions) throws Exception {
        for (String version : versions) {
            assertThat(shell(
                            "OPENSSL_CONF=/dev/null curl -sS --tlsv%s --tls-max %1$s --cacert ca.pem --cert client.pem --key client.key https://%s/_ping"
                                    .formatted(version, address)))
                    .isEqualTo("OK");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "rsa, P-256, P-384, false",
        "P-256, P-384, P-521, false",
        "P-384, P-521, ed25519, false",
        "P-521, ed25519, rsa, false",
        "ed25519, rsa, P-256, false",
        "rsa, rsa, rsa, true"
    })
    void servesTheKeysThatDockerSupports(String ca, String serverKey, String clientKey, boolean pssSignatures)
            throws Exception {
        serve(ca, serverKey, clientKey, pssSignatures);
        assertCurlIsServed("1.2", "1.3");
        assertDockerIsServed();
    }

    private void assertDockerIsServed() throws Exception {
        assertThat(shell("docker -H " + address
                        + " --tlsverify --tlscacert ca.pem --tlscert client.pem --tlskey client.key version"))
                .contains("0.1.0");
    }

    @ParameterizedTest
    @CsvSource({
        "rsa-pss, P-256, rsa-pss",
        "ed448, rsa-pss, P-256",
        "P-256, rsa-pss -pkeyopt rsa_pss_keygen_md:sha256 -pkeyopt rsa_pss_keygen_mgf1_md:sha256 -pkeyopt rsa_pss_keygen_saltlen:32, P-256",
        "P-256, ed448, ed448"
    })
    void servesTheKeysThatDockerLacks(String ca, String serverKey, String clientKey) throws Exception {
        serve(ca, serverKey, clientKey, ca.equals("rsa-pss"));
        assertCurlIsServed("1.2", "1.3");
    }

    @ParameterizedTest
    @CsvSource({"ed25519, P-256, P-384", "P-521, P-384, rsa", "rsa, rsa, P-256"})
    void boringSslServesItsKeysUnderAnyCa(String ca, String serverKey, String clientKey) throws Exception {
        provider = SslProvider.OPENSSL;
        serve(ca, serverKey, clientKey, false);
        assertCurlIsServed("1.2", "1.3");
        assertDockerIsServed();
    }

    @Test
    void selectsBoringSslOnlyIfTheCaAndTheServerKeyAllowIt() throws Exception {
        caOptions = "-addext 'nsComment=Skep: this CA certifies only RSA, P-256 and P-384 keys'";
        serve("P-256", "P-256", "P-256", false);
        assertThat(context.get()).isInstanceOf(OpenSslContext.class);
        serve("P-256", "ed448", "P-256", false);
        assertCurlIsServed("1.3");
    }

    @Test
    void namesTheSettingForKeysThatBoringSslLacks() throws Exception {
        provider = SslProvider.OPENSSL;
        assertThatThrownBy(() -> serve("P-256", "ed448", "P-256", false))
                .hasMessageContaining("set tls-provider to auto");
        serve("P-256", "P-256", "ed25519", false);
        assertLogged("curl -sk --cert client.pem --key client.key https://" + address, "set tls-provider to jdk");
    }

    @Test
    void theJdkPrefersItsFastestCipher() throws Exception {
        serve("P-256", "P-256", "P-256", false);
        assertThat(shell("openssl s_client -cert client.pem -key client.key -connect " + address + " </dev/null"))
                .contains("TLS_CHACHA20_POLY1305_SHA256");
    }

    @Test
    void logsRejectionsUnderAnotherCa() throws Exception {
        serve("P-256", "P-256", "P-256", false);
        certificate("stranger", "rsa-pss", "");
        String curl = "curl -sk https://" + address;
        String raw = "bash -c 'exec 3<>/dev/tcp/" + address.replace(':', '/') + "; printf \"\\026\\003\\001\" >&3; ";
        assertLogged(curl, "sent no certificate");
        assertLogged(curl + " --cert stranger.pem --key stranger.key", "unknown CA");
        assertLogged("curl -s http://" + address, "did not use TLS");
        assertLogged(raw + "'", "closed the connection");
        assertLogged(raw + "cat <&3'", "did not finish the handshake in time");
    }

    private void assertLogged(String command, String reason) throws Exception {
        try (LogCapture log = new LogCapture()) {
            shell(command + " || true");
            assertThat(log.await("TLS handshake")).contains("127.0.0.1", reason);
        }
    }

    @ParameterizedTest
    @CsvSource({"OPENSSL", "JDK"})
    void sessionIsResumedOnlyUntilTheCertificateExpires(SslProvider selected) throws Exception {
        provider = selected;
        serve("P-256", "P-256", "P-256", false);
        String ping = "printf 'GET /_ping HTTP/1.0\\r\\n\\r\\n' | openssl s_client -ign_eof -connect " + address;
        assertThat(shell(ping + " -cert client.pem -key client.key -sess_out session"))
                .contains("200 OK");
        assertThat(shell(ping + " -sess_in session")).contains("Reused, TLSv1.3", "200 OK");
        clockOffset = Duration.ofDays(2);
        try (LogCapture log = new LogCapture()) {
            assertThat(shell(ping + " -sess_in session || true")).doesNotContain("200 OK");
            assertThat(log.await("TLS handshake")).contains("the client certificate has expired");
        }
    }
}
