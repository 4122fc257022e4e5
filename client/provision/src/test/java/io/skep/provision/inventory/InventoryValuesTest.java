package io.skep.provision.inventory;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.provision.ssh.SshTarget;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlReader;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The accepted spellings of values in {@code cluster.yaml}, and the exact errors for others. */
final class InventoryValuesTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            elm                              | elm         | ``               | 0
            pi@elm.lan:2222                  | elm.lan     | pi               | 2222
            ann@corp.example@elm             | elm         | ann@corp.example | 0
            {address: 192.168.1.5, user: pi} | 192.168.1.5 | pi               | 0
            'fd00::2'                        | fd00::2     | ``               | 0
            '[fd00::2]:65535'                | fd00::2     | ``               | 65535
            """)
    void readsAddresses(String entry, String host, String user, int port) throws YamlException {
        assertThat(read(entry, "").hosts().getLast())
                .isEqualTo(new InventoryHost(
                        new SshTarget(host, user, port),
                        InventoryHost.Role.WORKER,
                        InventoryHost.EngineKind.SKEP,
                        "",
                        Map.of(),
                        Map.of()));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            [disk=ssd]   | disk  | ssd
            [gpu]        | gpu   | ``
            [query=a=b]  | query | a=b
            {rack: 007}  | rack  | 007
            {fast: true} | fast  | true
            """)
    void readsLabelsAsText(String labels, String key, String value) throws YamlException {
        assertThat(read("{address: elm, labels: " + labels + "}", "")
                        .hosts()
                        .getLast()
                        .labels())
                .isEqualTo(Map.of(key, value));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            every: 0            | IntervalSeconds | 0
            every: 30m          | IntervalSeconds | 1800
            every: 24h          | IntervalSeconds | 86400
            every: 1d           | IntervalSeconds | 86400
            every: 7d           | IntervalSeconds | 604800
            every: 1d12h30m     | IntervalSeconds | 131400
            start: '23:59'      | OffsetSeconds   | 86340
            drill-every: 90d    | DrillIntervalSeconds | 7776000
            keep-daily: 0       | KeepDaily       | 0
            keep-weekly: 4      | KeepWeekly      | 4
            keep-monthly: 10000 | KeepMonthly     | 10000
            """)
    void readsBackupSchedules(String setting, String field, long value) throws YamlException {
        Inventory.BackupTarget backup = Objects.requireNonNull(
                read("elm", "backup: {repository: /b, " + setting + "}").backup());
        assertThat(JsonEncoder.object(backup.schedule().request(null)))
                .isEqualTo(JsonEncoder.tree(Map.of(field, value)));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            elm:65536                                | invalid port 65536: expected 1 to 65535
            pi@OAK                                   | duplicate host OAK; it is also on line 3
            {address: pi@elm, user: ann}             | the address names a user too; remove one of them
            {address: elm, advertise: eth0}          | invalid advertise "eth0": expected an IP address
            {address: elm, engine: podman}           | invalid engine "podman": expected skep or docker
            {address: elm, daemon: {mtu: null}}      | "mtu" has no value
            {address: elm, daemon: {tlskey: /k}}     | "tlskey" is set by skep cluster apply; to use your own CA, see --certs
            {address: elm, labels: [io.skep.cluster.x]} | invalid label "io.skep.cluster.x": a key has no spaces, commas or "=", and io.skep.cluster.* is reserved
            """)
    void rejectsAHost(String entry, String message) {
        assertThatThrownBy(() -> read(entry, "")).hasMessage("cluster.yaml:4: " + message);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            lan-domain: .lan                         | invalid lan-domain ".lan": expected a domain such as home
            floating-address: 10.0.0.9/24            | invalid floating address "10.0.0.9/24": expected an IPv4 address of the LAN without a prefix length, such as 192.168.1.250
            volume-policy: shared                    | invalid volume-policy "shared": expected pinned or docker
            daemon: {log-opts: {splunk-token: x}}    | "log-opts" contains a secret; set it in the host's own daemon.json, where it is kept
            backup: {repository: b}                  | invalid repository "b": expected an absolute directory, sftp:USER@HOST:PATH or s3:https://HOST/BUCKET
            backup: {repository: 's3:https://a:b@c/d'} | the repository contains a secret; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead
            backup: {repository: /b, start: '25:00'} | invalid start "25:00": expected a time of day in UTC such as 03:00
            """)
    void rejectsASetting(String line, String message) {
        assertThatThrownBy(() -> read("elm", line)).hasMessage("cluster.yaml:5: " + message);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            CORP\\ann@elm                 | ``                   | CORP\\ann
            Ann Lee@elm:22                | ``                   | Ann Lee
            {address: elm, user: Ann Lee} | user: pi             | Ann Lee
            ann@elm                       | user: pi             | ann
            {address: elm, user: ''}      | user: pi             | ``
            elm                           | user: pi             | pi
            elm                           | user: CORP\\nina Lee | CORP\\nina Lee
            """)
    void readsAndWritesUsers(String entry, String topLevel, String user) throws YamlException {
        Inventory inventory = read(entry, topLevel);
        byte[] written = InventoryWriter.write("lab", inventory.hosts()).getBytes(UTF_8);

        assertThat(inventory.hosts().getLast().target().user()).isEqualTo(user);
        assertThat(InventoryReader.parse(YamlReader.parse("cluster.yaml", written)))
                .isEqualTo(inventory);
    }

    @ParameterizedTest
    @ValueSource(strings = {"-ann", "ann -v", "ann\\", "a\\\\b", " ann", "ann ", "a\"b", "a''b", "a;b", "a$b", "a%h"})
    void rejectsAUserThatIsNotPlainText(String user) {
        assertThatThrownBy(() -> read("elm", "user: '" + user + "'"))
                .hasMessageStartingWith("cluster.yaml:5: invalid user");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            fd00::2      | fd00:0:0:0:0:0:0:2
            [fd00::2]:22 | [fd00::0002]:22
            """)
    void rejectsTwoFormsOfOneAddress(String first, String second) {
        assertThatThrownBy(() -> read("'" + first + "'", "- '" + second + "'"))
                .hasMessage("cluster.yaml:5: duplicate host " + second + "; it is also on line 4");
    }

    private static Inventory read(String secondHost, String lastLine) throws YamlException {
        String file = "name: lab\nhosts:\n- {address: oak, role: manager}\n- " + secondHost + "\n" + lastLine;
        return InventoryReader.parse(YamlReader.parse("cluster.yaml", file.getBytes(UTF_8)));
    }
}
