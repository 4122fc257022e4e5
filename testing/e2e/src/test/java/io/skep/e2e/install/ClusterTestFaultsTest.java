package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** {@code skep cluster test} with failovers, a broken network and interruptions, beside a service of the owner's. */
@Tag("privileged")
@Tag("slow")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/trial cluster-faults runs it")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class ClusterTestFaultsTest {
    private final List<DebianHost> hosts = new ArrayList<>();
    private final DebianLab lab;
    private final ProvisionedLab laptop;
    private String before = "";

    ClusterTestFaultsTest() throws IOException {
        lab = new DebianLab("ctf");
        laptop = new ProvisionedLab(lab);
    }

    @BeforeAll
    void install() throws IOException {
        hosts.addAll(lab.addBare(1, 2, 3));
        hosts.addAll(lab.addWithDocker(4));
        lab.shell("cp " + DebianLab.packages() + "/*.deb .").expect();
        laptop.write(
                "lan-domain: home\nproxy: true\nfloating-address: " + lab.net() + ".200",
                "address: ctf1, role: manager",
                "address: ctf2, role: manager",
                "address: ctf3, role: manager",
                "address: ctf4, engine: docker");
        laptop.apply(0, "");
        hosts.getFirst().dockerAsRoot("load", "-i", lab.image().toString()).expect();
        laptop.docker("service create --quiet --name web --no-resolve-image --update-monitor 1ms --stop-signal KILL"
                + " --mount src=skep-probe-mine,dst=/data --constraint node.hostname==ctf1 bb:1 httpd -f");
        before = inventory();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private String inventory() {
        StringBuilder text = new StringBuilder(laptop.docker("service ls -q"))
                .append(laptop.docker("network ls -q --filter driver=overlay"))
                .append(laptop.docker("info --format '{{json .Swarm.Cluster.Spec}}'"));
        for (DebianHost host : hosts) {
            text.append(host.dockerAsRoot("ps", "-aq", "--filter=name=web").expect())
                    .append(host.dockerAsRoot("volume", "ls", "-q").expect());
        }
        return text.toString();
    }

    @AfterEach
    void leavesOnlyWhatTheOwnerHad() {
        assertThat(inventory()).isEqualTo(before);
    }

    @Test
    void movesTheLeaderAndTheAddress() {
        assertThat(laptop.run(0, "skep cluster test --failover"))
                .containsPattern("ctf1( +ok){6} +[0-9.]+ ms")
                .containsPattern("leader +(ctf.) +(?!\\1)ctf. +[0-9.]+ s +[0-9.]+ s")
                .containsPattern("address +(ctf.) +(?!\\1)ctf. +[0-9.]+ s +[0-9.]+ s");
    }

    @Test
    void findsASmallMtuAndBlockedPorts() {
        // Like a tunnel that clamps the MSS of the hosts' TCP, and drops other large packets without an ICMP message.
        hosts.get(1)
                .shell("nft 'table ip broken { chain early { type filter hook prerouting priority raw;"
                        + " udp dport 4789 meta length > 1492 drop; }; }'")
                .expect();
        hosts.get(2).shell("""
                nft -f - <<END
                table ip broken {
                  chain early {
                    type filter hook prerouting priority raw
                    ip saddr %s udp dport 4789 drop
                    iifname eth0 tcp dport 30000-32767 drop
                    tcp dport 443 reject with tcp reset
                  }
                }
                END
                """.formatted(hosts.get(3).address())).expect();
        try {
            assertThat(laptop.run(1, "skep cluster test --failover --timeout 45s"))
                    .contains(
                            "ctf2: overlay: small packets from ctf1 arrive, but those of 1450 bytes do not",
                            "ctf3: overlay: the overlay network carries no traffic from ctf3 to ctf4",
                            "ctf3: ports: the routing mesh does not reach the task on ctf4",
                            "does not reach the published port",
                            "ctf3: proxy: HTTPS does not reach the task on ctf1",
                            "leader: nothing is moved after a failed check")
                    .containsPattern("ctf1 +ctf3 +1450 +[0-9.]+ Mbit/s");
        } finally {
            hosts.get(1).shell("nft delete table ip broken").expect();
            hosts.get(2).shell("nft delete table ip broken").expect();
        }
    }

    @Test
    void runsThePowerShellTaskOnAWindowsHost() {
        Path powerShell = Path.of(System.getProperty("skep.newer.docker")).resolveSibling("powershell/powershell");
        assumeTrue(
                Files.exists(powerShell), "PowerShell is missing; bin/test installs it if micromamba is on the PATH");
        WindowsHostTest.disguise(hosts.getLast());
        hosts.getLast().shell("windows/make-image " + powerShell).expect();
        // Windows is expected to have a routing mesh, for which this Engine needs IPVS.
        boolean hasMesh = Files.exists(Path.of("/proc/net/ip_vs"));

        assertThat(laptop.run(hasMesh ? 0 : 1, """
                sed s/ctf4/win@ctf4/ cluster.yaml >windows.yaml
                skep cluster test -f windows.yaml --windows-image powershell:1
                """))
                .containsPattern("ctf1( +ok){6}")
                .containsPattern("ctf4( +ok){3} +" + (hasMesh ? "ok" : "FAILED") + " +skipped +ok +[0-9.]+ ms");
    }

    @Test
    void cleansUpAfterCtrlC() {
        // As a terminal does, this signals the ssh processes too.
        assertThat(laptop.run(130, """
                set -m
                : >output
                env --default-signal=INT skep cluster test >output 2>&1 &
                until grep -q 'testing ports' output; do kill -0 $!; sleep 0.05; done
                kill -INT -- -$!
                wait $! || { status=$?; cat output; exit $status; }
                """)).contains("the test was interrupted");
    }

    @Test
    void theNextRunCleansUpAfterAKill() {
        assertThat(lab.follow("exec skep cluster test", line -> line.contains("testing ports"))
                        .status())
                .isNotZero();
        assertThat(laptop.docker("service ls")).contains("skep-probe-");

        assertThat(laptop.run(0, "skep cluster test --format json"))
                .contains(
                        "removing the objects of an interrupted test",
                        "{\"Passed\":true,",
                        "\"SyncMicros\":",
                        "\"BitsPerSecond\":");
    }
}
