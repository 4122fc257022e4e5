package io.skep.control.cluster;

import static io.skep.control.ControlFixtures.ids;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.Command;
import io.skep.wire.InitCluster;
import io.skep.wire.IssuanceStatus;
import io.skep.wire.IssuanceStatus.State;
import io.skep.wire.Node;
import io.skep.wire.NodeTLSInfo;
import io.skep.wire.RootCA;
import io.skep.wire.UpdateClusterRequest;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RootCaRotatorTest {
    private static final RootCertificateAuthority OLD = RootCertificateAuthority.create(ControlFixtures.START);
    private static final RootCertificateAuthority NEW = RootCertificateAuthority.create(ControlFixtures.START);
    private static final int NODES = 40;

    private final ReplicatedTestState world = new ReplicatedTestState();
    private final TestLeader leader = new TestLeader(world, ids(1));

    @BeforeEach
    void begin() {
        leader.run(Command.newBuilder()
                .setInitCluster(InitCluster.newBuilder()
                        .setCluster(Cluster.newBuilder()
                                .setId("c1")
                                .setRootCa(RootCA.newBuilder()
                                        .setCaCert(OLD.certificatePem())
                                        .setCaKey(OLD.keyPem())))
                        .setNode(node(0, OLD))));
        leader.change(transaction -> {
            for (int i = 1; i < NODES; i++) {
                transaction.put(Kind.NODE, node(i, OLD));
            }
        });
    }

    private static Node node(int number, RootCertificateAuthority issuer) {
        Node.Builder node = Node.newBuilder().setId("n" + number);
        node.getCertificateBuilder().setStatus(IssuanceStatus.newBuilder().setState(State.ISSUED));
        node.getDescriptionBuilder()
                .setTlsInfo(NodeTLSInfo.newBuilder()
                        .setCertIssuerSubject(issuer.issuerSubject())
                        .setCertIssuerPublicKey(issuer.issuerPublicKey()));
        return node.build();
    }

    private void rotate(ByteString certificate, ByteString key, long forced) {
        ClusterSpec.Builder spec = cluster().getSpec().toBuilder();
        spec.getCaConfigBuilder()
                .setSigningCaCert(certificate)
                .setSigningCaKey(key)
                .setForceRotate(forced);
        leader.run(Command.newBuilder()
                .setUpdateCluster(UpdateClusterRequest.newBuilder()
                        .setClusterId("c1")
                        .setClusterVersion(cluster().getMeta().getVersion())
                        .setSpec(spec)));
    }

    private Cluster cluster() {
        return requireNonNull(world.state().cluster());
    }

    private long asked() {
        return world.state().nodes().values().stream()
                .filter(node -> node.getCertificate().getStatus().getState() == State.ROTATE)
                .count();
    }

    @Test
    void renewsNodesInBatchesThenReplacesRoot() {
        String token = cluster().getRootCa().getJoinTokens().getWorker();
        rotate(NEW.certificatePem(), NEW.keyPem(), 1);
        assertThat(asked()).isEqualTo(RootCaRotator.BATCH);
        assertThat(cluster().getRootCa().getCaCert()).isEqualTo(OLD.certificatePem());
        leader.advance(RootCaRotator.PERIOD);
        assertThat(asked()).isEqualTo(NODES);

        leader.change(transaction -> {
            for (int i = 1; i < NODES; i++) {
                transaction.put(Kind.NODE, node(i, NEW));
            }
        });
        leader.advance(RootCaRotator.PERIOD);
        assertThat(cluster().getRootCa().hasRootRotation()).isTrue();

        leader.change(transaction -> transaction.put(Kind.NODE, node(0, NEW)));
        RootCA root = cluster().getRootCa();
        assertThat(root.hasRootRotation()).isFalse();
        assertThat(root.getCaCert()).isEqualTo(NEW.certificatePem());
        assertThat(root.getCaKey()).isEqualTo(NEW.keyPem());
        assertThat(root.getCaCertHash()).isEqualTo(NEW.trustRoot().digest());
        assertThat(root.getJoinTokens().getWorker()).isNotEqualTo(token);
        assertThat(root.getLastForcedRotation()).isEqualTo(1);
        assertThat(cluster().getSpec().getCaConfig().getSigningCaKey()).isEmpty();
    }

    @Test
    void settingOldRootCancelsRotation() {
        rotate(NEW.certificatePem(), NEW.keyPem(), 1);
        rotate(OLD.certificatePem(), OLD.keyPem(), 1);
        assertThat(cluster().getRootCa().hasRootRotation()).isFalse();
        assertThat(cluster().getRootCa().getCaCert()).isEqualTo(OLD.certificatePem());
    }
}
