package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** {@code skep cluster} on hosts that already have Docker, or were re-imaged. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
final class UsedHostsFaultsTest {
    private static final String SNAP = "snap.docker.dockerd.service";

    @Test
    void respectsDockerAndItsContainers() throws IOException {
        try (DebianLab lab = new DebianLab("uhd")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = lab.addWithDocker(1, 2);
            lab.shell("cp " + DebianLab.packages() + "/skep-{x64,arm64}.tar.gz . || ls *.tar.gz")
                    .expect();
            laptop.write("", "address: uhd1, role: manager", "address: uhd2, engine: docker");

            findsDockerHoweverItRuns(laptop, hosts.get(0));
            keepsContainersAndListeners(laptop, hosts.get(1));
            checksWhoResponds(laptop, hosts.get(0));
        }
    }

    private static void findsDockerHoweverItRuns(ProvisionedLab laptop, DebianHost host) {
        // A real dockerd under the unit name of Ubuntu's snap, without a socket unit.
        host.shell("""
                systemctl stop docker.socket docker.service
                cat >/etc/systemd/system/%1$s <<END
                [Service]
                Type=notify
                ExecStart=/usr/sbin/dockerd --bridge none --iptables=false --ip6tables=false
                [Install]
                WantedBy=multi-user.target
                END
                systemctl enable %1$s
                """.formatted(SNAP)).expect();
        assertThat(laptop.run(1, "skep cluster plan"))
                .contains("uhd1: Docker is stopped, but enabled (docker.service, docker.socket, " + SNAP + ")");
        host.shell("systemctl disable docker.socket docker.service " + SNAP + "; systemctl start " + SNAP)
                .expect();
        assertThat(laptop.apply(1, "")).contains("uhd1: Docker is running (" + SNAP + ")", "nothing was changed");
        host.shell("systemctl stop " + SNAP).expect();
    }

    private static void keepsContainersAndListeners(ProvisionedLab laptop, DebianHost host) {
        host.dockerAsRoot("load", "-i", laptop.lab().image().toString()).expect();
        host.shell("""
                echo 'DOCKER_OPTS="-H tcp://127.0.0.1:2375 --label kept=yes"' >>/etc/default/docker
                systemctl restart docker
                for container in db 'sidecar --network container:db' 'job --rm' stopped; do
                  docker run -d --stop-signal KILL --name $container bb:1 sleep 9999
                done
                docker stop stopped
                """).expect();
        String onTerminal = "TERM=dumb script -qefc 'skep cluster apply' terminal.log";
        String started = "docker inspect -f '{{.State.StartedAt}}' db job";
        String before = host.shell(started).expect();

        assertThat(laptop.run(
                        130,
                        "{ until grep -qs 'Continuing in' terminal.log; do sleep 0.2; done; printf '\\3'; } | "
                                + onTerminal))
                .contains(
                        "restarting Docker stops and starts db, sidecar", "deletes job", "tcp://127.0.0.1:2375 is kept")
                .doesNotContainPattern("\\d{19}");
        assertThat(host.shell(started).expect()).isEqualTo(before);

        assertThat(laptop.run(0, onTerminal))
                .containsOnlyOnce("Continuing in 30 s")
                .contains("Continuing in 1 s");
        assertThat(host.shell("docker ps --format '{{.Names}}'").lines())
                .contains("db", "sidecar")
                .doesNotContain("stopped");
        assertThat(host.shell("ss -Hltn; docker info -f '{{.Labels}}'").expect())
                .contains("127.0.0.1:2375", "kept=yes");
        assertThat(laptop.run(0, "skep cluster plan")).isEqualTo("No changes.");
    }

