package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An app with a library on mergerfs survives the loss of one of two managers, and goes home to it under a new ID. */
@Tag("privileged")
class TwoMachinesTest {
    private static final String PROJECT = """
        name: album
        services:
          app:
            image: localhost/bb:1
            pull_policy: never
            stop_grace_period: 100ms
            command: sh -c 'while usleep 50000; do echo row >>/db/rows; done'
            volumes: ["db:/db", "../pool/photos:/photos"]
            deploy: {update_config: {monitor: 1s}}
        volumes: {db: }
        """;

    private final Lab lab = new Lab("pair");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost home = lab.add(1, "--disk", "4G");
    private final LabHost standby = lab.add(2, "--disk", "4G");
    private final Path projects = lab.state().resolve("projects");
    private final Path image = lab.state().resolve("image.tar");

    @BeforeEach
    void start() throws IOException {
        Files.createDirectories(projects);

        lab.hosts("image", image.toString(), "localhost/bb:1");
        lab.hosts().parallelStream().forEach(host -> {
            boot(host);
            host.load(image);
        });
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void failsOverOnACopyWithAnotherOwnerAndReturnsToTheRejoinedHome() throws IOException {
        swarm.init(home);
        deploy(home);
        assertThat(join(standby, home, "manager").err()).contains("with two managers, the cluster needs both");
        Await.untilContains(() -> swarm.node(home, standby), "Ready Active Reachable");
        assertThat(home.skep("app", "protect", "album", "-y").expect())
                .containsPattern("pool/photos +periodic")
                .contains("--node-is-off");
        shell(standby, "chown 1234 pool/photos.standby-*/data/first");
        inTask(home, "echo late >/photos/second; sync");

        home.disconnect();
        lab.losePower(List.of(home));
        standby.skep("swarm", "init", "--force-new-cluster", "--advertise-addr", standby.address())
                .expect();
        Await.untilContains(() -> swarm.node(standby, home), "Down");
        Shell.Result failover = standby.skep("app", "failover", "album", "-y", "--node-is-off");
        failover.expect();
        assertThat(failover.err()).contains("data/first", "another owner");
        assertThat(inTask(standby, "echo away >/photos/third; ls /photos")).isEqualTo("first\nthird");

        home.powerOn();
        home.reconnect();
        boot(home);
        Await.untilSucceeds(() -> home.skep("swarm", "leave", "--force"));
        assertThat(join(home, standby, "worker").err()).isEmpty();
        Await.untilPrints(() -> standby.skep("status", "--all"), "newer than the copy that took over: second");
        standby.skep("app", "failback", "album").expect();

        assertThat(inTask(home, "ls /photos")).isEqualTo("first\nthird");
        assertThat(shell(home, "cat pool/photos.replaced-*/second")).isEqualTo("late");
    }

    @Test
    void anAppThatIsCutOffKeepsWritingUnlessItsFailoverIsUnattended() throws IOException {
        LabHost witness = lab.add(3);
        boot(witness);
        witness.load(image);
        swarm.init(witness);
        witness.docker("node", "update", "--availability=drain", witness.name()).expect();
        swarm.join(home, "worker");
        swarm.join(standby, "worker");
        swarm.assertAllReady(witness);
        deploy(witness);
        // A lease that was taken has to be given up too.
        witness.skep("app", "protect", "album", "-y", "--method=periodic", "--pause=always")
                .expect();
        assertThat(witness.skep("app", "protect", "album", "--dry-run").expect())
                .doesNotContain("--node-is-off");
        witness.skep("app", "protect", "album", "-y", "--pause=unattended").expect();
        witness.skep("volume", "replicate", "album_db", "--now").expect();

        home.disconnect();
        // These rows take at least 25 seconds, twice as long as a lease.
        int wanted = rows() + 500;
        Await.untilMatches("the app keeps writing", Duration.ofMinutes(2), this::rows, rows -> rows > wanted);
        Await.untilContains(() -> swarm.node(witness, home), "Down");
        assertThat(witness.skep("app", "failover", "album", "-y").expectFailure())
                .contains("--node-is-off");

        home.reconnect();
        swarm.assertAllReady(witness);
        witness.skep("app", "protect", "album", "-y", "--accept-loss=1h").expect();
        home.disconnect();
        Await.untilPrintsOnly(() -> home.docker("ps", "--format={{.State}}"), "paused");
        home.reconnect();
    }

    private void boot(LabHost host) {
        shell(host, """
                mkdir -p %1$s; mount --bind %1$s $PWD; cd $PWD
                mkdir -p disk1 disk2 pool; mergerfs -o minfreespace=1M,category.create=mfs $PWD/disk1:$PWD/disk2 pool >/dev/null 2>&1""".formatted(host.directory().resolve("data/projects")));
        host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
    }

    private void deploy(LabHost manager) throws IOException {
        Path file = Files.writeString(lab.state().resolve("compose.yaml"), PROJECT);
        shell(
                home,
                "mkdir -p album pool/photos; echo beach >pool/photos/first; cd album; cp " + file + " .; DOCKER_HOST="
                        + manager.socket() + " " + System.getProperty("skep.home") + "/bin/skep compose up -d --wait");
    }

    private static Shell.Result join(LabHost host, LabHost manager, String role) {
        Shell.Result result = host.skep(
                "swarm",
                "join",
                "--advertise-addr",
                host.address(),
                "--token",
                manager.docker("swarm", "join-token", "--quiet", role).expect(),
                manager.address() + ":2377");
        result.expect();
        return result;
    }

    private int rows() {
        return Integer.parseInt(inTask(home, "wc -l </db/rows"));
    }

    private String inTask(LabHost host, String script) {
        return host.docker("exec", host.docker("ps", "-q").expect(), "sh", "-ec", script)
                .expect();
    }

    private String shell(LabHost host, String script) {
        return host.exec("sh", "-ec", "cd " + projects + "; " + script).expect();
    }
}
