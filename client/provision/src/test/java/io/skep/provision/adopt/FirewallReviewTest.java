package io.skep.provision.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FirewallReviewTest {
    private static final String GLOBAL_ADDRESS = "2: eth0 inet6 2001:db8::1/64 scope global";

    private static FirewallReview host(String iptables, String ip6tables, String nftables, String addresses) {
        return new FirewallReview("*filter\n%s\n=== ip6tables\n*filter\n%s\n=== nftables\n%s\n=== addresses\n%s\n"
                .formatted(iptables, ip6tables, nftables, addresses)
                .replace(';', '\n'));
    }

    /** Reviews a host with one container, in the network 172.18.0.0/16. */
    private static String review(FirewallReview host, String project, boolean ipv6, String hostAddress)
            throws IOException {
        String json = """
                {'Networks': [{'Name': 'front', 'Id': 'f1', 'Scope': 'local', 'Driver': 'bridge', 'EnableIPv6': %s,
                               'IPAM': {'Config': [{'Subnet': '172.18.0.0/16'}]}}],
                 'Containers': [{'Name': '/web',
                   'Config': {'Labels': {'com.docker.compose.oneoff': 'False', 'com.docker.compose.project': '%s'}},
                   'HostConfig': {'PortBindings': {'80/tcp': [{'HostIp': '%s', 'HostPort': '8080'}]}},
                   'NetworkSettings': {'Networks': {'front': {'GlobalIPv6Address': '%s'}}}}]}
                """.formatted(ipv6, project, hostAddress, ipv6 ? "fd00::2" : "");
        DockerSnapshot docker =
                new DockerSnapshot(JsonView.read(json.replace('\'', '"').getBytes(StandardCharsets.UTF_8)));
        return String.join(
                "\n",
                (project.isEmpty()
                                ? host.ofContainers(docker.containers())
                                : host.findings(docker, new NetworkMapping(docker, List.of()).steps()))
                        .stream().map(Finding::message).toList());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            shop | -A DOCKER-USER -s 203.0.113.7/32 -i eth0 -j DROP | false
            shop | -A DOCKER-USER -d 172.16.0.0/12 -j DROP | false
            shop | -A DOCKER-USER -d 172.18.0.2/32 -j DROP | true
            shop | -A DOCKER-USER -s 172.18.0.0/16 -j DROP | true
            shop | -A DOCKER-USER -i docker0 -j DROP | true
            shop | -A DOCKER-USER -o br-0123456789ab -j DROP | true
            shop | -A DOCKER-USER -j mine;-A mine -d 172.18.0.2/32 -j ACCEPT | true
            shop | -A DOCKER -d 172.18.0.2/32 -j ACCEPT | false
            """)
    void warnsOfRulesThatNameWhatChanges(String project, String rules, boolean warns) throws IOException {
        assertThat(review(host(rules, "", "", ""), project, false, "").contains("DOCKER-USER"))
                .isEqualTo(warns);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            shop | false | ''        | '' | '' | allow list
            shop | false | 127.0.0.1 | '' | '' | ''
            shop | false | 0.0.0.0   | '' | '' | ''
            shop | true  | ::        | '' | '' | ''
            shop | true  | ''        | '' | '' | ''
            shop | true  | ''        | :INPUT DROP [0:0] | '' | ''
            ''   | true  | ''        | :INPUT DROP [0:0];:DOCKER - [0:0] | '' | ''
            ''   | true  | ''        | '' | chain input {; type filter hook input priority 0 | input rules no longer apply
            ''   | true  | ''        | :INPUT DROP [0:0] | '' | input rules no longer apply
            ''   | false | ''        | :INPUT DROP [0:0] | '' | ''
            """)
    void warnsWhereIpv6ClientsAreTreatedDifferently(
            String project, boolean ipv6, String hostAddress, String ip6tables, String nftables, String warning)
            throws IOException {
        String found = review(host("", ip6tables, nftables, GLOBAL_ADDRESS), project, ipv6, hostAddress);
        assertThat(found).contains(warning).hasLineCount(warning.isEmpty() ? 0 : 1);
    }
}
