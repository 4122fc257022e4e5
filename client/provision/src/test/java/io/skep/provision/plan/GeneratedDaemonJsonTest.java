package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.provision.host.DaemonFacts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The {@code daemon.json} that {@link DaemonSettings} generates. */
final class GeneratedDaemonJsonTest {
    private static final String DEFAULTS =
            "hosts: ['fd://', 'tcp://0.0.0.0:2376'], tlsverify: true, tlscacert: /certs/ca.pem,"
                    + " tlscert: /certs/server-cert.pem, tlskey: /certs/server-key.pem, log-opts: {max-size: 10m, max-file: '3'}";

    private final Path directory;

    GeneratedDaemonJsonTest(@TempDir Path directory) {
        this.directory = directory;
    }

    /** The last column is the difference from the defaults, in which null removes a key. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``                                     | ``                      | ``                                       | ``
            ``                                     | ``                      | settings: {mtu: 1300}                    | mtu: 1300
            daemon: {mtu: 1400}                    | ``                      | settings: {mtu: 1300}                    | mtu: 1400
            daemon: {mtu: 1400}                    | daemon: {mtu: 1450}     | settings: {mtu: 1300}                    | mtu: 1450
            lan-domain: lan, daemon: {debug: true} | ``                      | ``                                       | lan-domain: lan, debug: true
            lan-domain: lan, daemon: {debug: true} | engine: docker          | ``                                       | debug: true
            ``                                     | ``                      | settings: {mtu: 1400}, managed: {mtu: 1300} | mtu: 1300
            ``                                     | ``                      | settings: {mtu: 1400}, managed: {mtu: null} | ``
            ``                                     | ``                      | settings: {tls: false, tlskey: /old.pem} | tls: true
            ``                                     | ``                      | settings: {log-driver: journald}         | log-driver: journald, log-opts: null
            ``                                     | ``                      | settings: {log-opts: {max-size: 1g}}     | log-opts: {max-size: 1g}
            daemon: {log-opts: {max-file: 9}}      | ``                      | ``                                       | log-opts: {max-size: 10m, max-file: '9'}
            ``                                     | engine: docker          | command: dockerd --log-driver=local      | log-opts: null
            ``                                     | ``                      | settings: {hosts: ['unix:///var/run/docker.sock']} | ``
            ``                                     | ``                      | settings: {hosts: ['tcp://127.0.0.1:2376']} | ``
            ``                                     | ``                      | settings: {hosts: ['tcp://192.168.1.12:2376']} | hosts: ['tcp://192.168.1.12:2376', 'fd://']
            ``                                     | engine: docker          | sockets: ['npipe://']                    | hosts: ['npipe://', 'tcp://0.0.0.0:2376']
            ``                                     | engine: docker          | command: 'dockerd -H fd:// -H 127.0.0.1:2375' | hosts: ['fd://', 'tcp://0.0.0.0:2376', 'tcp://127.0.0.1:2375']
            ``                                     | engine: docker          | command: 'dockerd --host=tcp://172.17.0.1:2376' | ``
            ``                                     | advertise: 192.168.1.12 | node: worker, advertised: 192.168.1.99   | swarm-advertise-addr: eth0
            ``                                     | advertise: 203.0.113.5  | node: worker                             | swarm-advertise-addr: 203.0.113.5
            """)
    void mergesTheClusterFileIntoTheHostsSettings(String topLevel, String entry, String facts, String difference)
            throws IOException {
        Map<String, @Nullable Object> expected = PlanScenario.yaml(DEFAULTS).fields();
        expected.putAll(PlanScenario.yaml(difference).fields());
        expected.values().removeIf(Objects::isNull);

        HostPlan elm = new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host("elm", entry, facts)
                .plan(topLevel)
                .hosts()
                .getLast();

        assertThat(elm.settings().values()).isEqualTo(expected);
        DaemonFacts before = elm.facts().daemon();
        DaemonFacts after = new DaemonFacts(
                before.installation(),
                new JsonView(elm.settings().values()),
                new JsonView(elm.settings().managed()),
                before.tls(),
                before.service());
        assertThat(DaemonSettings.original(after))
                .as("the settings that a reset restores")
                .isEqualTo(DaemonSettings.original(before));
    }
}
