package io.skep.e2e.install;

import static io.skep.e2e.install.ComposeServer.ADOPT;
import static io.skep.e2e.install.ComposeServer.LEAVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Adopts servers with Compose projects and returns them, through kills and power cuts. Run by bin/trial cluster-faults.
 */
@Tag("privileged")
@Tag("slow")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
@ExtendWith(FailureDiagnostics.class)
final class ComposeServerFaultsTest {
    private static final String UNDO = ADOPT + " --undo";
    private static final String DOCKER_HAS_LIBRARY = "test ! -e /var/lib/skep/engine/volumes/library/_data/video";

    @Test
    void keepsEveryRowThroughAGrowingCluster() throws IOException {
        try (ComposeServer server = new ComposeServer("srvj")) {
            server.startAllApps("28");
            server.installClient();
            AdoptionCost cost = AdoptionCost.measure(server);
            server.convert("proxy", "ledger", "notes");
            server.host.reboot();
            server.assertOnSkep();

            DebianHost second = server.addHosts(2, 3).getFirst();
            server.type("skep cluster add --yes srvj2 --role manager; skep cluster add --yes srvj3 --role witness");
            // An adopted file stays in place, which ties its service to the node.
            server.type("cd apps/ledger; skep compose up --wait --overwrite ./database.sh");
            server.type("skep volume move ledger_db --to srvj2");
            server.assertOnSkep();
            assertThat(second.dockerAsRoot("ps").expect()).contains("ledger_db");

            server.type("""
                    cd apps/ledger
                    sed -i s/built/rebuilt/ Dockerfile
                    echo GREETING=updated >.env
                    skep compose up --build --wait""");
            server.app("ledger").expectAbout("rebuilt updated");
            server.assertOnSkep();

            leave(server);
            server.host.reboot();
            server.assertOnDocker();
            cost.assertNoDataWasCopied();
        }
    }

    @Test
    void applyUpgradesAServerThatTheLastReleaseHasAdopted() throws IOException {
        try (ComposeServer server = new ComposeServer("srvold")) {
            server.startAllApps("28");
            server.installClient(EarlierRelease.LAST);
            server.type(ADOPT);
            server.assertOnSkepWithoutCompose();
            String version = "docker version --format '{{.Server.Version}} {{json .Server.Components}}'";
            assertThat(server.type(version)).contains(EarlierRelease.LAST.version());
            String containers = server.containers();
            // The others look up a service's name, which waits for the daemon.
            List<ServerApp> direct =
                    Stream.of("photos", "wiki", "paste").map(server::app).toList();
            direct.forEach(ServerApp::takeFailures);

            server.installClient();
            System.out.println("longest pauses during the upgrade: "
                    + server.downtimes(() ->
                            assertThat(server.type("skep cluster apply --yes")).contains(": upgraded")));
            server.assertOnSkepWithoutCompose();
            assertThat(direct).flatMap(ServerApp::takeFailures).isEmpty();
            assertThat(server.containers()).isEqualTo(containers);
            assertThat(server.type(version)).doesNotContain(EarlierRelease.LAST.version());
            assertThat(server.type("skep cluster plan")).contains("No changes.");

            server.host.reboot();
            server.assertOnSkepWithoutCompose();
            leave(server);
        }
    }

    @Test
    void settlesTheStacksThatTheLastReleaseHasBegun() throws IOException {
        try (ComposeServer server = new ComposeServer("srvi")) {
            server.startLightApps("28");
            server.installClient(EarlierRelease.LAST);
            server.type("cp -a .local/share/skep-client earlier-client");
            String earlier = "earlier-client/bin/" + ADOPT;
            server.installClient();

            server.killAt(": waiting for the apps", earlier);
            server.type(UNDO);
            server.assertOnDocker();

            server.killAt(": waiting for the apps", earlier);
            assertThat(server.type(ADOPT)).contains("has started them", "is adopted");
            server.assertOnSkepWithoutCompose();
            leave(server);
        }
    }

    @Test
    void beginsAgainIfTheLastReleaseHasNotStartedAllStacks() throws IOException {
        try (ComposeServer server = new ComposeServer("srvh")) {
            server.startLightApps("28");
            server.installClient(EarlierRelease.LAST);
            server.killAt(": starting the apps", ADOPT);

            server.installClient();
            assertThat(server.type(ADOPT)).contains("first returns to Docker", "is adopted");
            server.assertOnSkep();
            assertThat(server.type("docker service ls -q")).isEmpty();
        }
    }

