package io.skep.cli.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocket;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connects to a server on loopback under various names. */
final class DaemonTlsTest {
    @TempDir
    private static Path directory;

    @BeforeAll
    static void createCertificates() {
        skep("certs", "init", "--dir=" + directory.resolve("other"));
        skep("certs", "init", "--dir=" + directory.resolve("own"));
        skep("certs", "server", "--dir=" + directory.resolve("own"), "--address=*.home.test", "oak");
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

    @Test
    void supportsTls12() throws Exception {
        assertThat(connect("own", "oak", "TLSv1.2")).isEqualTo('!');
    }

    /** Returns the first character from a server that supports only P-256, which is not the client's first choice. */
    private static char connect(String authority, String name, String protocol) throws Exception {
        Path oak = directory.resolve("own/machines/oak");
        TlsMaterial material = TlsMaterial.load(null, oak.resolve("server-cert.pem"), oak.resolve("server-key.pem"));
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {new TlsIdentity(material, InstantSource.system()).keyManager()}, null, null);
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                var server = (SSLServerSocket) context.getServerSocketFactory().createServerSocket(0, 1, loopback);
                Socket transport = new Socket(loopback, server.getLocalPort())) {
            SSLParameters parameters = server.getSSLParameters();
            parameters.setProtocols(new String[] {protocol});
            parameters.setNamedGroups(new String[] {"secp256r1"});
            server.setSSLParameters(parameters);
            var _ = threads.submit(() -> {
                try (Socket client = server.accept()) {
                    client.getOutputStream().write('!');
                    return client.getInputStream().read();
                }
            });
            DaemonTls tls = new DaemonTls(directory.resolve(authority), DaemonTls.Verification.CA_FILE);
            return (char) tls.handshake(transport, name).getInputStream().read();
        }
    }

    private static void skep(String... arguments) {
        PrintWriter out = new PrintWriter(Writer.nullWriter());
        CommandContext terminal = new CommandContext(out, out, Map.of(), InstantSource.system(), _ -> new char[0]);
        assertThat(Main.run(terminal, arguments)).isZero();
    }
}
