package io.skep.provision.inventory;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.provision.ssh.SshTarget;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlReader;
import java.math.BigDecimal;
import java.nio.charset.Charset;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class InventoryReaderTest {
    private static final String FILE = """
            name: home
            hosts:
              - &first
                address: oak
                role: Manager
                labels: {room: küche 🐝, version: 1.10}
              - <<: *first
                address: pi@[fd00::2]:2222
                daemon: {mtu: 1400, log-opts: {max-file: 3}}
              - nas
            lan-domain: home
            backup: {repository: "sftp:me@nas:/b", every: 1h30m, start: 3:00, keep-last: 2}
            """;

    private static Inventory read(byte[] content) throws YamlException {
        return InventoryReader.parse(YamlReader.parse("cluster.yaml", content));
    }

    private static void assertRejected(byte[] content, String message) {
        assertThatThrownBy(() -> read(content))
                .isInstanceOf(YamlException.class)
                .hasMessageContaining(message);
    }

    @Test
    void readsAllKindsOfValues() throws YamlException {
        Inventory inventory = read(FILE.getBytes(UTF_8));

        InventoryHost second = inventory.hosts().get(1);
        assertThat(second.target()).isEqualTo(new SshTarget("fd00::2", "pi", 2222));
        assertThat(inventory.hosts()).extracting(InventoryHost::isManager).containsExactly(true, true, false);
        assertThat(second.labels()).isEqualTo(Map.of("room", "küche 🐝", "version", "1.10"));
        assertThat(second.daemon()).isEqualTo(Map.of("mtu", new BigDecimal(1400), "log-opts", Map.of("max-file", "3")));
        assertThat(inventory.daemon()).isEqualTo(Map.of("lan-domain", "home"));
        assertThat(inventory.backup())
                .isEqualTo(new Inventory.BackupTarget(
                        "sftp:me@nas:/b", new Inventory.Schedule(5400L, 10_800L, null, 2L, null, null, null), null));
    }

    @Test
    void readsTheSameWithByteOrderMarkAndCrLf() throws YamlException {
        for (Charset charset : List.of(UTF_8, UTF_16LE, UTF_16BE)) {
            String saved = "\uFEFF" + FILE.replace("\n", "\r\n");
            assertThat(read(saved.getBytes(charset))).isEqualTo(read(FILE.getBytes(UTF_8)));
            assertRejected(
                    saved.replace("role:", "rolle:").getBytes(charset),
                    "cluster.yaml:5: unknown key \"rolle\"; did you mean \"role\"?");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            address: oak   | address: -oProxyCommand=x  | :4: invalid address
            address: oak   | address: a$(id)            | :4: invalid address
            address: oak   | address: -l@oak            | :4: invalid user
            role: Manager  | role: boss                 | :5: invalid role "boss": expected worker, manager or witness
            role: Manager  | role: worker               | :3: no host is a manager
            role: Manager  | address: elm               | :5: duplicate key "address"; it is also on line 4
            - nas          | - OAK                      | :10: duplicate host OAK; it is also on line 3
            - nas          | - {address: a, role: manager, engine: docker} | :10: a Docker Engine can only be a worker
            mtu: 1400      | registry-mirror: []        | :9: unknown key "registry-mirror"; did you mean "registry-mirrors"?
            mtu: 1400      | mtu: large                 | :9: "mtu" must be an integer
            mtu: 1400      | tlsverify: false           | :9: "tlsverify" is set by skep cluster apply
            mtu: 1400      | http-proxy: "http://a:b@c" | :9: "http-proxy" contains a secret
            name: home     | name: ../x                 | :1: invalid name
            *first         | *second                    | :7: the alias *second has no anchor
            lan-domain: home | lan-domain: a: b         | :11: invalid YAML
            every: 1h30m   | every: daily               | :12: invalid every
            """)
    void namesTheFileAndTheLineOfAnError(String good, String bad, String message) {
        assertRejected(FILE.replace(good, bad).getBytes(UTF_8), "cluster.yaml" + message);
    }

    @Test
    void rejectsWhatExceedsALimitOrIsNoText() {
        StringBuilder aliases = new StringBuilder("a0: &a0 x\n");
        for (int i = 1; i < 30; i++) {
            aliases.append("a%d: &a%d [*a%d, *a%3$d, *a%3$d]\n".formatted(i, i, i - 1));
        }
        assertRejected(aliases.toString().getBytes(UTF_8), "with its aliases expanded");
        assertRejected("[".repeat(100_000).getBytes(UTF_8), "nesting exceeds the limit");
        assertRejected(new byte[2 << 20], "limit of 1 MiB");
        assertRejected("name: home".getBytes(UTF_16LE), "UTF-16 without a byte order mark");
        assertRejected(FILE.getBytes(ISO_8859_1), "save it as UTF-8");
        assertRejected((FILE + "---\n" + FILE).getBytes(UTF_8), ":13: the file has a second document");
        assertRejected(new byte[0], "the file must be a mapping");
    }

    @Test
    void readsWhatInitWrites() throws YamlException {
        List<InventoryHost> hosts = List.of(new InventoryHost(
                new SshTarget("fd00::2", "null", 22),
                InventoryHost.Role.MANAGER,
                InventoryHost.EngineKind.SKEP,
                "fd00::3",
                Map.of(),
                Map.of()));

        assertThat(read(InventoryWriter.write("10", hosts).getBytes(UTF_8)).hosts())
                .isEqualTo(hosts);
    }
}
