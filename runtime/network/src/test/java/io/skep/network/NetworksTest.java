package io.skep.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.NetworkRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Creation, lookup and storage of networks, on a host that is a network namespace. */
@Timeout(120)
@Tag("privileged")
final class NetworksTest {
    @TempDir
    private Path directory;

    private TestEngineHost engine;

    @BeforeEach
    void start() throws IOException {
        engine = new TestEngineHost(directory);
    }

    @AfterEach
    void stop() throws IOException {
        engine.close();
    }

    private String create(String name) {
        return engine.networks().create(CreateNetwork.newBuilder().setName(name).build());
    }

    private String subnet(String network) {
        return engine.networks().inspect(network).getIpam().getConfig(0).getSubnet();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            name: ' '                                   | INVALID   | name is empty
            name: 'default'                             | FORBIDDEN | predefined default network
            name: 'container:x'                         | INVALID   | is reserved
            driver: 'host'                              | FORBIDDEN | only one instance
            driver: 'weave'                             | NOT_FOUND | could not find plugin weave
            ingress: true                               | INVALID   | can only be global
            scope: 'global'                             | INVALID   | invalid network scope
            config_from {network: 'bridge'}             | FORBIDDEN | expected a config-only network
            ipam {driver: 'dhcp'}                       | NOT_FOUND | only the default IPAM driver
            ipam {config {gateway: '10.1.0.1'}}         | INVALID   | requires a subnet
            ipam {config {subnet: '10.1.0.0'}}          | INVALID   | invalid CIDR address
            ipam {config {subnet: '10.1.0.7/24'}}       | INVALID   | it should be 10.1.0.0/24
            ipam {config {subnet: '10.1.0.0/24' ip_range: '10.1.0.0/16'}} | INVALID | invalid ip-range
            ipam {config {subnet: '10.1.0.0/24' gateway: '10.2.0.1'}}     | INVALID | invalid gateway
            ipam {config {subnet: '10.1.0.0/24' auxiliary_addresses {key: 'a' value: '10.2.0.1'}}} | INVALID | invalid auxiliary address
            options {key: 'com.docker.network.driver.mtu' value: '65536'}              | INVALID  | invalid value for
            options {key: 'com.docker.network.bridge.enable_icc' value: 'yes'}         | INVALID  | expected true or false
            options {key: 'com.docker.network.bridge.host_binding_ipv4' value: 'here'} | INVALID  | invalid address for
            options {key: 'com.docker.network.bridge.name' value: 'skep0'}             | CONFLICT | already used by another network
            """)
    void rejectsInvalidRequestAndStoresNothing(String fields, EngineException.Kind kind, String message)
            throws IOException {
        CreateNetwork.Builder request = CreateNetwork.newBuilder().setName("shop");
        TextFormat.merge(fields, request);
        assertThatThrownBy(() -> engine.networks().create(request.build()))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(kind))
                .hasMessageContaining(message);
        assertThat(engine.networks().all())
                .extracting(NetworkRecord::getName)
                .containsExactlyInAnyOrder("bridge", "host", "none");
    }

    @Test
    void allocatesSubnetsThatNoNetworkOrRouteUses() throws IOException {
        TestHosts.sh(engine.host(), "ip route add 10.9.1.128/25 via 192.0.2.2");
        NetworkSettings defaults = NetworkSettings.DEFAULT;
        engine.restart(new NetworkSettings(
                List.of(NetworkSettings.Pool.of("10.9.0.0/22", 24)),
                defaults.bridge(),
                defaults.forwarding(),
                List.of(),
                Map.of(),
                List.of(),
                List.of(),
                List.of(),
                NetworkSettings.Ipv6Relay.ALL_CLIENTS));
        assertThat(Stream.of("a", "b", "c").map(name -> subnet(create(name))))
                .containsExactly("10.9.0.0/24", "10.9.2.0/24", "10.9.3.0/24");
        assertThatThrownBy(() -> create("d")).hasMessage("all predefined address pools have been fully subnetted");
        engine.networks().remove("b");
        assertThat(subnet(create("d"))).isEqualTo("10.9.2.0/24");
    }

    @Test
    void defaultBridgeKeepsItsIdAndMovesAwayFromANewRoute() throws IOException {
        NetworkRecord before = engine.networks().inspect("bridge");
        engine.restart(NetworkSettings.DEFAULT);
        assertThat(engine.networks().inspect("bridge")).isEqualTo(before);
        TestHosts.sh(engine.host(), "ip route add " + subnet("bridge") + " via 192.0.2.2");
        engine.restart(NetworkSettings.DEFAULT);
        assertThat(subnet(before.getId())).isEqualTo("172.25.0.0/16");
    }

    @Test
    void corruptRecordDoesNotHideOtherNetworks() throws IOException {
        NetworkRecord shop = engine.networks().inspect(create("shop"));
        Files.write(directory.resolve("networks/corrupt.pb"), new byte[] {(byte) 0xff});
        engine.restart(NetworkSettings.DEFAULT);
        assertThat(engine.networks().inspect("shop")).isEqualTo(shop);
    }

    @Test
    void nameWinsOverIdPrefixAndAmbiguousPrefixIsRejected() {
        Networks networks = engine.networks();
        networks.ensure(
                "abc1".repeat(16), CreateNetwork.newBuilder().setName("one").build());
        networks.ensure(
                "abc2".repeat(16), CreateNetwork.newBuilder().setName("abc1").build());
        assertThat(networks.inspect("abc1").getName()).isEqualTo("abc1");
        assertThat(networks.inspect("abc1a").getName()).isEqualTo("one");
        assertThatThrownBy(() -> networks.inspect("abc")).hasMessageContaining("is ambiguous (2 matches");
        assertThatThrownBy(() -> networks.inspect("")).hasMessageContaining("not found");
        assertThat(networks.prune(_ -> true))
                .as("swarm networks are not pruned")
                .isEmpty();
    }
}
