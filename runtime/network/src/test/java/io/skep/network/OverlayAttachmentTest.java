package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.common.EngineEvent;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkIpamConfig;
import io.skep.engine.record.NetworkRecord;
import io.skep.gossip.Gossip;
import io.skep.network.overlay.NodeNetworkConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Standalone containers on an attachable overlay network, on a node whose managers are a fake. */
@Timeout(120)
@Tag("privileged")
final class OverlayAttachmentTest implements SwarmNetworkAttacher {
    private static final NetworkRecord SHOP = NetworkRecord.newBuilder()
            .setId("5".repeat(25))
            .setName("shop")
            .setDriver("overlay")
            .setScope(Networks.SCOPE_SWARM)
            .setIpam(NetworkIpam.newBuilder()
                    .addConfig(NetworkIpamConfig.newBuilder()
                            .setSubnet("10.0.1.0/24")
                            .setGateway("10.0.1.1")))
            .putOptions("com.docker.network.driver.overlay.vxlanid_list", "4097")
            .build();

    private final Set<String> attachments = new HashSet<>();
    private String nextAddress = "";
    private TestEngineHost engine;

    @Override
    public boolean isInSwarm() {
        return true;
    }

    @Override
    public boolean hasNetwork(String name) {
        return name.equals(SHOP.getName());
    }

    @Override
    public SwarmAttachment attach(String network, String container, EndpointSettings requested) {
        attachments.add(container);
        return new SwarmAttachment(
                SHOP,
                requested.toBuilder()
                        .setIpamConfig(EndpointIpamConfig.newBuilder().setIpv4Address(nextAddress))
                        .build());
    }

    @Override
    public boolean detach(String container, String networkId) {
        return attachments.remove(container);
    }

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        engine = new TestEngineHost(directory);
        joinSwarm();
    }

    private void joinSwarm() throws IOException {
        engine.networks().attacher(this);
        InetAddress address = Subnet.address("192.0.2.1");
        List<Gossip.Key> keys = List.of(new Gossip.Key(ByteString.copyFromUtf8("0123456789abcdef"), 1));
        NodeNetworkConfig config = new NodeNetworkConfig(
                "node",
                address,
                address,
                address,
                0,
                keys,
                List.of(),
                List.of(),
                engine.networks().gatewayBridgeLink(),
                null,
                null);
        // Gossip opens its sockets in the caller's namespace.
        engine.host().run(() -> {
            engine.networks().cluster().configure(config);
            return true;
        });
    }

    @AfterEach
    void stop() throws IOException {
        try (TestEngineHost _ = engine) {
            engine.shutDown();
        }
    }

    private TestContainer run(String name, String address) {
        nextAddress = address;
        TestContainer container = engine.create(ContainerRecord.newBuilder()
                .setName(name)
                .setHostConfig(HostConfig.newBuilder().setNetworkMode("shop")));
        container.start();
        return container;
    }

    private static String lookUp(TestContainer client, String name) throws IOException {
        return TestHosts.sh(client.namespace(), "busybox nslookup -type=a " + name + " 127.0.0.11 || true");
    }

    @Test
    void networkExistsWhileItHasContainers() throws IOException {
        TestContainer web = run("web", "10.0.1.5");
        TestContainer db = run("db", "10.0.1.6");
        assertThat(web.record().getEndpointsMap()).containsOnlyKeys("shop");
        assertThat(TestHosts.pings(web.namespace(), "10.0.1.6")).isTrue();
        assertThat(TestHosts.pings(web.namespace(), "192.0.2.2"))
                .as("egress through the gateway bridge")
                .isTrue();
        assertThat(lookUp(web, "db")).contains("10.0.1.6");
        db.rename("database");
        assertThat(lookUp(web, "database")).contains("10.0.1.6");
        assertThat(lookUp(web, "db")).doesNotContain("10.0.1.6");
        assertThat(engine.networking().differences(List.of())).isEmpty();

        db.stop();
        assertThat(attachments).containsExactly(web.id());
        web.stop();
        assertThat(attachments).isEmpty();
        assertThat(engine.events().stream()
                        .filter(each -> each.id().equals(SHOP.getId()))
                        .map(EngineEvent::action))
                .containsExactly("create", "connect", "connect", "disconnect", "disconnect", "destroy");
    }

    @Test
    void gatewayBridgeIsAttachedOnlyWhileNoOtherNetworkHasAGateway() throws IOException {
        TestContainer web = run("web", "10.0.1.5");
        engine.networks().create(CreateNetwork.newBuilder().setName("local").build());
        web.connect("local", EndpointSettings.getDefaultInstance());
        assertThat(engine.networks().gatewayBridgeAddress(web.id())).isEmpty();
        assertThat(TestHosts.pings(web.namespace(), "192.0.2.2")).isTrue();
        web.disconnect("local");
        assertThat(engine.networks().gatewayBridgeAddress(web.id())).isPresent();
        assertThat(TestHosts.pings(web.namespace(), "192.0.2.2")).isTrue();
    }

    @Test
    void failedStartReleasesItsAttachment() {
        TestContainer web = run("web", "10.0.1.5");
        assertThatThrownBy(() -> run("duplicate", "10.0.1.5")).hasMessage("Address already in use");
        assertThatThrownBy(() -> run("unallocated", "")).hasMessageContaining("allocated no address");
        assertThat(attachments).containsExactly(web.id());
        assertThat(engine.networks().inspect("shop").getContainersMap()).containsOnlyKeys(web.id());
    }
}
