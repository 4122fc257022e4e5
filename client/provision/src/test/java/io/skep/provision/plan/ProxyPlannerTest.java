package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.provision.host.FirewallRule;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProxyPlannerTest {
    private static final String ON =
            "node: leader, proxy: {Enabled: true, HTTPPort: 80, HTTPSPort: 443}, acme: {Enabled: true, Email: a@example.org}";

    private final Path directory;

    ProxyPlannerTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            false | ''                                    | false | false | false
            false | proxy: false                          | false | false | false
            false | proxy: true                           | true  | false | true
            false | proxy: {acme: {}}                     | true  | true  | true
            true  | ''                                    | false | false | true
            true  | proxy: true                           | false | false | true
            true  | proxy: false                          | true  | false | false
            true  | proxy: true, lan-domain: home         | true  | false | true
            true  | proxy: {lan-subnets: [10.8.0.0/24]}   | true  | false | true
            true  | proxy: {routes: {}}                   | false | false | true
            true  | proxy: {routes: {a.home: "http://a"}} | true  | false | true
            true  | proxy: {outside-port: 8443}           | true  | false | true
            true  | proxy: {acme: {email: a@example.org}} | false | false | true
            true  | proxy: {acme: {email: b@example.org}} | false | true  | true
            """)
    void plansOnlyWhatDiffers(boolean on, String file, boolean setsProxy, boolean setsAcme, boolean preparesHost)
            throws IOException {
        ClusterPlan plan = plan(on ? ON : "node: leader", file);

        assertThat(plan.steps().containsKey(ClusterStep.PROXY)).isEqualTo(setsProxy);
        assertThat(plan.steps().containsKey(ClusterStep.ACME)).isEqualTo(setsAcme);
        HostPlan added = plan.hosts().getLast();
        assertThat(added.dependencies().contains("haproxy")).isEqualTo(preparesHost);
        assertThat(added.rules().contains(new FirewallRule(FirewallRule.ANY, 443, "tcp")))
                .isEqualTo(preparesHost);
    }

    @Test
    void opensTheTunnelPortOnlyToItsSources() throws IOException {
        ClusterPlan plan = plan(ON, "proxy: {tunnel: {port: 8480, sources: [172.16.0.5], client-address: X-Real-IP}}");

        assertThat(plan.steps().get(ClusterStep.PROXY)).endsWith("listen for a tunnel on port 8480");
        assertThat(plan.hosts().getLast().rules())
                .filteredOn(rule -> rule.ports().equals("8480"))
                .containsExactly(new FirewallRule("172.16.0.5", 8480, "tcp"));
    }

    @Test
    void keepsTheTunnelOutsidePortAndRequestLogUnlessTheFileNamesThem() throws IOException {
        String set = ON.replace(
                "443", "443, OutsidePort: 8443, RequestLog: true, Tunnel: {Port: 8480, Sources: [172.16.0.5/32]}");

        ClusterPlan kept = plan(set, "proxy: {lan-subnets: []}");
        assertThat(kept.steps()).doesNotContainKey(ClusterStep.PROXY);
        assertThat(kept.hosts().getLast().rules()).contains(new FirewallRule("172.16.0.5", 8480, "tcp"));
        Inventory file = InventoryReader.read(Files.writeString(
                directory.resolve("log.yaml"),
                "{name: home, hosts: [{address: oak, role: manager}], proxy: {request-log: true}}"));
        assertThat(JsonEncoder.object(new ProxyPlanner(file).request(Objects.requireNonNull(file.proxy()))))
                .containsOnlyKeys("HTTPPort", "HTTPSPort", "LANSubnets", "RequestLog")
                .containsEntry("RequestLog", true);
        assertThat(plan(set, "proxy: {outside-port: 0, tunnel: false, request-log: false}")
                        .steps()
                        .get(ClusterStep.PROXY))
                .endsWith("remove the outside port, close the tunnel port, turn the request log off");
    }

    @Test
    void warnsAboutAnotherProgramOnItsPort() throws IOException {
        assertThat(plan(ON + ", ports: {443/tcp: nginx, 80/tcp: haproxy}", "proxy: true")
                        .warnings())
                .filteredOn(warning -> warning.contains("proxy"))
                .singleElement()
                .asString()
                .startsWith("oak: port 443 is in use by nginx");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            haproxy                | expected true, false or a mapping
            {http-port: 443}       | cannot share port 443
            {https-port: 0}        | https-port
            {lan-subnets: [vpn]}   | invalid LAN subnet
            {tunnel: {port: 8480}} | sources
            {request-log: all}     | expected true or false
            {routes: {nas: x}}     | invalid route
            {acme: {provider: x}}  | provider
            """)
    void rejectsInvalidSettings(String value, String message) {
        assertThatThrownBy(() -> plan("", "proxy: " + value)).hasMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            false | proxy: true  | docker | true  | 1
            true  | ''           | docker | true  | 1
            false | ''           | docker | true  | 0
            true  | proxy: false | docker | true  | 0
            true  | proxy: true  | docker | false | 0
            true  | proxy: true  | skep   | true  | 0
            """)
    void warnsAboutADockerWorkerThatForwardsEverything(
            boolean on, String file, String engine, boolean unfiltered, int warnings) throws IOException {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", on ? ON : "node: leader")
                .host("elm", "engine: " + engine, "node: worker, running: [docker], unfiltered: " + unfiltered)
                .plan(file);

        assertThat(plan.warnings())
                .filteredOn(warning -> warning.matches("elm: .*iptables -P FORWARD DROP"))
                .hasSize(warnings);
    }

    private ClusterPlan plan(String manager, String file) throws IOException {
        return new PlanScenario(directory)
                .host("oak", "role: manager", manager)
                .host("elm", "", "missingPackages: [haproxy], firewall: ufw")
                .plan(file);
    }
}
