package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.UmlLab;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.condition.EnabledOnOs;

/** {@code skep cluster test --failover} moves a replicated volume between two real kernels. */
@Tag("privileged")
@Tag("slow")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/trial cluster-faults runs it")
@EnabledOnOs(architectures = "amd64", disabledReason = "User-Mode Linux runs only on x64")
final class ReplicaProofFaultsTest {
    private static final List<Integer> GUESTS = List.of(1, 2);

    @Test
    void movesTheTestVolumeAndRemovesBothReplicas() {
        try (UmlLab lab = new UmlLab("rpf", GUESTS.size(), true)) {
            form(lab);
            String report = laptop(lab, "skep cluster test --failover --timeout 5m 2>&1")
                    .expect();

            assertThat(report)
                    .containsPattern("replica +(rpf.) +(?!\\1)rpf. +[0-9.]+ s +[0-9.]+ s")
                    .contains("leader: needs three managers");
            assertThat(laptop(lab, "skep --host " + lab.dockerHost(1) + " volume ls")
                            .expect())
                    .doesNotContain("skep-probe");
            for (int guest : GUESTS) {
                assertThat(lab.shell(guest, "losetup; find /var/lib/skep/engine/volumes -name '*skep-probe*'")
                                .expect())
                        .isEmpty();
            }
        }
    }

    /** The guests have neither sshd nor systemd, so the lab's own channel and a script take their places. */
    private static void form(UmlLab lab) {
        laptop(lab, """
                mkdir bin
                cat >bin/ssh <<'END'
                #!/bin/bash
                host=${*: -2:1}
                exec "$TREE/testing/lib/uml/guests" exec "${host#rpf}" sh -c "PATH=/opt/skep/bin:\\$PATH; ${*: -1}"
                END
                for home in guest{1,2}/root/opt/skep; do
                  mkdir -p $home/bin
                  ln -s "$TREE/packaging" $home/
                  printf '#!/bin/sh\\n[ "$*" = "is-active skepd.service" ] && echo active\\n' >$home/bin/systemctl
                  chmod +x bin/ssh $home/bin/systemctl
                done
                echo '{name: home, hosts: [{address: rpf1, role: manager}, {address: rpf2}]}' >cluster.yaml
                """).expect();
        for (int guest : GUESTS) {
            lab.shell(guest, """
                    ln -s skep.sock /run/docker.sock
                    SKEP_BUILT=%1$s SKEP_JAVA_HOME=%2$s setsid -f %1$s/bin/skepd -H unix:///run/skep.sock </dev/null &>/dev/console
                    """.formatted(UmlLab.HOME, System.getProperty("java.home")))
                    .expect();
        }
        for (int guest : GUESTS) {
            Await.until(
                    "skepd has started",
                    ReplicaCluster.SETTLED,
                    () -> docker(lab, guest, "version").status() == 0,
                    () -> lab.console(guest));
        }
        docker(lab, 1, "swarm init --advertise-addr " + lab.address(1)).expect();
        String token = docker(lab, 1, "swarm join-token -q worker").expect();
        // On a busy machine the command times out, and the node joins nevertheless.
        Shell.Result join = docker(lab, 2, "swarm join --token " + token + " " + lab.address(1));
        Await.until(
                "the worker has joined",
                ReplicaCluster.SETTLED,
                () -> docker(lab, 1, "node ls").out().contains("rpf2"),
                join::err);
    }

    private static Shell.Result docker(UmlLab lab, int guest, String arguments) {
        return laptop(lab, "docker -H " + lab.dockerHost(guest) + " " + arguments);
    }

    private static Shell.Result laptop(UmlLab lab, String lines) {
        String home = lab.state().toString();
        Map<String, String> environment = Map.of(
                "HOME",
                home,
                "PATH",
                home + "/bin:" + UmlLab.HOME + "/bin:" + System.getenv("PATH"),
                "TREE",
                UmlLab.HOME.toString(),
                "UML_STATE",
                home,
                "UML_PREFIX",
                "rpf",
                "UML_KIT",
                UmlLab.CACHE.resolve("uml-kit").toString());
        return Shell.run(Duration.ofMinutes(20), environment, List.of("env", "-C", home, "bash", "-ec", lines));
    }
}
