package io.skep.certs.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.Openssl;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.x509.PeerRejectedException;
import io.skep.certs.x509.PeerRejection;
import io.skep.wire.NodeRole;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TlsIdentityTest {
    private final Instant now = Instant.now();
    private static final InstantSource CLOCK = InstantSource.system();

    private final RootCertificateAuthority authority = RootCertificateAuthority.create(now.minus(Duration.ofHours(9)));

    @TempDir
    private Path directory;

    private NodeCredentials issue(RootCertificateAuthority by, NodeRole role, Instant at) throws CredentialException {
        CertificateRequest request = CertificateRequest.generate();
        ByteString chain = by.sign(request.pem(), new NodeIdentity("n", role, "c"), Duration.ofHours(2), at);
        return NodeCredentials.accept(by.trustRoot(), chain, request, at);
    }

    private TlsIdentity identity(NodeRole role) throws CredentialException {
        return new TlsIdentity(TlsMaterial.of(issue(authority, role, now)), CLOCK);
    }

    private static SSLContext context(KeyManager keys, TrustManager trust) throws Exception {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(new KeyManager[] {keys}, new TrustManager[] {trust}, null);
        return context;
    }

    /** The outcome of a handshake on each side: a session or a failure. */
    private record Handshake(
            @Nullable SSLSession server, @Nullable Throwable serverFailure) {}

    /** One real connection over loopback; the server demands a client certificate. */
    private static Handshake meet(SSLContext server, SSLContext client, String protocol) throws Exception {
        try (SSLServerSocket listener =
                (SSLServerSocket) server.getServerSocketFactory().createServerSocket()) {
            listener.setNeedClientAuth(true);
            listener.setEnabledProtocols(new String[] {protocol});
            listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            CompletableFuture<SSLSession> accepted = new CompletableFuture<>();
            Thread.ofVirtual().start(() -> {
                try (SSLSocket socket = (SSLSocket) listener.accept()) {
                    socket.startHandshake();
                    socket.getOutputStream().write(1);
                    accepted.complete(socket.getSession());
                } catch (IOException e) {
                    accepted.completeExceptionally(e);
                }
            });
            try (SSLSocket socket = (SSLSocket)
                    client.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), listener.getLocalPort())) {
                socket.startHandshake();
                try (InputStream in = socket.getInputStream()) {
                    in.read();
                }
            } catch (IOException e) {
                // Either side may notice first; the server's view is what is asserted.
                assertThat(e).isNotNull();
            }
            try {
                return new Handshake(accepted.get(20, TimeUnit.SECONDS), null);
            } catch (ExecutionException e) {
                return new Handshake(null, e.getCause());
            }
        }
    }

    private static PeerRejection.Reason refusal(Handshake meeting) {
        assertThat(meeting.serverFailure()).as("the server's failure").isNotNull();
        return PeerRejection.of(Objects.requireNonNull(meeting.serverFailure()))
                .orElseThrow(() -> new AssertionError("no reason", meeting.serverFailure()));
    }

    private SSLContext managerContext() throws Exception {
        TlsIdentity manager = identity(NodeRole.MANAGER);
        return context(manager.keyManager(), manager.clientTrust());
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void nodesOfOneSwarmConnect(String protocol) throws Exception {
        TlsIdentity worker = identity(NodeRole.WORKER);

        Handshake meeting =
                meet(managerContext(), context(worker.keyManager(), worker.serverTrust("swarm-manager")), protocol);

        SSLSession session = Objects.requireNonNull(meeting.server());
        assertThat(NodeIdentity.of((X509Certificate) session.getPeerCertificates()[0])
                        .role())
                .isEqualTo(NodeRole.WORKER);
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void everyRejectionHasAReason(String protocol) throws Exception {
        RootCertificateAuthority foreign = RootCertificateAuthority.create(now);
        TlsIdentity server = identity(NodeRole.MANAGER);
        SSLContext serverContext = context(server.keyManager(), server.clientTrust());
        TrustManager trusting = TlsIdentity.unverifiedServerTrust();
        TlsIdentity none = new TlsIdentity(TlsMaterial.anonymous(authority.trustRoot()), CLOCK);
        TlsIdentity stranger = new TlsIdentity(TlsMaterial.of(issue(foreign, NodeRole.WORKER, now)), CLOCK);
        TlsIdentity late = new TlsIdentity(
                TlsMaterial.of(issue(authority, NodeRole.WORKER, now.minus(Duration.ofHours(4)))), CLOCK);
        TlsIdentity early = new TlsIdentity(
                TlsMaterial.of(issue(authority, NodeRole.WORKER, now.plus(Duration.ofHours(4)))), CLOCK);

        assertThat(refusal(meet(serverContext, context(none.keyManager(), trusting), protocol))
                        .rejection())
                .isEqualTo(PeerRejection.MISSING);
        assertThat(refusal(meet(serverContext, context(stranger.keyManager(), trusting), protocol)))
                .satisfies(reason -> {
                    assertThat(reason.rejection()).isEqualTo(PeerRejection.UNKNOWN_ISSUER);
                    assertThat(reason.message()).contains("CN=n,OU=swarm-worker,O=c", "CN=swarm-ca");
                });
        assertThat(refusal(meet(serverContext, context(late.keyManager(), trusting), protocol))
                        .rejection())
                .isEqualTo(PeerRejection.EXPIRED);
        assertThat(refusal(meet(serverContext, context(early.keyManager(), trusting), protocol))
                        .rejection())
                .isEqualTo(PeerRejection.NOT_YET_VALID);
    }

    @Test
    void nodesIgnoreNotBeforeButEnforceExpiry() throws Exception {
        TlsMaterial own = TlsMaterial.of(issue(authority, NodeRole.MANAGER, now));
        X509Certificate[] future = chain(now.plus(Duration.ofDays(400)));
        X509Certificate[] expired = chain(now.minus(Duration.ofHours(4)));

        TlsIdentity.ofNode(own, CLOCK).clientTrust().checkClientTrusted(future, "EC");
        TlsIdentity.ofNode(own, InstantSource.fixed(Instant.EPOCH))
                .clientTrust()
                .checkClientTrusted(chain(now), "EC");
        assertThatThrownBy(() -> TlsIdentity.ofNode(own, CLOCK).clientTrust().checkClientTrusted(expired, "EC"))
                .hasMessageContaining("expired on");
    }

    @Test
    void serverWithSlowClockAcceptsNewerButNotExpiredClients() throws Exception {
        TlsIdentity server = new TlsIdentity(
                TlsMaterial.of(issue(authority, NodeRole.MANAGER, now)), InstantSource.fixed(Instant.EPOCH));
        X509Certificate[] expired = chain(now.minus(Duration.ofHours(4)));

        server.clientTrust().checkClientTrusted(chain(now.plus(Duration.ofDays(3))), "EC");
        assertThatThrownBy(() -> server.clientTrust().checkClientTrusted(expired, "EC"))
                .hasMessageContaining("expired on");
    }

    private X509Certificate[] chain(Instant issued) throws CredentialException {
        return issue(authority, NodeRole.WORKER, issued).chain().toArray(X509Certificate[]::new);
    }

    @Test
    void workerCannotImpersonateManager() throws Exception {
        TlsIdentity worker = identity(NodeRole.WORKER);
        X509Certificate[] workerChain = worker.current().chain().toArray(X509Certificate[]::new);
        X509Certificate[] managerChain =
                identity(NodeRole.MANAGER).current().chain().toArray(X509Certificate[]::new);

        worker.serverTrust("swarm-manager").checkServerTrusted(managerChain, "EC");
        worker.serverTrust("Swarm-CA").checkServerTrusted(managerChain, "EC");
        assertThatThrownBy(() -> worker.serverTrust("swarm-manager").checkServerTrusted(workerChain, "EC"))
                .isInstanceOfSatisfying(
                        PeerRejectedException.class,
                        e -> assertThat(e.rejection()).isEqualTo(PeerRejection.WRONG_NAME));
        assertThatThrownBy(() -> worker.clientTrust().checkServerTrusted(managerChain, "EC"))
                .hasMessageContaining("opposite TLS role");
        assertThatThrownBy(() -> TlsIdentity.unverifiedServerTrust().checkClientTrusted(workerChain, "EC"))
                .hasMessageContaining("must be verified");
    }

    @Test
    void replacedMaterialAppliesToNextHandshake() throws Exception {
        TlsIdentity server = identity(NodeRole.MANAGER);
        SSLContext serverContext = context(server.keyManager(), server.clientTrust());
        RootCertificateAuthority other = RootCertificateAuthority.create(now);
        TlsIdentity stranger = new TlsIdentity(TlsMaterial.of(issue(other, NodeRole.WORKER, now)), CLOCK);
        SSLContext strangerContext = context(stranger.keyManager(), stranger.serverTrust("swarm-manager"));
        assertThat(meet(serverContext, strangerContext, "TLSv1.3").server()).isNull();

        server.replace(TlsMaterial.of(issue(other, NodeRole.MANAGER, now)));

        assertThat(meet(serverContext, strangerContext, "TLSv1.3").server()).isNotNull();
    }

    @Test
    void replacementDuringHandshakeKeepsKeyAndChainPaired() throws Exception {
        TlsIdentity identity = identity(NodeRole.MANAGER);
        TlsMaterial first = identity.current();
        String alias = identity.keyManager().chooseEngineServerAlias("EC", null, null);

        identity.replace(TlsMaterial.of(issue(authority, NodeRole.MANAGER, now)));

        assertThat(identity.keyManager().getCertificateChain(alias)).containsExactlyElementsOf(first.chain());
        assertThat(identity.keyManager().getPrivateKey(alias)).isEqualTo(first.privateKey());
        assertThat(identity.keyManager().chooseEngineServerAlias("EC", null, null))
                .isNotEqualTo(alias);
        assertThat(identity.keyManager().chooseEngineServerAlias("RSA", null, null))
                .isNull();
    }

    @Test
    void oldAndNewNodesConnectDuringRotation() throws Exception {
        RootCertificateAuthority next = RootCertificateAuthority.create(now);
        RootCertificateAuthority rotating = authority.rotatingTo(next, authority.crossSign(next.trustRoot()));
        TlsIdentity moved = new TlsIdentity(TlsMaterial.of(issue(rotating, NodeRole.WORKER, now)), CLOCK);
        TlsIdentity finished = new TlsIdentity(TlsMaterial.of(issue(next, NodeRole.MANAGER, now)), CLOCK);

        assertThat(meet(managerContext(), context(moved.keyManager(), moved.serverTrust("swarm-manager")), "TLSv1.3")
                        .server())
                .isNotNull();
        assertThat(meet(
                                context(finished.keyManager(), finished.clientTrust()),
                                context(moved.keyManager(), TlsIdentity.unverifiedServerTrust()),
                                "TLSv1.3")
                        .server())
                .isNotNull();
    }

    /** The commands of Docker's page "Protect the Docker daemon socket", without its passphrase. */
    private void makeCertificatesAsDockerDocuments() throws Exception {
        Openssl.run(directory, "genrsa", "-aes256", "-passout", "pass:x", "-out", "ca-key.pem", "4096");
        Openssl.run(
                directory,
                "req",
                "-new",
                "-x509",
                "-days",
                "365",
                "-key",
                "ca-key.pem",
                "-passin",
                "pass:x",
                "-sha256",
                "-subj",
                "/C=DE/O=Home/CN=host",
                "-out",
                "ca.pem");
        Openssl.run(directory, "genrsa", "-out", "server-key.pem", "4096");
        Openssl.run(
                directory,
                "req",
                "-subj",
                "/CN=host",
                "-sha256",
                "-new",
                "-key",
                "server-key.pem",
                "-out",
                "server.csr");
        Files.writeString(
                directory.resolve("extfile.cnf"),
                "subjectAltName = DNS:host,IP:10.10.10.20,IP:127.0.0.1\nextendedKeyUsage = serverAuth\n");
        Openssl.run(
                directory,
                "x509",
                "-req",
                "-days",
                "365",
                "-sha256",
                "-in",
                "server.csr",
                "-CA",
                "ca.pem",
                "-CAkey",
                "ca-key.pem",
                "-passin",
                "pass:x",
                "-CAcreateserial",
                "-out",
                "server-cert.pem",
                "-extfile",
                "extfile.cnf");
        Openssl.run(directory, "genrsa", "-out", "key.pem", "4096");
        Openssl.run(directory, "req", "-subj", "/CN=client", "-new", "-key", "key.pem", "-out", "client.csr");
        Files.writeString(directory.resolve("extfile-client.cnf"), "extendedKeyUsage = clientAuth\n");
        Openssl.run(
                directory,
                "x509",
                "-req",
                "-days",
                "365",
                "-sha256",
                "-in",
                "client.csr",
                "-CA",
                "ca.pem",
                "-CAkey",
                "ca-key.pem",
                "-passin",
                "pass:x",
                "-CAcreateserial",
                "-out",
                "cert.pem",
                "-extfile",
                "extfile-client.cnf");
    }

    @Test
    void acceptsCertificatesFromDockerDocumentation() throws Exception {
        makeCertificatesAsDockerDocuments();
        TlsIdentity server = new TlsIdentity(
                TlsMaterial.load(
                        directory.resolve("ca.pem"),
                        directory.resolve("server-cert.pem"),
                        directory.resolve("server-key.pem")),
                CLOCK);
        TlsIdentity client = new TlsIdentity(
                TlsMaterial.load(
                        directory.resolve("ca.pem"), directory.resolve("cert.pem"), directory.resolve("key.pem")),
                CLOCK);
        TlsIdentity swapped = new TlsIdentity(server.current(), CLOCK);
        SSLContext serverContext = context(server.keyManager(), server.clientTrust());

        for (String protocol : List.of("TLSv1.2", "TLSv1.3")) {
            assertThat(meet(serverContext, context(client.keyManager(), client.serverTrust("host")), protocol)
                            .server())
                    .isNotNull();
        }
        assertThat(refusal(meet(
                                serverContext,
                                context(swapped.keyManager(), TlsIdentity.unverifiedServerTrust()),
                                "TLSv1.3"))
                        .rejection())
                .as("a server's certificate does not pass for a client's")
                .isEqualTo(PeerRejection.WRONG_PURPOSE);
        assertThatThrownBy(() ->
                        TlsMaterial.load(null, directory.resolve("server-cert.pem"), directory.resolve("key.pem")))
                .hasMessageContaining("does not match certificate");
        Path reversed = directory.resolve("reversed.pem");
        Files.writeString(
                reversed,
                Files.readString(directory.resolve("ca.pem")) + Files.readString(directory.resolve("server-cert.pem")));
        assertThatThrownBy(() -> TlsMaterial.load(null, reversed, directory.resolve("server-key.pem")))
                .hasMessageStartingWith(
                        "the certificates in " + reversed + " are in the wrong order: certificate 2, \"CN=");
        assertThatThrownBy(() -> TlsMaterial.load(null, directory.resolve("ca.pem"), directory.resolve("ca-key.pem")))
                .hasMessageContaining("is encrypted");
        assertThatThrownBy(() -> TlsMaterial.load(null, directory.resolve("no.pem"), directory.resolve("key.pem")))
                .hasMessageContaining("no.pem does not exist");
    }
}
