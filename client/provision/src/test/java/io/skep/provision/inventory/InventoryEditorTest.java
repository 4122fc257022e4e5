package io.skep.provision.inventory;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** In the tables, a slash stands for a line end. */
final class InventoryEditorTest {
    private static final String ENTRY = "- address: elm\n  user: pi\n  role: witness\n  engine: skep\n";
    private static final InventoryHost ELM =
            new InventoryHost(SshTarget.parse("pi@elm"), Role.WITNESS, EngineKind.SKEP, "", Map.of(), Map.of());

    private final Path file;

    InventoryEditorTest(@TempDir Path directory) {
        file = directory.resolve("cluster.yaml");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            name: home/hosts:/  - {address: oak, role: manager}/                       | 2 | ''
            hosts: # all//# first/- address: oak/  role: manager//# second/- ash/      | 0 | '/# café/name: home/'
            name: home/hosts:/    -/      address: oak/      role: manager/      # x/  | 4 | daemon:/  dns:/    - 192.0.2.1/
            """)
    void keepsEverythingElse(String before, int indent, String after) throws IOException {
        String text = (before + after).replace('/', '\n');
        String expected = (before + ENTRY.indent(indent) + after).replace('/', '\n');

        assertThat(add(text.strip().getBytes(UTF_8))).isEqualTo(expected);
        assertThat(add(text.replace("\n", "\r\n").getBytes(UTF_16))).isEqualTo(expected.replace("\n", "\r\n"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            name: home/hosts: [{address: oak, role: manager}]                                 | cluster.yaml:2: failed to edit
            hosts:/  [{address: oak, role: manager}]/name: home                               | written in brackets
            name: home/hosts:/- {address: oak, role: manager}/- {address: ash, role: witness} | a second witness
            """)
    void refusesWhatWouldNotBeValid(String text, String message) {
        assertThatThrownBy(() -> add(text.replace('/', '\n').getBytes(UTF_8))).hasMessageContaining(message);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "elm # role: worker",
                "{address: elm}",
                "address: elm/  labels:/  - a=b",
                "/    address: elm",
                "role: 'Worker'/  address: elm"
            })
    void replacesTheOnlyManager(String entry) throws IOException {
        Files.writeString(
                file, ("hosts:/- address: oak/  role: manager/# kept/- " + entry + "/name: home/").replace('/', '\n'));
        InventoryHost oak = InventoryReader.read(file).hosts().getFirst();
        assertThatThrownBy(() -> InventoryEditor.remove(file, oak)).hasMessageContaining("no host is a manager");

        InventoryEditor.setRole(file, ELM, Role.MANAGER);
        InventoryEditor.remove(file, oak);
        InventoryEditor.remove(file, oak);

        assertThat(InventoryReader.read(file).hosts())
                .map(host -> host.name() + " " + host.role())
                .containsExactly("elm MANAGER");
        assertThat(file).content().startsWith("hosts:\n# kept\n-");
    }

    private String add(byte[] content) throws IOException {
        InventoryEditor.add(Files.write(file, content), List.of(ELM));
        return Files.readString(file);
    }

    @Test
    void aMovedHostKeepsItsLabels() throws IOException {
        String text =
                "name: home\nhosts:\n  - address: %s # attic\n    role: manager\n    advertise: %s\n    labels: {tree: oaken}\n  - oak2\n";
        byte[] before = text.formatted("oak", "192.168.1.1").getBytes(StandardCharsets.UTF_8);
        InventoryHost oak = InventoryReader.read("file", before).hosts().getFirst();
        assertThat(InventoryEditor.withMovedHost("file", before, oak, SshTarget.parse("elm"), "192.168.1.12"))
                .asString(StandardCharsets.UTF_8)
                .isEqualTo(text.formatted("elm", "192.168.1.12"));
    }
}