    private static void checksWhoResponds(ProvisionedLab laptop, DebianHost host) {
        host.shell("""
                systemctl start %1$s
                [ "$(systemctl is-active %1$s)" = inactive ]
                rm /etc/systemd/system/%1$s.d/zz-skep-guard.conf
                systemctl daemon-reload
                systemctl start %1$s
                """.formatted(SNAP)).expect();
        assertThat(laptop.apply(1, "")).contains("responds on Skep's socket", "snap stop --disable docker");
        host.shell("systemctl stop " + SNAP).expect();

        assertThat(laptop.run(0, "TERM=dumb script -qec 'skep cluster apply --yes --renew-certificates' /dev/null"))
                .contains("stops and starts db, sidecar")
                .doesNotContain("Continuing in");

        host.shell("systemctl disable --now skepd.socket; systemctl start " + SNAP)
                .expect();
        assertThat(host.shell("systemctl start skepd.socket").status()).isNotZero();
    }

    @Test
    void replacesReimagedHosts() throws IOException {
        try (DebianLab lab = new DebianLab("uhr")) {
            ProvisionedLab laptop = new ProvisionedLab(lab);
            List<DebianHost> hosts = lab.addBare(1, 2, 3);
            lab.shell("cp " + DebianLab.packages() + "/*.deb .").expect();
            laptop.write("", "address: uhr1, role: manager", "address: uhr2");
            laptop.apply(0, "");
            hosts.get(1).dockerAsRoot("load", "-i", lab.image().toString()).expect();
            laptop.docker("node update --label-add disk=ssd uhr2");
            laptop.docker("service create --quiet --name db --no-resolve-image --stop-signal KILL"
                    + " --constraint node.labels.disk==ssd --mount source=data,target=/data bb:1 sleep 9999");

            restoresTheOnlyManager(laptop, hosts.get(0), hosts.get(1));
            keepsTheOwnerOfAVolume(laptop, hosts.get(1));

            laptop.write(
                    "", "address: uhr1, role: manager", "address: uhr2, role: manager", "address: uhr3, role: manager");
            laptop.apply(0, "");
            reimage(hosts.get(2));
            laptop.apply(0, "");
            assertThat(laptop.nodes())
                    .containsExactly("uhr1 Ready manager", "uhr2 Ready manager", "uhr3 Ready manager");
        }
    }

    private static void restoresTheOnlyManager(ProvisionedLab laptop, DebianHost manager, DebianHost worker) {
        laptop.run(
                0,
                "age-keygen -o KEY-FILE; skep --context home backup create BACKUP-FILE --recipient $(age-keygen -y KEY-FILE)");
        String task = "pgrep -xf 'sleep 9999'";
        String pid = worker.shell(task).expect();
        reimage(manager);

        assertThat(laptop.apply(1, "")).contains("--prepare-restore").doesNotContain("swarm leave");
        laptop.apply(0, "--prepare-restore")
                .lines()
                .filter(line -> line.startsWith("  skep "))
                .forEach(command -> laptop.run(0, command.replace("skep recover", "skep recover --yes")));

        assertThat(laptop.nodes()).containsExactly("uhr1 Ready manager", "uhr2 Ready");
        assertThat(worker.shell(task).expect()).isEqualTo(pid);
    }

    private static void keepsTheOwnerOfAVolume(ProvisionedLab laptop, DebianHost worker) {
        reimage(worker);
        assertThat(laptop.apply(0, "")).contains("owns the volumes data", "skep volume release data");
        worker.dockerAsRoot("load", "-i", laptop.lab().image().toString()).expect();
        assertThat(laptop.nodes()).hasSize(3);
        assertThat(worker.dockerAsRoot("volume", "ls", "-q").expect()).isEmpty();

        laptop.run(0, "skep --context home volume release data");
        Await.untilEquals(
                "db starts empty on the new node",
                Duration.ofMinutes(2),
                "data",
                () -> worker.dockerAsRoot("volume", "ls", "-q").expect());
    }

    private static void reimage(DebianHost host) {
        host.shell("""
                dpkg --purge skep
                rm -rf /var/lib/skep/* /etc/skep/* /var/lib/skep-cluster
                systemd-id128 new >/etc/machine-id
                """).expect();
    }
}
