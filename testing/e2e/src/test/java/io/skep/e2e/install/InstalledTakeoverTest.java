package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.ProvisionedLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** From a laptop, an owner installs two machines, loses the manager, and gets it back with its role and its app. */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
final class InstalledTakeoverTest {
    private static final String STACK = """
            services:
              app:
                image: bb:1
                pull_policy: never
                stop_signal: SIGKILL
                command: sh -c 'hostname >>/data/starts; sync; exec sleep 1d'
                hostname: "{{.Node.Hostname}}"
                volumes: ["data:/data"]
            volumes: {data: }
            """;

    @Test
    void theWorkerTakesOverAndApplyGivesTheRolesBack() throws IOException {
        try (DebianLab lab = new DebianLab("two")) {
            List<DebianHost> hosts = lab.addBare(1, 2);
            DebianHost home = hosts.getFirst();
            ProvisionedLab laptop = new ProvisionedLab(lab);
            String packages = "--package " + DebianLab.packages();
            laptop.write("", "address: two1, role: manager", "address: two2");
            laptop.apply(0, packages);
            hosts.forEach(host ->
                    host.dockerAsRoot("load", "-i", lab.image().toString()).expect());
            Files.writeString(lab.laptop().resolve("compose.yaml"), STACK);
            laptop.run(0, """
                    export DOCKER_CONTEXT=home SKEP_BACKUP_PASSPHRASE=honey
                    skep node pause two2; skep stack deploy notes; skep node resume two2
                    skep app protect notes --yes --share-state""");

            home.machine().disconnect();
            laptop.run(0, "SKEP_BACKUP_PASSPHRASE=honey skep recover --yes --node-is-off two2");
            assertThat(starts(hosts.getLast())).isEqualTo("two1\ntwo2");

            home.machine().reconnect();
            Await.untilEquals(
                    "the old manager has yielded",
                    LabSwarm.SOON,
                    "",
                    () -> home.dockerAsRoot("ps", "--quiet").expect());
            laptop.apply(0, packages);
            assertThat(laptop.nodes()).containsExactly("two1 Ready manager", "two2 Ready");
            laptop.run(0, "skep app failback notes --context home");
            assertThat(starts(home)).isEqualTo("two1\ntwo2\ntwo1");
        }
    }

    @Test
    void aComposeServerGetsAStandbyAndLeavesWithThePlainCommands() throws IOException {
        try (ComposeServer server = new ComposeServer("pair")) {
            DebianHost home = server.host;
            Shell.run("cp", server.lab.image().toString(), home.directory() + "/image.tar")
                    .expect();
            home.shell("""
                    plugins=/usr/libexec/docker/cli-plugins
                    install -D %s$plugins/docker-compose $plugins/docker-compose
                    docker load -i image.tar
                    mkdir -p /srv/notes/files /etc/docker/certs.d/registry.home
                    echo public >/etc/docker/certs.d/registry.home/ca.crt
                    echo private >/etc/docker/certs.d/registry.home/client.key
                    cd /srv/notes
                    printf first >files/index.html
                    echo 'services: {web: {image: "bb:1", command: httpd -f -h /files, stop_signal: SIGKILL, restart: always,
                      ports: ["8081:80"], volumes: ["./files:/files", "data:/data"]}}
                    volumes: {data: {}}' >compose.yaml
                    docker compose up -d
                    """.formatted(System.getProperty("skep.newer.docker"))).expect();
            server.installClient();
            server.type(ComposeServer.ADOPT);
            DebianHost standby = server.addHosts(2).getFirst();

            assertThat(server.type("skep cluster add " + standby.name())).contains("the docker CLI, Docker Compose");
            assertThat(standby.shell("ls /etc/docker/certs.d/registry.home").expect())
                    .isEqualTo("ca.crt");
            server.type("SKEP_BACKUP_PASSPHRASE=honey skep app protect --all --yes");

            home.machine().disconnect();
            standby.shell("SKEP_BACKUP_PASSPHRASE=honey skep recover --yes --node-is-off")
                    .expect();
            assertThat(standby.shell("cd /srv/notes; printf away >files/index.html; docker compose ps --services")
                            .expect())
                    .isEqualTo("web");

            home.machine().reconnect();
            Await.untilSucceeds(() -> standby.shell("skep app failback --all --dry-run"));
            standby.shell("skep app failback --all").expect();
            assertThat(server.type(ComposeServer.LEAVE))
                    .contains("the protection of project notes ends")
                    .doesNotContain("unused");
            home.machine().awaitPage("8081", "away");
            // The lab's root is an overlay, whose times cannot prove that old data is unchanged, so that stays.
            assertThat(home.shell("! systemctl -q is-active skepd && ls /srv/notes")
                            .lines())
                    .map(name -> name.replaceFirst("-[0-9TZ]+$", ""))
                    .containsExactly("compose.yaml", "files", "files.replaced");
        }
    }

    private static String starts(DebianHost host) {
        String id = host.dockerAsRoot("ps", "--quiet").expect();
        return host.dockerAsRoot("exec", id, "cat", "/data/starts").expect();
    }
}
