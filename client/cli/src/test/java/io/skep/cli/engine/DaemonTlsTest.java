package io.skep.cli.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.PrivateKeys;
import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connects to a server on loopback under various names. */
@Timeout(60)
final class DaemonTlsTest {
    @TempDir
    private static Path directory;

    @BeforeAll
    static void createCertificates() {
        skep("certs", "init", "--dir=" + directory.resolve("other"));
        skep("certs", "init", "--dir=" + directory.resolve("own"));
        skep("certs", "server", "--dir=" + directory.resolve("own"), "--address=*.home.test", "oak");
        skep("certs", "client", "--dir=" + directory.resolve("own"), "ann");
        skep("certs", "client", "--dir=" + directory.resolve("own"), "bob");
    }

    @ParameterizedTest
    @ValueSource(strings = {"oak", "OAK", "127.0.0.1", "::1", "elm.home.test"})
    void acceptsTheNamesOfTheCertificate(String name) throws Exception {
        assertThat(connect("own", name, "TLSv1.3")).isEqualTo('!');
    }

    @ParameterizedTest
    @ValueSource(strings = {"elm", "oa", "oak.test", "127.0.0.2", "home.test"})
    void rejectsOtherNames(String name) {
        assertThatThrownBy(() -> connect("own", name, "TLSv1.3"))
                .isInstanceOf(SSLHandshakeException.class)
                .hasMessageContaining("No subject alternative");
    }

    @Test
    void rejectsTheRightNameFromAnotherCa() {
        assertThatThrownBy(() -> connect("other", "oak", "TLSv1.3"))
                .isInstanceOf(SSLHandshakeException.class)
                .hasMessageContaining("PKIX");
    }

    @ParameterizedTest
    @ValueSource(strings = {"rsa", "rsa-pss", "ed25519", "ed448", "ec -pkeyopt ec_paramgen_curve:P-521"})
    void supportsEachTypeOfKey(String type, @TempDir Path files) throws Exception {
        Process openssl = new ProcessBuilder("sh", "-ec", """
                request="openssl req -x509 -nodes -newkey $0"
                $request -subj /CN=ca -keyout ca.key -out ca.pem
                $request -subj /CN=own -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:oak
                cp cert.pem server-cert.pem; cp key.pem server-key.pem""", type)
                .directory(files.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        assertThat(openssl.waitFor()).isZero();
        try (var server = listen(files, "TLSv1.3", true)) {
            assertThatThrownBy(() -> dial(server, files.toString(), "elm"))
                    .hasMessageContaining("No subject alternative");
            try (EngineConnection connection = dial(server, files.toString(), "oak")) {
                connection.output().write(7);
                assertThat(connection.input().read()).isEqualTo(7);
            }
        }
    }

    @Test
    void supportsTls12() throws Exception {
        assertThat(connect("own", "oak", "TLSv1.2")).isEqualTo('!');
    }

    @Test
    void carriesBothDirectionsAtOnceAndEndsThemSeparately() throws Exception {
        byte[] data = new byte[1_000_003];
        new Random(1).nextBytes(data);
        try (var server = listen("TLSv1.3", true);
                EngineConnection connection = dial(server, "own/clients/ann", "oak")) {
            assertThat(connection.isOpen()).isTrue();
            FutureTask<byte[]> echo = new FutureTask<>(connection.input()::readAllBytes);
            Thread.startVirtualThread(echo);
            connection.output().write(data);
            connection.output().close();

            assertThat(echo.get()).hasSize(data.length + 1).startsWith(data).endsWith('!');
            assertThat(connection.isOpen()).isFalse();
            assertThatIOException().isThrownBy(() -> connection.output().write(1));
        }
    }

    @Test
    void closingEndsReadsAndWrites() throws Exception {
        try (var server = listen("TLSv1.3", false)) {
            EngineConnection connection = dial(server, "own", "oak");
            assertThatIOException()
                    .isThrownBy(() -> connection.within(Duration.ofMillis(50), connection.input()::read));
            connection.close();
            assertThatIOException().isThrownBy(connection.input()::read);
            assertThatIOException().isThrownBy(() -> connection.output().write(1));
        }
    }

    @Test
    void reportsTheServersAlert() throws Exception {
        try (var server = listen("TLSv1.3", true);
                EngineConnection connection = dial(server, "own", "oak")) {
            assertThatIOException()
                    .isThrownBy(connection.input()::read)
                    .withMessageMatching(".*alert: .*certificate.*");
        }
    }

    @Test
    void explainsAnUnusableKey() throws Exception {
        Path key = directory.resolve("own/clients/bob/key.pem");
        PrivateKey other = PrivateKeys.generateEcdsa().getPrivate();
        Map<String, String> keys = Map.of(
                "does not match", PrivateKeys.encode(other),
                "is encrypted", PrivateKeys.encode(other, "secret".toCharArray(), new SecureRandom()),
                "no PEM block", "",
                "too large", "x".repeat(2 << 20));
        for (var each : keys.entrySet()) {
            Files.delete(key);
            Files.writeString(key, each.getValue());
            assertThatThrownBy(() -> connect("own/clients/bob", "oak", "TLSv1.3"))
                    .hasMessageContaining(each.getKey());
        }
    }

    private static char connect(String files, String name, String protocol) throws Exception {
        try (var server = listen(protocol, false);
                EngineConnection connection = dial(server, files, name)) {
            connection.output().write('!');
            return (char) connection.input().read();
        }
    }

    private static EngineConnection dial(SSLServerSocket server, String files, String name) throws IOException {
        DaemonTls tls = new DaemonTls(directory.resolve(files), DaemonTls.Verification.CA_FILE);
        tls.preload();
        return tls.connect(() -> new Socket(server.getInetAddress(), server.getLocalPort()), name);
    }

    /** Echoes its input, and then sends "!". It supports only P-256, which is not the client's first choice. */
    private static SSLServerSocket listen(String protocol, boolean verifiesClients) throws Exception {
        return listen(directory.resolve("own/machines/oak"), protocol, verifiesClients);
    }

    private static SSLServerSocket listen(Path oak, String protocol, boolean verifiesClients) throws Exception {
        TlsIdentity identity = new TlsIdentity(
                TlsMaterial.load(oak.resolve("ca.pem"), oak.resolve("server-cert.pem"), oak.resolve("server-key.pem")),
                InstantSource.system());
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {identity.keyManager()}, new TrustManager[] {identity.clientTrust()}, null);
        var server = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 5, InetAddress.getLoopbackAddress());
        SSLParameters parameters = server.getSSLParameters();
        parameters.setProtocols(new String[] {protocol});
        parameters.setNamedGroups(new String[] {"secp256r1"});
        parameters.setNeedClientAuth(verifiesClients);
        server.setSSLParameters(parameters);
        Thread.startVirtualThread(() -> {
            while (!server.isClosed()) {
                try (Socket client = server.accept()) {
                    client.setTcpNoDelay(true);
                    client.getInputStream().transferTo(client.getOutputStream());
                    client.getOutputStream().write('!');
                } catch (IOException _) {
                    // The test checks the client's side.
                }
            }
        });
        return server;
    }

    private static void skep(String... arguments) {
        PrintWriter out = new PrintWriter(Writer.nullWriter());
        CommandContext terminal = new CommandContext(out, out, Map.of(), InstantSource.system(), _ -> new char[0]);
        assertThat(Main.run(terminal, arguments)).isZero();
    }
}
