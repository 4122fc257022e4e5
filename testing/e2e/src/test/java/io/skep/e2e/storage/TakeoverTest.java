package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Of two machines, the survivor takes over with one command, and the other yields when it returns. */
@Tag("privileged")
@ExtendWith(FailureDiagnostics.class)
final class TakeoverTest {
    private static final String STACK = """
            services:
              app:
                image: localhost/bb:1
                pull_policy: never
                stop_grace_period: 100ms
                command: sleep 1d
                volumes: ["data:/data", "./settings:/settings:ro"]
                deploy: {update_config: {monitor: 1s}}
            volumes: {data: }
            """;
    private static final String RECOVER = "skep recover --yes --node-is-off";

    private final Lab lab = new Lab("over");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost home = lab.add(1, "--disk", "4G");
    private final LabHost standby = lab.add(2, "--disk", "4G");
    private final Path project = lab.state().resolve("project");

    @BeforeEach
    void start() throws IOException {
        Files.writeString(Files.createDirectories(project).resolve("compose.yaml"), STACK);
        Files.writeString(Files.createDirectories(project.resolve("settings")).resolve("title"), "holidays");
        Files.writeString(project.resolve("password"), "correct horse\r\n");
        Path image = lab.state().resolve("image.tar");
        lab.hosts("image", image.toString(), "localhost/bb:1");
        lab.hosts().parallelStream().forEach(host -> {
            boot(host);
            host.load(image);
        });
        swarm.init(home);
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void aWorkerTakesOverWithTheSharedStateAndTheOldManagerRejoins() {
        deploy("album");
        swarm.join(standby, "worker");
        assertThat(sh(home, "skep app protect album -y").expect()).containsPattern("Its password is \\w{32}");
        assertThat(sharedState(standby)).isEqualTo("200");
        sh(home, "skep app protect album -y --share-state --password-file password")
                .expect();
        assertProtectWaitsForTheSharedState();
        assertThat(sh(standby, RECOVER).expectFailure()).contains("a manager responds at " + home.address());
        write(home, "album", "late");

        powerOff(home);
        // Both hosts see this directory.
        sh(standby, "rm compose.yaml").expect();
        assertThat(sh(standby, "SKEP_BACKUP_PASSPHRASE=other " + RECOVER).expectFailure())
                .contains("wrong password");
        assertThat(sh(standby, "skep recover --yes --password-file password </dev/null")
                        .expectFailure())
                .contains("nothing has changed", "--node-is-off");
        assertThat(sh(standby, "echo off | skep recover --password-file password")
                        .expect())
                .containsPattern("album +album_data +copy on " + standby.name() + " +the writes since")
                .contains("The recovered apps answer");
        assertThat(inTask(standby, "album", "ls /data; cat /settings/title")).isEqualTo("first\nholidays");
        Await.untilPrints(() -> sh(standby, "cat compose.yaml"), STACK.strip());
        write(standby, "album", "away");
        assertThat(sh(standby, "skep recover </dev/null").expect())
                .contains("The recovered apps answer")
                .doesNotContain("Failed over");

        powerOn(home);
        assertYields("late");
        sh(standby, "skep app failback album").expect();
        assertThat(inTask(home, "album", "ls /data")).isEqualTo("away\nfirst");

        // The roles have changed, so now the first machine has to keep the state.
        Await.untilEquals("the shared state", LabSwarm.SOON, "200", () -> sharedState(home));
        assertThat(sharedState(standby)).isEqualTo("404");
        sh(standby, "skep app protect album -y --no-share-state").expect();
        assertThat(sharedState(home)).isEqualTo("404");
        sh(standby, "skep node promote " + home.name()).expect();
        Await.untilContains(() -> swarm.node(standby, home), "Ready Active Reachable");
        sh(home, "skep node demote " + standby.name()).expect();
        Await.untilContains(() -> swarm.node(home, home), "Ready Active Leader");
    }

    @Test
    void theSecondManagerTakesOverAndTheFirstYieldsWhenItIsConnectedAgain() {
        deploy("album");
        swarm.join(standby, "manager");
        Await.untilContains(() -> swarm.node(home, standby), "Ready Active Reachable");
        sh(home, "skep app protect album -y").expect();
        assertThat(sh(standby, RECOVER).expectFailure()).contains("the cluster still runs");

        home.disconnect();
        Await.untilPrints(() -> sh(standby, "skep recover --dry-run"), "copy on " + standby.name());
        sh(standby, RECOVER).expect();
        write(standby, "album", "away");
        write(home, "album", "unheard");

        home.reconnect();
        assertYields("unheard");
        assertThat(inTask(standby, "album", "ls /data")).isEqualTo("away\nfirst");
        standby.restart();
        swarm.assertAllReady(standby);

        // Now the survivor is the only manager, and has its quorum.
        sh(standby, "skep app move album --to " + home.name() + "; skep volume replicate album_data --now")
                .expect();
        assertThat(sh(standby, RECOVER).expectFailure()).contains("no node is down");
        powerOff(home);
        Await.untilContains(() -> swarm.node(standby, home), "Down");
        assertThat(sh(standby, RECOVER).expect())
                .contains("Failed over album_data")
                .doesNotContain("taken over");
        assertThat(inTask(standby, "album", "ls /data")).isEqualTo("away\nfirst");
    }

    @Test
    void aWorkerTakesOverWithTheRepositoryAndUsesTheNewestDataOfEachApp() {
        List<String> apps = List.of("copied", "saved", "single");
        apps.forEach(this::deploy);
        swarm.join(standby, "worker");
        String repository = " --repository $PWD/repository --password-file password";
        sh(home, "skep app protect copied -y; skep app protect saved -y; skep backup configure" + repository)
                .expect();
        apps.forEach(app -> write(home, app, "second"));
        sh(home, "skep backup run").expect();
        write(home, "copied", "third");
        sh(home, "skep volume replicate copied_data --now").expect();

        powerOff(home);
        assertThat(sh(standby, RECOVER + repository).expect())
                .containsPattern("copied +copied_data +copy on ")
                .containsPattern("saved +saved_data +backup, or else copy on ")
                .containsPattern("single +single_data +backup ");
        assertThat(inTask(standby, "copied", "ls /data; cat /settings/title"))
                .isEqualTo("first\nsecond\nthird\nholidays");
        assertThat(inTask(standby, "saved", "ls /data")).isEqualTo("first\nsecond");
        assertThat(inTask(standby, "single", "ls /data")).isEqualTo("first\nsecond");

        sh(standby, "skep node rm " + home.name()).expect();
        powerOn(home);
        Await.untilPrintsOnly(() -> home.docker("info", "--format={{.Swarm.LocalNodeState}}"), "inactive");
        assertThat(home.docker("ps", "--quiet").expect()).isEmpty();
        assertThat(home.docker("run", "--rm", "--volume=single_data:/data", "localhost/bb:1", "ls", "/data")
                        .expect())
                .isEqualTo("first\nsecond");
    }

    /** A state from before the first copy would leave the app down after a takeover. */
    private void assertProtectWaitsForTheSharedState() {
        String file = "$(docker info --format '{{.DockerRootDir}}')/swarm/shared-state";
        // The node may write the file again before the directory takes its place.
        sh(standby, "until rm " + file + " && mkdir " + file + "; do test -f " + file + "; done")
                .expect();
        assertThat(sh(home, "skep app protect album -y --every 1h").expectFailure())
                .contains("is on, but node " + standby.name() + " has yet to store its copy of the cluster state")
                .doesNotContain("survives");
        sh(standby, "rmdir " + file).expect();
        assertThat(sh(home, "skep app protect album -y").expect()).contains("survives after a command");
        assertThat(sharedState(standby)).isEqualTo("200");
    }

    private void assertYields(String newerFile) {
        Await.untilPrints(() -> standby.skep("status", "--all"), "newer than the copy that took over: " + newerFile);
        assertThat(home.docker("ps", "--quiet").expect()).isEmpty();
        // Its agent reports to the survivor while its own manager is still stopping.
        Await.untilPrintsOnly(
                () -> home.docker("info", "--format={{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}"),
                "active false");
        assertThat(swarm.nodes(standby)).hasSize(2);
        assertThat(sh(home, "ls $(docker info --format '{{.DockerRootDir}}')/backups/*.before-takeover")
                        .expect())
                .endsWith(".age");
    }

    private static void boot(LabHost host) {
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
    }

    private void powerOff(LabHost host) {
        host.disconnect();
        lab.losePower(List.of(host));
    }

    private static void powerOn(LabHost host) {
        host.powerOn();
        host.reconnect();
        boot(host);
    }

    private void deploy(String stack) {
        sh(home, "skep stack deploy -c compose.yaml " + stack).expect();
        write(home, stack, "first");
    }

    private void write(LabHost host, String stack, String file) {
        inTask(host, stack, "echo text >/data/" + file + "; sync /data/" + file + " /data");
    }

    /** Returns the status with which a node's API responds to a request for its copy. */
    private String sharedState(LabHost host) {
        return sh(
                        host,
                        "curl -s -o /dev/null -w '%{http_code}' --unix-socket ${DOCKER_HOST#unix://} http://localhost/skep/takeover/state")
                .expect();
    }

    private static String inTask(LabHost host, String stack, String script) {
        String id =
                host.docker("ps", "--quiet", "--filter=name=" + stack + "_app").expect();
        return host.docker("exec", id, "sh", "-ec", script).expect();
    }

    private Shell.Result sh(LabHost host, String script) {
        return host.exec(
                "env",
                "--chdir=" + project,
                "DOCKER_HOST=" + host.socket(),
                "PATH=" + System.getProperty("skep.home") + "/bin:" + System.getenv("PATH"),
                "sh",
                "-ec",
                script);
    }
}
