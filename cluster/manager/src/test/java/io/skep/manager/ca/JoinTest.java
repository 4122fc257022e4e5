package io.skep.manager.ca;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.atIndex;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.manager.FakeDockerWorker;
import io.skep.manager.Manager;
import io.skep.manager.TestCluster;
import io.skep.wire.CAGrpc;
import io.skep.wire.GetUnlockKeyRequest;
import io.skep.wire.HealthCheckRequest;
import io.skep.wire.HealthCheckResponse;
import io.skep.wire.HealthGrpc;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.IssueNodeCertificateRequest;
import io.skep.wire.Node;
import io.skep.wire.NodeCertificateStatusRequest;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.RemoveNodeRequest;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests certificate issuance and RPC authorization. */
class JoinTest {
    private TestCluster cluster;
    private Manager manager;
    private FakeDockerWorker worker;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        cluster = new TestCluster(directory, "127.0.0.1", Duration.ofSeconds(5));
        manager = cluster.bootstrap();
        worker = worker();
    }

    @AfterEach
    void stop() {
        worker.close();
        cluster.close();
    }

    private FakeDockerWorker worker() {
        return new FakeDockerWorker(cluster.address(manager), cluster.root.trustRoot());
    }

    @Test
    void dockerWorkerJoins() throws Exception {
        ByteString root = worker.downloadRoot();
        JoinToken token = JoinToken.parse(TestCluster.workerToken(manager));
        assertThat(token.matches(TrustRoot.parse(root))).isTrue();

        worker.join(TestCluster.workerToken(manager));

        NodeIdentity identity =
                NodeIdentity.of(worker.identity().current().chain().getFirst());
        assertThat(identity).isEqualTo(new NodeIdentity(worker.nodeId(), NodeRole.WORKER, cluster.clusterId));
        Node node = TestCluster.node(manager, worker.nodeId());
        assertThat(node.getRole()).isEqualTo(NodeRole.WORKER);
        assertThat(node.getSpec().getMembership()).isEqualTo(NodeSpec.Membership.ACCEPTED);
        assertThat(node.getCertificate().getStatus().getState()).isEqualTo(IssuanceStatus.State.ISSUED);
    }

    @Test
    void retriedJoinCreatesOneNode() {
        IssueNodeCertificateRequest.Builder request = IssueNodeCertificateRequest.newBuilder()
                .setToken(TestCluster.workerToken(manager))
                .setCsr(CertificateRequest.generate().pem());
        String first = issue(request);

        assertThat(issue(request)).isEqualTo(first);
        assertThat(issue(request.setCsr(CertificateRequest.generate().pem()))).isNotEqualTo(first);
        assertFails(() -> issue(request.setToken("SWMTKN-1-wrong")), Status.Code.INVALID_ARGUMENT, "valid join token");
    }

    private String issue(IssueNodeCertificateRequest.Builder request) {
        return worker.anonymous().issueNodeCertificate(request.build()).getNodeId();
    }

    @Test
    void theTokenIsChecked() {
        assertFails(
                () -> worker.join("SWMTKN-1-wrong"),
                Status.Code.INVALID_ARGUMENT,
                "A valid join token is necessary to join this cluster");
    }

    @Test
    void rejectsRequestWithoutCsr() {
        assertFails(
                () -> worker.anonymous().issueNodeCertificate(IssueNodeCertificateRequest.getDefaultInstance()),
                Status.Code.INVALID_ARGUMENT,
                "certificate signing request");
    }

    @Test
    void rejectsDockerEngineAsManagerWithReason() {
        String token = TestCluster.managerToken(manager);
        assertFails(() -> worker.join(token), Status.Code.FAILED_PRECONDITION, "only Skep nodes can");
    }

    @Test
    void aSkepNodeWithTheManagerTokenGetsAManagersCertificate() throws Exception {
        worker.asSkep().join(TestCluster.managerToken(manager));
        assertThat(NodeIdentity.of(worker.identity().current().chain().getFirst())
                        .isManager())
                .isTrue();
        assertThat(CAGrpc.newBlockingStub(worker.channel())
                        .getUnlockKey(GetUnlockKeyRequest.getDefaultInstance())
                        .getUnlockKey())
                .isEmpty();
        assertThat(HealthGrpc.newBlockingStub(worker.channel())
                        .check(HealthCheckRequest.newBuilder()
                                .setService("Raft")
                                .build())
                        .getStatus())
                .isEqualTo(HealthCheckResponse.ServingStatus.SERVING);
    }

    @Test
    void renewalNeedsNoTokenAndKeepsTheNode() throws Exception {
        worker.join(TestCluster.workerToken(manager));
        var before = worker.identity().current().chain().getFirst();
        worker.renew();
        assertThat(worker.identity().current().chain().getFirst()).isNotEqualTo(before);
        assertThat(manager.localState().nodes().size()).isEqualTo(2);
    }

    /** Docker Engine 20.10 offers no ALPN protocol once it has renewed its certificate. */
    @Test
    void acceptsClientWithoutAlpn() throws Exception {
        worker.join(TestCluster.workerToken(manager));
        TlsIdentity identity = worker.identity();
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(
                new KeyManager[] {identity.keyManager()},
                new TrustManager[] {identity.serverTrust(NodeIdentity.MANAGER_NAME)},
                null);
        try (Socket socket = context.getSocketFactory().createSocket("127.0.0.1", manager.port())) {
            socket.getOutputStream()
                    .write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0".getBytes(StandardCharsets.ISO_8859_1));
            byte[] answer = socket.getInputStream().readNBytes(9);
            assertThat(answer).as("a frame of settings").hasSize(9).contains((byte) 4, atIndex(3));
        }
    }

    @Test
    void invalidCsrFailsPermanently() {
        var issued = worker.anonymous()
                .issueNodeCertificate(IssueNodeCertificateRequest.newBuilder()
                        .setCsr(ByteString.copyFromUtf8("no certificate request"))
                        .setToken(TestCluster.workerToken(manager))
                        .build());
        var status = worker.anonymous()
                .nodeCertificateStatus(NodeCertificateStatusRequest.newBuilder()
                        .setNodeId(issued.getNodeId())
                        .build());
        assertThat(status.getStatus().getState()).isEqualTo(IssuanceStatus.State.FAILED);
        assertThat(status.getStatus().getErr()).contains("certificate request");
    }

    @Test
    void rejectsCertificateStatusOfUnknownNode() {
        assertFails(
                () -> worker.anonymous()
                        .nodeCertificateStatus(NodeCertificateStatusRequest.newBuilder()
                                .setNodeId("nobody")
                                .build()),
                Status.Code.NOT_FOUND,
                "nobody");
    }

    @Test
    void protectedRpcsRequireCertificate() {
        assertFails(
                () -> CAGrpc.newBlockingStub(worker.anonymous().getChannel())
                        .getUnlockKey(GetUnlockKeyRequest.getDefaultInstance()),
                Status.Code.PERMISSION_DENIED,
                "no client certificates in request");
    }

    @Test
    void deniesManagerRpcsToWorkers() throws Exception {
        worker.join(TestCluster.workerToken(manager));
        assertFails(
                () -> CAGrpc.newBlockingStub(worker.channel()).getUnlockKey(GetUnlockKeyRequest.getDefaultInstance()),
                Status.Code.PERMISSION_DENIED,
                "unauthorized peer role: swarm-worker");
    }

    @Test
    void handshakeFailsWithForeignRoot() throws Exception {
        RootCertificateAuthority foreign = RootCertificateAuthority.create(Instant.now());
        var stranger = TestCluster.identity(
                foreign, new NodeIdentity(TestCluster.IDS.nextId(), NodeRole.WORKER, cluster.clusterId));
        stranger.replace(new TlsMaterial(
                cluster.root.trustRoot().certificates(),
                stranger.current().chain(),
                stranger.current().privateKey()));
        worker.with("stranger", stranger);
        assertThatThrownBy(() -> worker.heartbeat("any"))
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        e -> assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.UNAVAILABLE));
    }

    @Test
    void rejectsCertificateOfAnotherCluster() throws Exception {
        worker.with(
                "guest",
                TestCluster.identity(cluster.root, new NodeIdentity("guest", NodeRole.WORKER, "another-cluster")));
        assertFails(
                () -> worker.heartbeat("any"),
                Status.Code.PERMISSION_DENIED,
                "remote certificate not part of organization: " + cluster.clusterId);
    }

    @Test
    void rejectsRemovedNode() throws Exception {
        worker.join(TestCluster.workerToken(manager));
        manager.execute(TestCluster.command()
                .setRemoveNode(RemoveNodeRequest.newBuilder()
                        .setNodeId(worker.nodeId())
                        .setForce(true))
                .build());
        assertFails(
                () -> worker.heartbeat("any"),
                Status.Code.PERMISSION_DENIED,
                "node " + worker.nodeId() + " was removed from swarm");
        // The old certificate is no longer accepted, so the node needs a join token.
        assertFails(
                () -> worker.renew(),
                Status.Code.INVALID_ARGUMENT,
                "A valid join token is necessary to join this cluster");
    }

    @Test
    void expiredCertificateAllowsOnlyRenewal() throws Exception {
        worker.join(TestCluster.workerToken(manager));
        worker.with(worker.nodeId(), expired(worker.nodeId(), NodeRole.WORKER));
        assertFails(() -> worker.heartbeat("any"), Status.Code.PERMISSION_DENIED, "has expired and must be renewed");

        worker.renew();

        assertFails(() -> worker.heartbeat("any"), Status.Code.NOT_FOUND, "node not registered");
    }

    @Test
    void rejectsExpiredCertificateOfRemovedNode() throws Exception {
        worker.with("forgotten", expired("forgotten", NodeRole.MANAGER));
        assertFails(
                () -> CAGrpc.newBlockingStub(worker.channel()).getUnlockKey(GetUnlockKeyRequest.getDefaultInstance()),
                Status.Code.PERMISSION_DENIED,
                "node forgotten was removed from swarm");
        assertFails(worker::renew, Status.Code.INVALID_ARGUMENT, "A valid join token is necessary");
    }

    private TlsIdentity expired(String nodeId, NodeRole role) throws CredentialException {
        Instant lastValid = Instant.now().minusSeconds(2);
        return TestCluster.identity(
                cluster.root,
                new NodeIdentity(nodeId, role, cluster.clusterId),
                lastValid.minus(RootCertificateAuthority.MINIMUM_VALIDITY).plusSeconds(1),
                lastValid);
    }

    private static void assertFails(ThrowingCallable call, Status.Code code, String text) {
        assertThatThrownBy(call).isInstanceOfSatisfying(StatusRuntimeException.class, e -> {
            assertThat(e.getStatus().getCode()).isEqualTo(code);
            assertThat(e.getStatus().getDescription()).contains(text);
        });
    }
}
