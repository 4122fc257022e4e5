package io.skep.e2e.install;

import static io.skep.e2e.install.ComposeServer.ADOPT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Only the engine of a server is replaced. Docker is the oracle for the scripts and tools of {@code data/server/owner}.
 */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class KeptComposeServerTest {

    private static final String OWNERS_FILES =
            "find ~pi/apps /etc/cron.daily /etc/systemd/system/clock.service -type f ! -name rows | sort | xargs sha256sum";
    private static final String RUN = "server/owner run";
    private static final String ANSIBLE = "/var/cache/skep-tests/ansible/bin";

    @Test
    void scriptsAndToolsGetDockersResults() throws IOException {
        try (ComposeServer server = new ComposeServer("srvk")) {
            start(server, "28");
            String expected = server.host.shell(RUN).expect();
            Map<String, List<String>> results = new LinkedHashMap<>();
            assertThat(expected)
                    .contains("nas.lan", "tunnel is up", "the mirror is current", "writers during the host's backup: 0")
                    .doesNotContain("recreated");
            String files = server.host.shell(OWNERS_FILES).expect();

            System.out.println("down during the swap: " + server.downtimes(() -> server.type(ADOPT)));
            server.assertOnSkep();
            Await.untilPrints(
                    () -> server.host.followAsUser("skep app ls", _ -> false), "photos", "torrent", "counter");
            Await.untilMatches(
                    "the port that responded under Docker is probed",
                    Shell.COMMAND_TIMEOUT,
                    () -> server.host.followAsUser("skep app ls", _ -> false).out(),
                    table -> table.lines().anyMatch(row -> row.matches("photos .* answering.*")));
            results.put("after the swap", differences(server, RUN, expected));

            server.host.reboot();
            server.assertOnSkep();
            results.put("after a boot", differences(server, RUN, expected));

            System.out.println(
                    "down during the swap back: " + server.downtimes(() -> server.type(ComposeServer.LEAVE)));
            server.assertOnDocker();
            results.put("back on Docker", differences(server, RUN, expected));
            assertThat(results)
                    .allSatisfy((when, lines) -> assertThat(lines).as(when).isEmpty());
            assertThat(server.host.shell(OWNERS_FILES).expect()).isEqualTo(files);
        }
    }

    /** With the current Compose, which compares images by their digest. */
    @Test
    void firewallAndAnsibleGoOnAndDockerCanBePurged() throws IOException {
        assumeTrue(Files.exists(Path.of(ANSIBLE)), "Ansible comes from conda-forge; put micromamba on the PATH");
        try (ComposeServer server = new ComposeServer("srvp")) {
            start(server, "28-containerd");
            DebianHost host = server.host;
            Shell.run("cp", server.lab.image().toString(), host.directory() + "/image.tar")
                    .expect();
            host.shell("""
                    server/firewall start image.tar
                    server/firewall connect
                    for subnet in 10.0.0.0/8 172.16.0.0/12; do ufw allow from $subnet; done
                    """).expect();
            String checks = "server/firewall probe; server/owner ansible " + ANSIBLE + " "
                    + System.getProperty("skep.newer.docker") + "; " + RUN;
            String expected = host.shell(checks).expect();
            assertThat(expected)
                    .contains("198.51.100.8 reaches 8080", "changed:")
                    .doesNotContain("198.51.100.7", "failed");

            server.type(ADOPT);
            assertThat(differences(server, checks, expected)).isEmpty();

            // The owner takes Docker's directory for a leftover.
            host.shell("rm -rf /var/lib/docker");
            assertThat(differences(server, checks, expected)).as("after rm -rf").isEmpty();

            // The package wipes Docker's data root, and has the CLI too. Docker's manual then has people wipe it again.
            String containers = server.containers().replaceAll("/clock .*\n", "");
            host.shell("""
                    cp /usr/bin/docker cli
                    # Skep reacts at the worst moment, between the unmounting and the wiping.
                    sed -i '/shopt -s dotglob/i timeout 10 systemctl start skep-docker-paths || true' /usr/share/docker.io/contrib/nuke-graph-directory.sh
                    grep -q skep-docker-paths /usr/share/docker.io/contrib/nuke-graph-directory.sh
                    dpkg --purge --force-depends docker.io
                    install cli /usr/bin/docker
                    """).expect();
            Await.untilSucceeds(() -> host.shell("! systemctl list-jobs | grep skep-docker-paths"));
            host.shell("rm -rf /var/lib/docker");
            assertThat(server.containers()).isEqualTo(containers);
            // A unit that requires docker.service has stopped with it.
            host.shell("systemctl start clock.service").expect();
            Await.untilContains(server::containers, "/clock ");
            server.assertOnSkep();
            assertThat(host.shell("docker exec torrent-web-1 cat /data/rows").expect())
                    .isEqualTo("debian.iso");
        }
    }

    @Test
    void isUndoneIfAClosedPortOpensAndSurvivesPowerCuts() throws IOException {
        try (ComposeServer server = new ComposeServer("srvq")) {
            start(server, "28");
            DebianHost host = server.host;
            String expected = host.shell(RUN).expect();

            // This chain is Docker's own, and goes with it.
            host.shell("iptables --insert DOCKER --source 198.18.0.0/15 --jump DROP")
                    .expect();
            assertThat(server.typeFailing(ADOPT)).contains("can now reach", "port 8003", "failed and was undone");
            server.assertOnDocker();
            assertThat(differences(server, RUN, expected)).as("after an undo").isEmpty();

            host.shell("sync -f /var/lib").expect();
            server.cutPowerAt(": replacing Docker", "test -e /var/lib/skep/engine/volumes/library/_data/video", ADOPT);
            server.assertOnDocker();

            server.cutPowerAt(": creating the cluster", "true", ADOPT);
            server.assertOnSkep();
            server.type(ADOPT);
            assertThat(differences(server, RUN, expected))
                    .as("after two power cuts")
                    .isEmpty();
        }
    }

    /** Returns the lines that a script has lost or gained, and its error. */
    private static List<String> differences(ComposeServer server, String script, String expected) {
        Shell.Result result = server.host.shell(script);
        List<String> lost = new ArrayList<>(expected.lines().toList());
        List<String> lines = new ArrayList<>();
        result.out().lines().filter(line -> !lost.remove(line)).forEach(line -> lines.add("+ " + line));
        lost.forEach(line -> lines.add("- " + line));
        if (result.status() != 0) {
            lines.add("failed: " + result.err());
        }
        lines.forEach(System.out::println);
        return lines;
    }

    private static void start(ComposeServer server, String docker) {
        server.startLightApps(docker);
        Shell.run(
                        System.getProperty("skep.home") + "/bin/lib/hosts",
                        "image",
                        server.host.directory() + "/dns.tar",
                        "--with",
                        "/usr/sbin/dnsmasq",
                        "dns:1")
                .expect();
        server.host.shell("server/owner start dns.tar").expect();
        server.installClient();
    }
}
