package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryEditor;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class PortableSettingsTest {
    @TempDir
    Path directory;

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            insecure-registries: ['nas:5000'], data-root: /ssd, mtu: 1400 | ""               | ""               | insecure-registries: ['nas:5000']
            default-address-pools: [{base: 10.77.0.0/16, size: 24}]       | ""               | ""               | default-address-pools: [{base: 10.77.0.0/16, size: 24}]
            log-driver: journald, log-opts: {tag: '{{.Name}} #1: a'}      | ""               | ""               | log-driver: journald, log-opts: {tag: '{{.Name}} #1: a'}
            log-driver: journald, log-opts: {tag: a}                      | ""               | log-driver: none | ""
            dns: [192.0.2.1]                                              | dns: [192.0.2.2] | ""               | ""
            dns: [192.168.1.11], dns-search: [home]                       | ""               | ""               | dns-search: [home]
            """)
    void aNewHostGetsWhatTheAppsNeed(String ofManager, String shared, String own, String expected) throws IOException {
        PlanScenario scenario = new PlanScenario(directory)
                .host("oak", "role: manager", "settings: {" + ofManager + "}")
                .host("elm", "role: worker", "settings: {" + own + "}");
        Path file = Files.writeString(
                directory.resolve("cluster.yaml"),
                "name: lab\ndaemon: {" + shared + "}\nhosts:\n- {address: oak, role: manager}\n");
        Inventory inventory = InventoryReader.read(file);

        Map<String, Object> settings = PortableSettings.of(
                        inventory, inventory.hosts().getFirst(), scenario.facts(0))
                .missingOn(scenario.facts(1));
        InventoryEditor.add(
                file,
                List.of(new InventoryHost(
                        SshTarget.parse("elm"),
                        InventoryHost.Role.WORKER,
                        InventoryHost.EngineKind.SKEP,
                        "",
                        Map.of(),
                        settings)));

        assertThat(InventoryReader.read(file).hosts().getLast().daemon())
                .isEqualTo(PlanScenario.yaml(expected).fields());
    }
}