    @Test
    void keepsPlainContainersAndUnusualNetworks() throws IOException {
        try (ComposeServer server = new ComposeServer("srvn")) {
            server.startAllApps("28");
            server.installClient();
            String networks = server.host.directory() + "/server/networks";
            server.type(networks + " start");
            for (Runnable step : List.<Runnable>of(
                    () -> server.type(ADOPT),
                    () -> server.type("skep net create alone"),
                    server.host::losePower,
                    () -> server.type(LEAVE))) {
                server.type(networks + " write more; sync -f /var/lib");
                String files = server.type(networks + " read");
                step.run();
                Await.untilEquals(
                        "the containers reach each other",
                        Shell.COMMAND_TIMEOUT,
                        "",
                        () -> server.type(networks + " check >trace 2>&1 || tail -n 2 trace"));
                assertThat(server.type(networks + " read")).isEqualTo(files);
            }
        }
    }

    @Test
    void returnsToDocker20() throws IOException {
        adoptAndLeave("srvo", "20");
    }

    @Test
    void returnsToTheImageStoreOfContainerd() throws IOException {
        adoptAndLeave("srvc", "28-containerd");
    }

    private static void adoptAndLeave(String prefix, String docker) throws IOException {
        try (ComposeServer server = new ComposeServer(prefix)) {
            server.startAllApps(docker);
            server.installClient();
            AdoptionCost cost = AdoptionCost.measure(server);
            leave(server);
            cost.assertNoDataWasCopied();
        }
    }

    @Test
    void resumesAfterAKillAtEachStep() throws IOException {
        try (ComposeServer server = new ComposeServer("srvk")) {
            server.startLightApps("28");
            server.installClient();
            String containers = server.containers();
            killAtEach(
                    server,
                    ADOPT,
                    "installing Skep",
                    "copying settings and images",
                    "configuring Skep",
                    "recording which apps respond");
            assertThat(server.containers()).isEqualTo(containers);
            killAtEach(
                    server,
                    ADOPT,
                    "replacing Docker",
                    "creating the cluster",
                    "waiting for the apps",
                    "adding it to",
                    "completing the setup");
            server.type(ADOPT);
            server.assertOnSkep();

            killAtEach(
                    server,
                    LEAVE,
                    "fetching its images",
                    "stopping",
                    "switching to Docker",
                    "creating its containers",
                    "starting",
                    "cleaning up");
            leave(server);
        }
    }

    @Test
    void resumesAfterPowerCuts() throws IOException {
        try (ComposeServer server = new ComposeServer("srvp")) {
            server.startLightApps("20");
            server.installClient();
            server.cutPowerAt(": copying settings and images", "true", ADOPT);
            server.assertOnDocker();
            server.cutPowerAt(": replacing Docker", "! " + DOCKER_HAS_LIBRARY, ADOPT);
            server.assertOnDocker();
            server.cutPowerAt(": creating the cluster", "true", ADOPT);
            server.type(ADOPT);
            server.host.losePower();
            server.assertOnSkep();

            server.cutPowerAt(": switching to Docker", DOCKER_HAS_LIBRARY, LEAVE);
            server.cutPowerAt(": starting", "true", LEAVE);
            server.type(LEAVE);
            server.host.losePower();
            server.assertOnDocker();
            server.assertComposeOwnsTheProjects();
        }
    }

    @Test
    void undoesAnInterruptedOrFailedAdoption() throws IOException {
        try (ComposeServer server = new ComposeServer("srvu")) {
            server.startLightApps("28");
            server.installClient();
            // This app listens only while dockerd runs.
            server.type("""
                    docker run -d --name fussy --restart always --init -p 8008:80 -v /run:/host:ro \\
                      rows:1 sh -c 'if [ -e /host/docker.pid ]; then exec /serve; fi; exec sleep 9999'""");
            String containers = server.type("docker ps -q | sort");

            assertThat(server.typeFailing(ADOPT + " --timeout 45s"))
                    .contains("fussy: ", "failed and was undone")
                    .doesNotContain("is not running");
            server.assertOnDocker();
            assertThat(server.type("docker ps -q | sort")).isEqualTo(containers);

            server.cutPowerAt(": replacing Docker", "! " + DOCKER_HAS_LIBRARY, ADOPT);
            server.cutPowerAt(": returning to Docker", DOCKER_HAS_LIBRARY, UNDO);
            server.type(UNDO);
            server.assertOnDocker();
            assertThat(server.type("docker ps -q | sort")).isEqualTo(containers);
        }
    }

