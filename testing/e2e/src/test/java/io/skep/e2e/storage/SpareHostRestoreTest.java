package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Restores a cluster with a floating address, a heartbeat and a followed stack on a spare host. The stack's branch has
 * moved since the backup.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class SpareHostRestoreTest {
    private final Lab lab = new Lab("spare");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost real = lab.add(1);
    private final LabHost spare = lab.add(2);
    private final String floating = lab.net() + ".200";
    private final Path project = lab.state().resolve("shop");
    private final Path repositoryRoot = lab.state().resolve("repository");
    private final String repository = "--repository=" + repositoryRoot;
    private final Path password = lab.state().resolve("password");
    private final Set<String> heartbeatSenders = ConcurrentHashMap.newKeySet();
    private final HttpServer monitor = HttpServer.create();

    SpareHostRestoreTest() throws IOException {}

    @BeforeAll
    void backUp() throws IOException {
        for (LabHost host : lab.hosts()) {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
        }
        real.load(lab.image());
        monitor.bind(new InetSocketAddress(lab.gateway(), 0), 0);
        monitor.createContext("/", exchange -> {
            heartbeatSenders.add(exchange.getRemoteAddress().getAddress().getHostAddress());
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });
        monitor.start();
        swarm.init(real);
        real.skep("address", "set", floating).expect();
        String url = "http://" + lab.gateway() + ":" + monitor.getAddress().getPort();
        real.skep("notify", "add", "monitor", "heartbeat", url).expect();
        Shell.run("git", "init", "--initial-branch=main", project.toString()).expect();
        commit(1);
        real.skep("stack", "follow", "--interval=1h", "shop", "file://" + project)
                .expect();
        awaitInTask(real, "echo order >/data/rows; echo $VERSION", "1");
        Files.writeString(password, "password");
        real.skep("backup", "configure", repository, "--password-file=" + password, "--every=0")
                .expect();
        real.skep("backup", "run").expect();
        commit(2);
    }

    @AfterAll
    void close() {
        monitor.stop(0);
        lab.close();
    }

    private void commit(int version) throws IOException {
        Files.writeString(project.resolve("compose.yaml"), """
                services:
                  db:
                    image: bb:1
                    command: sleep 1000
                    stop_grace_period: 0s
                    environment: {VERSION: %d}
                    volumes: ["data:/data"]
                volumes:
                  data:
                """.formatted(version));
        String git = "git -c user.name=test -c user.email=test@example.org";
        Shell.run("sh", "-ec", "cd " + project + "; git add .; " + git + " commit -m 'Version " + version + "'")
                .expect();
    }

    private static void awaitInTask(LabHost host, String script, String output) {
        Await.untilEquals("the task prints " + output, LabSwarm.SOON, output, () -> {
            String container =
                    host.docker("ps", "-q", "--filter=name=shop_db").out().strip();
            return host.docker("exec", container, "sh", "-c", script).out().strip();
        });
    }

    private Shell.Result restore(LabHost host, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "recover", "--yes", repository, "--password-file=" + password, "--advertise-addr=" + host.address()));
        command.addAll(List.of(options));
        return host.skep(command.toArray(String[]::new));
    }

    /** A directory's time also shows a lock that was taken and released. */
    private List<String> repositoryTree() {
        return Shell.run(
                        "sh",
                        "-ec",
                        "cd " + repositoryRoot
                                + "; find . -printf '%p %m %T@ %C@\\n' -type f -exec sha256sum {} + | sort")
                .lines();
    }

    @Test
    @Order(1)
    void aRehearsalLeavesTheRunningClusterAndItsRepositoryAlone() {
        List<String> tree = repositoryTree();
        assertThat(tree).anyMatch(line -> line.startsWith("./locks "));
        assertThat(restore(spare).expectFailure()).contains("the cluster still runs");
        assertThat(restore(real, "--rehearsal").expectFailure()).contains("this node manages the real cluster");

        assertThat(restore(spare, "--rehearsal").expect())
                .contains(
                        "leave out the floating address",
                        "manager of a rehearsal",
                        "Restored image bb:1",
                        "Restored volume shop_data");

        awaitInTask(spare, "echo $VERSION $(cat /data/rows)", "1 order");
        assertThat(spare.skep("status").out()).contains("this cluster is a rehearsal of a restore");
        assertThat(spare.skep("address", "status").out()).doesNotContain(floating);
        assertThat(spare.skep("stack", "following").out()).doesNotContain("shop");
        assertThat(spare.skep("backup", "run").expectFailure()).contains("is a rehearsal");
        assertThat(spare.skep("backup", "configure", "--every=1h").expectFailure())
                .contains("is a rehearsal");
        Path other = lab.state().resolve("other");
        assertThat(spare.skep("backup", "configure", "--yes", "--repository=" + other, "--password-file=" + password)
                        .expectFailure())
                .contains("a rehearsal only reads the repository");
        assertThat(other).doesNotExist();
        assertThat(restore(spare, "--rehearsal").expect()).contains("only what is missing is restored");
        assertThat(repositoryTree()).isEqualTo(tree);
        assertThat(heartbeatSenders).isNotEmpty().doesNotContain(spare.address());
        real.acceptMissingSafeguards();
        real.skep("status").expect();
    }

    @Test
    @Order(2)
    void aRestoreToAnEarlierTimeLeavesTheNewerCommitToTheOwner() {
        assertThat(restore(spare).expectFailure()).contains("this node runs a rehearsal");
        real.powerOff();
        spare.docker("swarm", "leave", "--force").expect();
        Await.until(
                "the rehearsal's volume is deleted",
                LabSwarm.SOON,
                () -> spare.docker("volume", "prune", "--all", "--force").out().contains("shop_data"),
                () -> spare.docker("ps", "--all").out());
        assertThat(restore(spare, "--dry-run").expect())
                .contains("take the floating address " + floating, "resume the deployment of stack shop");

        assertThat(restore(spare, "--at=" + Instant.now(), "--replace=" + real.name() + "=" + spare.name())
                        .expect())
                .contains("resume the heartbeat of channel monitor", "pause the deployment of stack shop");

        Await.untilPrints(() -> spare.skep("address", "status"), floating);
        awaitInTask(spare, "echo $VERSION $(cat /data/rows)", "1 order");
        assertThat(spare.skep("status").out())
                .contains("stack shop: deployment from git is paused", "skep stack sync shop")
                .doesNotContain("rehearsal");
        spare.skep("stack", "sync", "shop").expect();
        awaitInTask(spare, "echo $VERSION $(cat /data/rows)", "2 order");
        assertThat(spare.skep("status").out()).doesNotContain("paused");
    }
}
