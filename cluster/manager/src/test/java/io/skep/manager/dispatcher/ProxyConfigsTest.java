package io.skep.manager.dispatcher;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterNames;
import io.skep.wire.Node;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ServedCertificate;
import io.skep.wire.Service;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProxyConfigsTest {
    private final Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
    private final ProxyConfigs configs = new ProxyConfigs();

    @Test
    void onlyNodesThatRunTheProxyGetItsConfiguration() {
        Node current = addNode("oak");
        assertThat(configs.of(transaction.state(), current)).isNull();
        enable("");
        ProxyConfig config = configs.of(transaction.state(), current);

        assertThat(configs.of(transaction.state(), current)).isNotNull().isSameAs(config);
        assertThat(configs.of(transaction.state(), Node.getDefaultInstance())).isNull();
    }

    @Test
    void anUpdateOmitsUnchangedCertificates() {
        ProxyConfig first = ProxyConfig.newBuilder()
                .addCertificates(certificate("a", "1"))
                .addCertificates(certificate("b", "1"))
                .build();
        ProxyConfig renewed =
                first.toBuilder().setCertificates(1, certificate("b", "2")).build();

        assertThat(ProxyConfigs.update(null, first).getConfig()).isEqualTo(first);
        assertThat(ProxyConfigs.update(first, first).hasConfig()).isFalse();
        assertThat(ProxyConfigs.update(first, renewed).getConfig().getCertificatesList())
                .containsExactly(certificate("a", ""), certificate("b", "2"));
    }

    @ParameterizedTest
    @CsvSource({"'', 192.0.2.5", "192.0.2.250, 192.0.2.250"})
    void lanNamesResolveToTheProxy(String floatingAddress, String expected) {
        addNode("oak");
        Node.Builder docker = Node.newBuilder().setId("elm");
        docker.getDescriptionBuilder().setHostname("elm").addAddresses("192.0.2.4");
        transaction.put(Kind.NODE, docker.build());
        enable(floatingAddress);

        ClusterNames names = LanDnsNames.of(transaction.state());
        assertThat(names.getServices(0).getOwnNamesList()).containsExactly("photos");
        assertThat(names.getServices(0).getNodesList().stream()
                        .map(index -> names.getNodes(index).getAddresses(0)))
                .containsExactly(expected);
    }

    private static ServedCertificate certificate(String id, String chain) {
        return ServedCertificate.newBuilder().setId(id).setChainPem(chain).build();
    }

    private Node addNode(String name) {
        Node.Builder node = Node.newBuilder().setId(name);
        node.getDescriptionBuilder()
                .setHostname(name)
                .addAddresses("192.0.2.5")
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "test");
        return transaction.put(Kind.NODE, node.build());
    }

    private void enable(String floatingAddress) {
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster").setFloatingAddress(floatingAddress);
        cluster.getProxyBuilder().setEnabled(true).setLanDomain("home");
        transaction.put(Kind.CLUSTER, cluster.build());
        Service.Builder service = Service.newBuilder().setId("photos");
        service.getSpecBuilder().getProxyBuilder().addHosts("photos.home").addHosts("photos.example.org");
        transaction.put(Kind.SERVICE, service.build());
    }
}
