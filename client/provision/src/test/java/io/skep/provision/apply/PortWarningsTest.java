package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.inventory.AutomationSections;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.PlanScenario;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the plan's warnings about the ports of the LAN DNS and the registry. */
final class PortWarningsTest {
    private final Path directory;

    PortWarningsTest(@TempDir Path directory) {
        this.directory = directory;
    }

    private ClusterPlan plan(String facts, String socket, String process, String file) throws IOException {
        return new PlanScenario(directory)
                .host("oak", "role: manager", facts + "ports: {'" + socket + "': " + process + "}")
                .plan(file);
    }

    @ParameterizedTest
    @CsvSource({
        "0.0.0.0:53/udp, dnsmasq, lan-domain: home, 1",
        "*:53/tcp, dnsmasq, lan-domain: home, 1",
        "192.168.1.11:53/udp, dnsmasq, lan-domain: home, 1",
        "192.168.1.11:53/udp, java, lan-domain: home, 0",
        "127.0.0.53:53/udp, systemd-resolve, lan-domain: home, 0",
        "192.168.122.1:53/udp, dnsmasq, lan-domain: home, 0",
        "0.0.0.0:53/udp, dnsmasq, '', 0"
    })
    void port53OfTheLanAddressMustBeFree(String socket, String process, String file, int warnings) throws IOException {
        assertThat(plan("node: leader, running: [skepd], ", socket, process, file)
                        .warnings())
                .filteredOn(
                        warning -> warning.matches("oak: port 53/... is in use by " + process + ", so the LAN DNS.*"))
                .hasSize(warnings);
    }

    @ParameterizedTest
    @CsvSource({
        "*:5000/tcp, true, 1",
        "127.0.0.1:5000/tcp, true, 1",
        "192.168.1.11:5000/tcp, true, 0",
        "*:5000/tcp, false, 0"
    })
    void theRegistrysPortMustBeFreeOnLoopback(String socket, boolean registry, int warnings) throws IOException {
        ClusterPlan plan = AutomationSetup.extend(
                plan("", socket, "flask", ""), new AutomationSections(registry, null, null, null), null, false);

        assertThat(plan.warnings())
                .filteredOn(warning -> warning.startsWith("oak: port 5000/tcp is in use by flask"))
                .hasSize(warnings);
    }
}