    @Test
    void keepsUnusualVolumesAndImages() throws IOException {
        try (ComposeServer server = new ComposeServer("srvv")) {
            server.startLightApps("28-containerd");
            server.installClient();
            server.host
                    .shell("server/unusual-apps start; server/unusual-apps check")
                    .expect();
            server.killAt(": creating the cluster", ADOPT);
            for (String command : List.of(UNDO, ADOPT, LEAVE, ADOPT)) {
                server.type(command);
                server.host.shell("server/unusual-apps check").expect();
            }
            server.assertOnSkep();
        }
    }

    @Test
    void joinsAnExistingClusterOverSsh() throws IOException {
        try (ComposeServer server = new ComposeServer("srvr")) {
            server.startLightApps("28");
            DebianHost manager = server.lab.addBare(2).getFirst();
            String packages = " --package " + DebianLab.packages();
            String adopt = "skep cluster adopt --yes --role worker pi@srvr1" + packages;
            server.lab
                    .follow("skep cluster init pi@srvr2; skep cluster apply" + packages, _ -> false)
                    .expect();

            String started = "waiting for the apps";
            assertThat(server.lab.follow(adopt, line -> line.contains(started)).out())
                    .contains(started);
            server.lab.follow(adopt + " --undo", _ -> false).expect();
            server.assertOnDocker();
            assertThat(nodes(manager)).containsExactly("srvr2");
            assertThat(manager.shell("skep volume ls").expect()).doesNotContain("srvr1");

            server.lab.follow(adopt, _ -> false).expect();
            assertThat(server.lab
                            .follow("skep cluster plan" + packages, _ -> false)
                            .expect())
                    .contains("No changes.");
            server.assertOnSkep();
            assertThat(nodes(manager)).containsExactly("srvr1", "srvr2");

            server.lab.follow(LEAVE + " srvr1", _ -> false).expect();
            server.assertOnDocker();
            server.assertComposeOwnsTheProjects();
            assertThat(nodes(manager)).containsExactly("srvr2");
            assertThat(manager.dockerAsRoot("service", "ls", "-q").lines()).isEmpty();
        }
    }

    @Test
    void adoptsTwoServersOfWhichOneHasItsDataOnAnotherDisk() throws IOException {
        try (ComposeServer server = new ComposeServer("srvt")) {
            server.startLightApps("28");
            DebianHost second = server.lab.addWithDocker(2).getFirst();
            second.shell("""
                    mkdir -p /srv/disk /srv/diary /usr/libexec/docker/cli-plugins
                    ln -sf %s/usr/libexec/docker/cli-plugins/docker-compose /usr/libexec/docker/cli-plugins/
                    mount -t tmpfs -o size=2G,mode=755 disk /srv/disk
                    echo '{"data-root": "/srv/disk/docker"}' >/etc/docker/daemon.json
                    systemctl restart docker
                    docker load -i %s
                    cd /srv/diary
                    cat >compose.yaml <<'END'
                    services:
                      web: {image: "bb:1", pull_policy: never, restart: always, init: true, command: sleep 9999, volumes: [pages:/data]}
                    volumes: {pages: }
                    END
                    docker compose up -d
                    """.formatted(System.getProperty("skep.newer.docker"), server.lab.image()))
                    .expect();
            String append =
                    "docker exec $(docker ps -qf name=diary) sh -c 'echo >>/data/page; stat -c %i:%s /data/page'";
            String inode = second.shell(append).expect().replace(":1", "");
            String packages = " --package " + DebianLab.packages();

            server.lab
                    .follow(ADOPT + " pi@srvt1 pi@srvt2" + packages, _ -> false)
                    .expect();
            server.assertOnSkep();
            assertThat(nodes(server.host)).containsExactly("srvt1", "srvt2");
            assertThat(second.shell(append).expect()).isEqualTo(inode + ":2");
            assertThat(server.lab
                            .follow("skep cluster plan" + packages, _ -> false)
                            .expect())
                    .contains("No changes.");

            server.lab.follow(LEAVE + " srvt2", _ -> false).expect();
            server.assertOnSkep();
            assertThat(second.shell("systemctl is-active docker; " + append).lines())
                    .containsExactly("active", inode + ":3");
        }
    }

    private static List<String> nodes(DebianHost manager) {
        return manager.dockerAsRoot("node", "ls", "--format", "{{.Hostname}}").lines();
    }

    private static void killAtEach(ComposeServer server, String command, String... steps) {
        for (String step : steps) {
            server.killAt(": " + step, command);
        }
    }

    private static void leave(ComposeServer server) {
        server.type(LEAVE);
        server.assertOnDocker();
        server.assertComposeOwnsTheProjects();
    }
}
