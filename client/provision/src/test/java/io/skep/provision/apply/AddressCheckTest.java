package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.host.PeerResponses;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AddressCheckTest {
    /** {@code silent} matches the {@code ADDRESS:PORT} pairs that do not respond. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                    | ''            | none       | ''         | ''
            ''                    | ''            | 100.*      | ''         | elm: its address 100.64.0.7 is unreachable from oak; set "advertise: 192.168.1.12".*
            ''                    | firewall: ufw | 100.*      | ''         | elm: .*"advertise: 192.168.1.12".*
            advertise: 100.64.0.7 | firewall: ufw | 100.*      | ''         | warning: elm: .*may be its firewall.*
            ''                    | ''            | .*[27]:.*  | ''         | elm: .*set "advertise" for it.*
            ''                    | firewall: ufw | .*[27]:.*  | ''         | warning: elm: .*may be its firewall.*
            ''                    | firewall: ufw | .*[27]:.*  | 100.64.0.7 | elm: .*set "advertise" for it.*
            ''                    | firewall: ufw | 100.*:7946 | ''         | ''
            ''                    | ''            | .*:2377    | ''         | warning: oak: port 2377/tcp .* to elm;.*
            ''                    | node: worker  | .*         | ''         | ''
            advertise: 100.64.0.7 | node: worker  | 100.*      | ''         | elm: .*"advertise: 192.168.1.12".*
            """)
    void reportsUnreachableAddresses(
            String entry, String facts, String silent, String unroutable, String expected, @TempDir Path directory)
            throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host("elm", entry, "addresses: [vpn0 100.64.0.7/32, eth0 192.168.1.12/24], " + facts)
                .plan("");
        AddressCheck check = new AddressCheck((_, ports) -> new PeerResponses(
                ports.stream()
                        .filter(port -> !(port.address() + ":" + port.port()).matches(silent))
                        .collect(Collectors.toSet()),
                Set.of(unroutable)));

        ClusterPlan checked = check.extend(plan);

        Stream<String> warnings =
                checked.warnings().stream().skip(plan.warnings().size()).map(text -> "warning: " + text);
        assertThat(Stream.concat(checked.problems().stream(), warnings).collect(Collectors.joining("\n")))
                .matches(expected);
    }
}
