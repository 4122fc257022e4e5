package io.skep.api.distribution;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.http.Router;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.registry.RegistryTable;
import io.skep.wire.Registry;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class RegistryAdminEndpointsTest {
    private final FakeNode node = new FakeNode();
    private final Router router = new Router();

    @Test
    void absentFieldsKeepTheirValue() throws Exception {
        try (FakeCluster cluster =
                FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem())) {
            node.manage(cluster, FakeCluster.MANAGER_ID, "127.0.0.1");
            new RegistryAdminEndpoints(new ClusterProvider(node), new EngineProvider(null), node.registryPeers())
                    .addTo(router);
            Registry.Builder expected = Registry.newBuilder().setEnabled(true).setPort(5000);

            assertThat(post(cluster, "{'Enabled': true, 'Port': 5000}")).isEqualTo(expected.build());
            assertThat(post(cluster, "{'KeepDays': 30}"))
                    .isEqualTo(expected.setKeepDays(30).build());
            assertThat(post(cluster, "{'Enabled': false}"))
                    .isEqualTo(expected.setEnabled(false).build());
            assertThat(post(cluster, "{'Port': 5001}"))
                    .isEqualTo(expected.setPort(5001).build());
        }
    }

    private Registry post(FakeCluster cluster, String body) {
        int status = router.handle(
                        "POST",
                        "/skep/registry",
                        new DefaultHttpHeaders().add("Content-Type", "application/json"),
                        ByteString.copyFromUtf8(body.replace('\'', '"')))
                .status();
        assertThat(status).isEqualTo(200);
        return RegistryTable.settings(cluster.read());
    }
}
