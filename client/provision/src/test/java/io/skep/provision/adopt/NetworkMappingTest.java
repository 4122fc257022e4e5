package io.skep.provision.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks what the network front, with the subnet 172.18.0.0/16 and one container, becomes. */
final class NetworkMappingTest {
    private static final String SUBNET = "'IPAM': {'Config': [{'Subnet': '172.18.0.0/16'}]}";

    private static JsonView json(String text) throws IOException {
        return JsonView.read(text.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
    }

    private static DockerSnapshot docker(String network, String project, String variable, String address)
            throws IOException {
        return new DockerSnapshot(json("""
                {'Networks': [{'Name': 'front', 'Id': 'f1', 'Scope': 'local', %s, 'Driver': %s},
                              {'Name': 'bridge', 'Id': 'b1', 'IPAM': {'Config': [{'Subnet': '172.17.0.0/16'}]}}],
                 'Containers': [{'Name': '/web',
                   'Config': {'Labels': {'com.docker.compose.oneoff': 'False', 'com.docker.compose.project': '%s'}, 'Env': ['%s']},
                   'NetworkSettings': {'Networks': {'front': {'IPAMConfig': {'IPv4Address': '%s'}}}}}]}
                """.formatted(SUBNET, network, project, variable, address)));
    }

    private static JsonView overlay(String name, String adoptedFrom) throws IOException {
        return json("{'Name': '%s', 'Scope': 'swarm', 'Driver': 'overlay', 'Labels': {'io.skep.adopted': '%s'}, %s}"
                .formatted(name, adoptedFrom, SUBNET));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'bridge' | shop | `` | `` | `` | OVERLAY
            'null', 'ConfigOnly': true | `` | `` | `` | `` | LOCAL
            'bridge' | shop | DB=172.18.0.1:5432 | `` | `` | TIED
            'bridge' | shop | DB=172.18.0.10 | 172.18.0.10 | `` | OVERLAY
            'bridge' | shop | TRUSTED=172.18.0.1/16 | `` | `` | OVERLAY
            'bridge' | shop | `` | `` | other | RENUMBERED
            'bridge' | shop | TRUSTED=172.18.0.0/16 | `` | other | TIED
            'bridge' | shop | `` | 172.18.0.10 | other | TIED
            'bridge' | shop | `` | `` | front | BLOCKED
            'bridge', 'EnableIPv6': true | shop | `` | `` | `` | TIED
            'bridge', 'Options': {'com.docker.network.enable_ipv6': 'false'} | shop | `` | `` | `` | OVERLAY
            'bridge', 'Options': {'com.docker.network.bridge.enable_icc': 'false'} | shop | `` | `` | `` | TIED
            'bridge', 'Options': {'com.docker.network.bridge.inhibit_ipv4': 'true'} | shop | `` | `` | `` | BLOCKED
            'macvlan', 'Options': {'parent': 'eth0'} | shop | `` | `` | `` | TIED
            'weave' | shop | `` | `` | `` | BLOCKED
            """)
    void decidesByTheContainersAndTheCluster(
            String network,
            String project,
            String variable,
            String address,
            String inCluster,
            NetworkMapping.Outcome expected)
            throws IOException {
        NetworkMapping mapping = new NetworkMapping(
                docker(network, project, variable, address),
                inCluster.isEmpty() ? List.of() : List.of(overlay(inCluster, "")));

        assertThat(mapping.steps()).extracting(NetworkMapping.Step::outcome).containsExactly(expected);
    }

    @Test
    void aResumedAdoptionRecognizesItsOwnNetwork() throws IOException {
        NetworkMapping mapping =
                new NetworkMapping(docker("'bridge'", "shop", "", "172.18.0.10"), List.of(overlay("front", "f1")));

        assertThat(mapping.steps().getFirst().outcome()).isEqualTo(NetworkMapping.Outcome.OVERLAY);
    }

    @Test
    void aRenumberedNetworkStaysAmongDockersAddresses() throws IOException {
        List<JsonView> cluster = List.of(overlay("other", ""));
        NetworkMapping mapping = new NetworkMapping(docker("'bridge'", "shop", "", ""), cluster);

        assertThat(BridgeNetworks.subnets(
                        new JsonView(mapping.request(mapping.steps().getFirst(), "oak", cluster, true))))
                .containsExactly(Subnet.parse("172.17.128.0/24"));
    }
}
