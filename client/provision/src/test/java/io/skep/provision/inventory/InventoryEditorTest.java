package io.skep.provision.inventory;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.inventory.InventoryHost.Role;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In the tables, a slash stands for a line end. */
final class InventoryEditorTest {
    private static final String ENTRY = "- address: elm\n  user: pi\n  role: witness\n  engine: skep\n";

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
            name: home/hosts: [{address: oak, role: manager}]                                 | cluster.yaml:2: failed to add
            hosts:/  [{address: oak, role: manager}]/name: home                               | written in brackets
            name: home/hosts:/- {address: oak, role: manager}/- {address: ash, role: witness} | a second witness
            """)
    void refusesWhatWouldNotBeValid(String text, String message) {
        assertThatThrownBy(() -> add(text.replace('/', '\n').getBytes(UTF_8))).hasMessageContaining(message);
    }

    private static String add(byte[] content) throws IOException {
        InventoryHost host =
                new InventoryHost(SshTarget.parse("pi@elm"), Role.WITNESS, EngineKind.SKEP, "", Map.of(), Map.of());
        return new String(InventoryEditor.withHosts("cluster.yaml", content, List.of(host)), UTF_8);
    }
}
