package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Administers one manager and a Docker Engine from a second laptop: connect, reboot, reset and restore. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class SingleManagerFaultsTest {
    @Test
    void aSecondLaptopDoesEverything() throws IOException {
        try (DebianLab lab = new DebianLab("one")) {
            lab.allowReboots();
            DebianHost manager = lab.addBare(1).getFirst();
            DebianHost docker = lab.addWithDocker(2).getFirst();
            ProvisionedLab laptop = new ProvisionedLab(lab);
            String packages = "--package " + DebianLab.packages();
            String repository = "sftp:pi@" + docker.address() + ":backups";
            String[] hosts = {"address: one1, role: manager", "address: one2, engine: docker"};
            laptop.write(
                    "backup: {repository: '" + repository
                            + "', every: 0, ssh-key-file: .ssh/key, known-hosts-file: .ssh/known_hosts}",
                    hosts);
            assertThat(laptop.run(1, "skep cluster connect one1")).contains("its daemon is not running");
            assertThat(laptop.apply(0, packages)).contains("backs up to " + repository);

            laptop.run(0, "mv .skep lost; rm -r .docker cluster.yaml; skep cluster connect one2");
            laptop.run(0, "cmp {lost,.skep}/clusters/home/restic-password");
            assertThat(laptop.run(0, "skep cluster plan " + packages)).startsWith("No changes.");
            laptop.run(0, lab.network().cli() + " --context home-one2 ps");

            reboot(laptop, manager, docker);

            laptop.run(0, "RESTIC_PASSWORD=honey skep backup configure --repository /srv/backups");
            laptop.run(0, "skep cluster reset --yes");
            List.of(manager, docker)
                    .forEach(host ->
                            host.shell("test ! -e /var/lib/skep-cluster").expect());
            assertThat(docker.shell("docker images").expect()).doesNotContain("probe");

            laptop.write("", hosts);
            assertThat(laptop.apply(0, "--prepare-restore " + packages)).contains("--repository /srv/backups");
        }
    }

    private static void reboot(ProvisionedLab laptop, DebianHost manager, DebianHost docker) {
        for (DebianHost host : List.of(manager, docker)) {
            host.dockerAsRoot("load", "-i", laptop.lab().image().toString()).expect();
        }
        laptop.docker("service create -q --no-resolve-image --name web --replicas 2 --stop-signal KILL bb:1");
        docker.shell("docker run -d --name photos --restart always --stop-signal KILL bb:1")
                .expect();
        docker.shell("echo 'deb file:/missing ./' >/etc/apt/sources.list").expect();
        assertThat(laptop.run(1, "skep cluster reboot --upgrade one2")).contains("failed to upgrade the packages");

        assertThat(laptop.lab()
                        .follow("exec skep cluster reboot --timeout 4m one1 one2", "one1: rebooting"::equals)
                        .out())
                .containsSubsequence(
                        "container photos stops",
                        "fewer than three managers",
                        "one2: rebooted",
                        "one1: rebalancing",
                        "one1: rebooting");
        assertThat(laptop.run(0, "skep cluster reboot --timeout 4m")).contains("one1: rebooted");

        for (DebianHost host : List.of(manager, docker)) {
            assertThat(host.shell("wc -l <boots").expect()).isEqualTo("2");
        }
        assertThat(laptop.docker("service ls")).contains("2/2");
        assertThat(laptop.docker("node ls")).doesNotContain("Pause");
    }
}
