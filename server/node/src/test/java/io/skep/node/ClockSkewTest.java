package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.agent.transport.ManagerChannels;
import io.skep.agent.transport.ManagerTransport;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.NodeCondition;
import io.skep.manager.ClusterAccess;
import io.skep.store.Consensus.Member;
import io.skep.wire.CAGrpc;
import io.skep.wire.GetRootCACertificateRequest;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A manager (host 1) and a worker (host 2) whose system clocks are wrong. */
class ClockSkewTest {
    private static final Duration FAR = Duration.ofDays(400);

    @TempDir
    private Path root;

    private TestNodes hosts;

    @BeforeEach
    void startManager() throws IOException {
        hosts = new TestNodes(root);
        hosts.start(1);
        hosts.init(1, false);
    }

    @AfterEach
    void end() {
        hosts.close();
    }

    private void join(int host, Duration offset) {
        hosts.setClock(host, offset);
        hosts.start(host);
        hosts.join(host, 1, hosts.tokens(1).getWorker());
    }

    private void reboot(int host, Duration offset) {
        hosts.stop(host);
        hosts.setClock(host, offset);
        hosts.start(host);
    }

    private List<String> clockConditions(int host) {
        return hosts.node(host).conditions().stream()
                .filter(active -> active.condition().type() == NodeCondition.Type.CLOCK_SKEW)
                .map(active -> active.condition().message())
                .toList();
    }

    private boolean isReported(int host) {
        return isReady(host, true);
    }

    private boolean isHealthy(int host) {
        return isReady(host, false);
    }

    private boolean isReady(int host, boolean withConditions) {
        Node node = hosts.tryRead(1).nodes().get(hosts.node(host).status().nodeId());
        return node != null
                && node.getStatus().getState() == NodeStatus.State.READY
                && node.getDescription().getConditionsList().stream()
                                .anyMatch(each -> each.getType().equals("clock_skew"))
                        == withConditions;
    }

    private void awaitCertificate(int host, Duration issued) throws InterruptedException {
        TestNodes.await(
                "host " + host + " has a certificate issued at " + issued.toDays() + " days from now",
                () -> hosts.certificateLeft(host).minus(issued).toDays() == 89);
    }

    @Test
    void clusterRunsWithSlowClocksAndReportsThem() throws Exception {
        join(2, Duration.ZERO);
        reboot(1, FAR.negated());
        reboot(2, FAR.multipliedBy(-50));
        join(3, FAR.negated());

        TestNodes.await("all report their clocks", () -> isReported(1) && isReported(2) && isReported(3));
        assertThat(clockConditions(1)).singleElement().asString().startsWith("the system clock is behind");
        // Issued with the stored time, so it is still valid when the clocks are set.
        awaitCertificate(3, Duration.ZERO);

        List.of(1, 2, 3).forEach(host -> hosts.setClock(host, Duration.ZERO));
        TestNodes.await("the conditions are cleared", () -> isHealthy(1) && isHealthy(2) && isHealthy(3));
    }

    @Test
    void renewsCertificatesWhenClocksJumpPastExpiry() throws Exception {
        join(2, Duration.ZERO);

        hosts.setClock(1, FAR);
        hosts.setClock(2, FAR);

        awaitCertificate(1, FAR);
        awaitCertificate(2, FAR);
    }

    @Test
    void aBootWithTheManagersClockAheadIsUndone() throws Exception {
        join(2, Duration.ZERO);
        reboot(1, FAR);
        awaitCertificate(1, FAR);
        awaitCertificate(2, FAR);
        TestNodes.await(
                "the worker sees the skew",
                () -> clockConditions(2).contains("this node's clock is about 400 days behind the managers' clock"));

        reboot(1, Duration.ZERO);

        awaitCertificate(1, Duration.ZERO);
        awaitCertificate(2, Duration.ZERO);
        TestNodes.await("both are healthy", () -> isHealthy(1) && isHealthy(2));
    }

    @Test
    void aLeaderWhoseClockJumpsAheadIsOutvoted() throws Exception {
        for (int host : List.of(2, 3)) {
            hosts.start(host);
            hosts.join(host, 1, hosts.tokens(1).getManager());
        }
        join(4, Duration.ZERO);
        ClusterAccess leader = Objects.requireNonNull(hosts.node(1).cluster());
        TestNodes.await(
                "three managers vote",
                () -> leader.members().stream().filter(Member::voter).count() == 3);

        hosts.setClock(1, FAR);
        TestNodes.await("the leader reports its clock", () -> isReported(1));
        assertThat(clockConditions(1))
                .containsExactly("this node's clock is about 400 days ahead of the managers' clock");
        assertThat(List.of(2, 3, 4)).allMatch(host -> clockConditions(host).isEmpty());

        hosts.setClock(1, Duration.ZERO);
        TestNodes.await("the condition is cleared", () -> isHealthy(1));
        assertThat(leader.read().nodes().values())
                .allMatch(node -> node.getMeta().getUpdatedAt().getSeconds()
                        < Instant.now().plusSeconds(60).getEpochSecond());
    }

    @Test
    void aWorkerWhoseClockIsAheadNamesTheCause() throws Exception {
        join(2, Duration.ZERO);
        reboot(2, FAR);
        TestNodes.await(
                "the worker sees the skew",
                () -> clockConditions(2).contains("this node's clock is about 400 days ahead of the managers' clock"));
        assertThat(hosts.node(2).status().error()).isEmpty();

        ManagerTransport.Connection connection = new ManagerChannels("test", "", InstantSource.system())
                .transport(TlsIdentity.ofNode(
                        TlsMaterial.anonymous(hosts.trustRoot(1)),
                        () -> Instant.now().plus(FAR)))
                .open(hosts.address(1));
        try {
            assertThatThrownBy(() -> CAGrpc.newBlockingStub(connection.channel())
                            .getRootCACertificate(GetRootCACertificateRequest.getDefaultInstance()))
                    .hasMessageContainingAll("rejected the manager's certificate", "expired on", "the current time is");
        } finally {
            connection.close();
        }

        hosts.setClock(2, Duration.ZERO);
        TestNodes.await("the worker is back", () -> clockConditions(2).isEmpty() && isHealthy(2));
    }
}
