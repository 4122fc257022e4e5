package io.skep.image.distribution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.OpenSslContext;
import io.netty.handler.ssl.SslContext;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.image.RegistrySettings;
import io.skep.linux.HostCertificates;
import io.skep.linux.ReachableAddresses;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the registry client's TLS against the JDK's, in a server that echoes request bodies. */
@Timeout(60)
final class SslEngineSocketTest {
    private static final String HOST = "127.0.0.1";

    @TempDir
    Path directory;

    private final Set<InetSocketAddress> clients = ConcurrentHashMap.newKeySet();
    private volatile String protocol = "TLSv1.3";
    private boolean jdk;
    private boolean keyNeedsJdk;
    private HttpsServer server;

    @BeforeEach
    void bind() throws IOException {
        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", exchange -> {
            clients.add(exchange.getRemoteAddress());
            byte[] body = exchange.getRequestBody().readAllBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    /** Starts the server. The CA and the certificate of both sides have this type of key. */
    private void start(String type) throws Exception {
        serve(certificates(type, type));
    }

    private static String request(String type) {
        return "openssl req -x509 -nodes -newkey " + (type.startsWith("P-") ? "ec -pkeyopt ec_paramgen_curve:" : "")
                + type;
    }

    private Path certificates(String ca, String type) throws Exception {
        Path files = Files.createDirectories(directory.resolve(HOST));
        Process openssl = new ProcessBuilder(
                        "sh",
                        "-c",
                        request(ca) + " -subj /CN=ca -keyout ca.secret -out ca.crt && " + request(type)
                                + " -subj /CN=own -keyout own.key -out own.cert -CA ca.crt -CAkey ca.secret -addext subjectAltName=IP:"
                                + HOST)
                .directory(files.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertThat(openssl.waitFor()).isZero();
        return files;
    }

    private void serve(Path files) throws Exception {
        TlsIdentity identity = new TlsIdentity(
                TlsMaterial.load(files.resolve("ca.crt"), files.resolve("own.cert"), files.resolve("own.key")),
                InstantSource.system());
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {identity.keyManager()}, new TrustManager[] {identity.clientTrust()}, null);
        server.setHttpsConfigurator(new HttpsConfigurator(context) {
            @Override
            public void configure(HttpsParameters parameters) {
                SSLParameters wanted = context.getDefaultSSLParameters();
                wanted.setNeedClientAuth(true);
                wanted.setProtocols(new String[] {protocol});
                parameters.setSSLParameters(wanted);
            }
        });
        server.start();
    }

    private SSLSocketFactory sockets(boolean anyCertificate) throws IOException {
        HostCertificates host = new HostCertificates(
                Map.of("SSL_CERT_FILE", directory.resolve(HOST, "ca.crt").toString()));
        SslContext context = new RegistryTls(directory, host)
                .context(List.of(HOST), anyCertificate, jdk)
                .orElseThrow();
        assertThat(context).isInstanceOf(jdk || keyNeedsJdk ? JdkSslContext.class : OpenSslContext.class);
        return new ReachableSocketFactory(context, new ReachableAddresses(InetAddress::getAllByName));
    }

    private void assertEchoes(SSLSocketFactory sockets, String host, int length) throws IOException {
        byte[] body = new byte[length];
        new Random(length).nextBytes(body);
        var connection = (HttpsURLConnection)
                URI.create("https://" + host + ":" + server.getAddress().getPort())
                        .toURL()
                        .openConnection(Proxy.NO_PROXY);
        connection.setSSLSocketFactory(sockets);
        connection.setDoOutput(true);
        connection.setFixedLengthStreamingMode(length);
        connection.getOutputStream().write(body);
        try (InputStream in = connection.getInputStream()) {
            assertThat(in.readAllBytes()).isEqualTo(body);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "rsa",
                "rsa -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest",
                "P-256",
                "P-384",
                "P-521",
                "ed25519",
                "ed448",
                "rsa-pss"
            })
    void transfersWithEachTypeOfKeyAndReusesTheConnection(String type) throws Exception {
        keyNeedsJdk = Set.of("P-521", "ed25519", "ed448", "rsa-pss").contains(type);
        start(type);
        assertTransfers();
    }

    @Test
    void transfersWithTheJdk() throws Exception {
        jdk = true;
        start("P-256");
        assertTransfers();
    }

    @ParameterizedTest
    @CsvSource({
        "rsa-pss, rsa-pss, -tls1_3",
        "rsa-pss, rsa-pss, -tls1_2",
        "P-256, P-521, -tls1_3",
        "P-256, P-521, -tls1_2",
        "P-256, ed25519, -tls1_3",
        "P-256, ed25519, -tls1_2",
        "ed25519, P-256, -tls1_3",
        "ed448, P-256, -tls1_2",
        "P-521, P-256, -tls1_3"
    })
    void reachesOpenSslWithKeysThatBoringSslLacks(String ca, String type, String version) throws Exception {
        Path files = certificates(ca, type);
        Process openssl = new ProcessBuilder(
                        "openssl",
                        "s_server",
                        "-www",
                        version,
                        "-accept",
                        HOST + ":0",
                        "-cert",
                        "own.cert",
                        "-key",
                        "own.key")
                .directory(files.toFile())
                .redirectErrorStream(true)
                .start();
        try {
            String listening = openssl.inputReader()
                    .lines()
                    .filter(line -> line.startsWith("ACCEPT"))
                    .findFirst()
                    .orElseThrow();
            String port = listening.substring(listening.indexOf(':'));
            Map<String, String> trusting =
                    Map.of("SSL_CERT_FILE", files.resolve("ca.crt").toString());
            ping(HOST + port, trusting, false);
            assertThatThrownBy(() -> ping("localhost" + port, trusting, false))
                    .hasMessageContaining("matching localhost");
            assertThatThrownBy(() -> ping(HOST + port, Map.of(), false)).hasMessageContaining("certification path");
            ping("localhost" + port, Map.of(), true);
        } finally {
            openssl.destroyForcibly().waitFor();
        }
    }

    /** The server is the JDK, because some hosts disable Ed448 in OpenSSL. */
    @Test
    void reachesRegistryWithEd448Key() throws Exception {
        Path files = certificates("ed448", "ed448");
        Process export = new ProcessBuilder(
                        "sh",
                        "-c",
                        "openssl pkcs12 -export -in own.cert -inkey own.key -passout pass:honey -out own.p12")
                .directory(files.toFile())
                .start();
        assertThat(export.waitFor()).isZero();
        char[] password = "honey".toCharArray();
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(KeyStore.getInstance(files.resolve("own.p12").toFile(), password), password);
        var tls = SSLContext.getInstance("TLS");
        tls.init(keys.getKeyManagers(), null, null);
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        server.start();
        ping(
                HOST + ":" + server.getAddress().getPort(),
                Map.of("SSL_CERT_FILE", files.resolve("ca.crt").toString()),
                false);
        assertThat(clients).hasSize(1);
    }

    private static void ping(String authority, Map<String, String> environment, boolean insecure) throws Exception {
        new RegistryTransport(
                        new DistributionClient(RegistrySettings.DEFAULT, environment), RegistryCredentials.NONE, "")
                .ping(new DistributionClient.Endpoint(URI.create("https://" + authority), insecure, false));
    }

    private void assertTransfers() throws IOException {
        for (String version : List.of("TLSv1.3", "TLSv1.2")) {
            protocol = version;
            clients.clear();
            SSLSocketFactory sockets = sockets(false);
            for (int length : new int[] {1, 16_384, 200_001}) {
                assertEchoes(sockets, HOST, length);
            }
            assertThat(clients).hasSize(1);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void verifiesNameAndIssuer(boolean withJdk) throws Exception {
        jdk = withJdk;
        start("P-256");
        assertThatThrownBy(() -> assertEchoes(sockets(false), "localhost", 1))
                .isInstanceOf(SSLHandshakeException.class)
                .hasMessageContaining("matching localhost");
        Files.delete(directory.resolve(HOST, "ca.crt"));
        assertThatThrownBy(() -> assertEchoes(sockets(false), HOST, 1))
                .isInstanceOf(SSLHandshakeException.class)
                .hasMessageContaining("certification path");
        assertThat(clients).isEmpty();
        assertEchoes(sockets(true), HOST, 1);
    }

    @Test
    void survivesTimeoutAndFailsOnDamagedRecord() throws Exception {
        start("P-256");
        AtomicBoolean damages = new AtomicBoolean();
        Socket plain =
                new Socket(server.getAddress().getAddress(), server.getAddress().getPort()) {
                    @Override
                    public InputStream getInputStream() throws IOException {
                        return new FilterInputStream(super.getInputStream()) {
                            @Override
                            public int read(byte[] bytes, int offset, int length) throws IOException {
                                int count = super.read(bytes, offset, length);
                                if (count > 0 && damages.get()) {
                                    bytes[offset + count - 1] ^= 1;
                                }
                                return count;
                            }
                        };
                    }
                };
        byte[] request = "GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII);
        try (var socket = (SSLSocket) sockets(false).createSocket(plain, HOST, plain.getPort(), true)) {
            socket.startHandshake();
            socket.setSoTimeout(1);
            assertThatThrownBy(socket.getInputStream()::read).isInstanceOf(SocketTimeoutException.class);
            socket.setSoTimeout(20_000);
            socket.getOutputStream().write(request);
            assertThat(socket.getInputStream().readNBytes(12)).asString().isEqualTo("HTTP/1.1 200");
            damages.set(true);
            socket.getOutputStream().write(request);
            assertThatThrownBy(socket.getInputStream()::readAllBytes).isInstanceOf(SSLException.class);
        }
    }
}
