package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A host on which the owner has replaced Docker with Skep by hand, so that Docker's containers and volumes remain. */
@Timeout(600)
final class ReplacedDockerTest {
    private static final String PACKAGE =
            System.getProperty("os.arch").equals("aarch64") ? "skep-arm64.deb" : "skep-amd64.deb";

    @Test
    void noAppStartsEmptyOrTwice() throws IOException {
        try (DebianLab lab = new DebianLab("rdk")) {
            DebianHost host = lab.addWithDocker(1).getFirst();
            Files.copy(DebianLab.packages().resolve(PACKAGE), host.directory().resolve("skep.deb"));
            host.dockerAsRoot("load", "-i", lab.image().toString()).expect();
            assertThat(host.shell("""
                    docker run --rm --network none -v notes_db:/db -v other:/other bb:1 sh -c 'echo rows | tee /db/rows /other/rows'
                    SKEP_TRAIN=no dpkg --install skep.deb
                    systemctl disable --now docker.socket docker.service
                    systemctl start skepd
                    docker swarm init --advertise-addr %s
                    """.formatted(host.address())).expect()).contains("skep cluster adopt");
            host.dockerAsRoot("load", "-i", lab.image().toString()).expect();

            aDeploymentStopsUntilItsVolumesAreThere(host);
            aTaskOfAnotherClientWaits(host);
            namesResolveDuringARestart(host);
            dockerStartsOnlyWithoutSkep(host);
        }
    }

    private static void aDeploymentStopsUntilItsVolumesAreThere(DebianHost host) throws IOException {
        Files.writeString(host.directory().resolve("compose.yaml"), """
                name: notes
                services:
                  web: {image: 'bb:1', command: httpd -f -h /db, stop_signal: KILL, volumes: ['db:/db', 'media:/media']}
                volumes: {db: {}, media: {external: true}}
                """);
        String copy = "skep volume import notes_db /var/lib/docker/volumes/notes_db/_data --node rdk1";
        assertThat(host.shell("skep stack deploy --detach --resolve-image never")
                        .expectFailure())
                .contains(copy);
        assertThat(host.shell(copy + "; skep stack diff --resolve-image never 2>&1")
                        .out())
                .contains("warning", "external volume media not found");
        assertThat(host.shell("skep compose up -d").expectFailure()).contains("skep volume create media");
        assertThat(host.shell("skep volume create media; skep compose up -d; skep compose exec -T web cat /db/rows")
                        .expect())
                .endsWith("rows");
    }

    private static void aTaskOfAnotherClientWaits(DebianHost host) {
        host.shell("docker service create -d --no-resolve-image --name other --network notes_default --stop-signal KILL"
                        + " --mount src=other,dst=/other bb:1 sleep 999")
                .expect();
        awaitOutput(host, "skep status", "skep volume import other");
        host.shell("""
                skep stop other
                skep volume import other /var/lib/docker/volumes/other/_data --node rdk1
                skep start other
                docker exec "$(docker ps -q -f name=other)" grep rows /other/rows
                """).expect();
    }

    /** Like nginx, the client keeps one socket and repeats its query. The first response must have the address. */
    private static void namesResolveDuringARestart(DebianHost host) {
        assertThat(host.shell("""
                pid=$(docker inspect -f '{{.State.Pid}}' "$(docker ps -q -f name=other)")
                timeout 60 nsenter -n -t "$pid" perl -MIO::Socket::INET -MIO::Select -le '
                  $socket = IO::Socket::INET->new(PeerAddr => "127.0.0.11:53", Proto => "udp");
                  for $id (1, 2) {
                    do { $socket->send(pack "n6 C/a x n2", $id, 256, 1, 0, 0, 0, "web", 1, 1) }
                      until IO::Select->new($socket)->can_read(0.1)
                        && ($socket->recv($response, 512) // die $!) && $id == unpack "n", $response;
                    print unpack "x6 n", $response;
                    system "systemctl stop skepd; systemctl start --no-block skepd" if $id == 1;
                  }'
                """).lines()).containsExactly("1", "1");
    }

    private static void dockerStartsOnlyWithoutSkep(DebianHost host) {
        String platform = "docker version -f '{{.Server.Platform.Name}}'";
        assertThat(host.shell(
                                "systemctl enable --now docker.socket docker.service; systemctl is-active docker.socket docker.service")
                        .out())
                .isEqualTo("inactive\ninactive\n");
        assertThat(host.shell("""
                docker swarm leave --force
                rm /etc/systemd/system/docker.*.d/zz-skep-guard.conf
                systemctl daemon-reload
                systemctl start docker
                skep doctor
                """).out()).contains("a second engine has taken /run/docker.sock");
        host.shell("systemctl stop docker.socket docker.service").expect();
        awaitOutput(host, platform, "Skep");

        assertThat(host.shell("""
                systemctl restart skepd.socket skepd.service
                systemctl disable --now skepd.socket skepd.service
                systemctl reset-failed
                systemctl start docker
                docker volume ls -q
                """).lines()).containsExactly("notes_db", "other");
    }

    private static void awaitOutput(DebianHost host, String command, String text) {
        Await.until(
                command + " prints " + text,
                LabSwarm.SOON,
                () -> host.shell(command).out().contains(text),
                () -> host.shell(command).out());
    }
}
