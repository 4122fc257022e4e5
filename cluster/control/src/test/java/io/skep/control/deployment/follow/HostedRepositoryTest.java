package io.skep.control.deployment.follow;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AcmeSettings;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The forge has the names git.home and git.example.test, port 2222 in the routing mesh, and 3000 on its node. */
class HostedRepositoryTest {
    private final Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");

    HostedRepositoryTest() {
        cluster.getProxyBuilder()
                .setEnabled(true)
                .setLanDomain("home")
                .setHttpPort(80)
                .setHttpsPort(443);
        cluster.getProxyIssuersBuilder()
                .addPrivateCasBuilder()
                .setDomain("home")
                .setCertificate(ByteString.copyFromUtf8("root"));
    }

    @Test
    void aLanNameLeadsToTheLeaderAndThenToTheOtherReadyNodes() {
        assertThat(find("https://Git.Home/shop"))
                .isEqualTo(new HostedRepository(List.of("127.0.0.1", "192.0.2.1"), "root"));
        assertThat(find("ssh://git@git.home:2222/shop"))
                .isEqualTo(new HostedRepository(List.of("192.0.2.2", "192.0.2.1"), "root"));
    }

    @Test
    void aPublicNameLeadsToTheProxyIfThatHasAPublicCertificate() {
        assertThat(find("https://git.example.test/shop")).isNull();
        cluster.getProxyIssuersBuilder().setAcme(AcmeSettings.getDefaultInstance());
        assertThat(find("https://git.example.test/shop"))
                .isEqualTo(new HostedRepository(List.of("127.0.0.1", "192.0.2.1"), ""));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "https://nas.home/shop",
                "http://git.home:3000/shop",
                "git@git.home:shop",
                "http://git.example.test/shop",
                "ssh://git@git.example.test:2222/shop",
                "file:///git.home"
            })
    void otherServersAreLeftToTheResolver(String url) {
        cluster.getProxyIssuersBuilder().setAcme(AcmeSettings.getDefaultInstance());
        assertThat(find(url)).isNull();
    }

    private @Nullable HostedRepository find(String url) {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(Kind.CLUSTER, cluster.build());
        for (int i = 1; i <= 3; i++) {
            Node.Builder node = Node.newBuilder().setId("node" + i);
            node.getStatusBuilder()
                    .setAddr("192.0.2." + i)
                    .setState(i == 3 ? NodeStatus.State.DOWN : NodeStatus.State.READY);
            node.getDescriptionBuilder()
                    .setFeatureLevel(6)
                    .getEngineBuilder()
                    .putLabels(SkepLabel.VERSION.key(), "0.4.0");
            transaction.put(Kind.NODE, node.build());
        }
        Service.Builder forge = Service.newBuilder().setId("forge");
        forge.getSpecBuilder().getAnnotationsBuilder().setName("forge");
        forge.getSpecBuilder().getProxyBuilder().addHosts("git.home").addHosts("git.example.test");
        forge.getEndpointBuilder().addPortsBuilder().setPublishedPort(2222);
        forge.getEndpointBuilder().addPortsBuilder().setPublishedPort(3000).setPublishMode(PortConfig.PublishMode.HOST);
        transaction.put(Kind.SERVICE, forge.build());
        return HostedRepository.find(transaction.commit(), GitUrl.parse(url), "node2");
    }
}
