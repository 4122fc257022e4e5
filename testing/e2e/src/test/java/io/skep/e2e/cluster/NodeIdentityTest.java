package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests a single manager and a worker with a published task through address changes, a full disk and a cloned worker.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class NodeIdentityTest {
    private final Lab lab = new Lab("nodeid");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1, "--disk", "300M");
    private final LabHost worker = lab.add(2);
    private List<String> containers = List.of();

    @BeforeAll
    void form() {
        manager.startWithContainers();
        worker.startWithContainers();
        worker.load(lab.image());
        swarm.init(manager);
        swarm.join(worker, "worker");
        manager.docker(
                        "service",
                        "create",
                        "--detach",
                        "--no-resolve-image",
                        "--name",
                        "web",
                        "--publish",
                        "8080:80",
                        "--constraint",
                        "node.role==worker",
                        "--stop-grace-period",
                        "0s",
                        "bb:1",
                        "sh",
                        "-c",
                        "echo served >/www/index.html; exec httpd -f -h /www")
                .expect();
        manager.awaitPage("8080/", "served\n");
        containers = worker.docker("ps", "-q").lines();
    }

    @AfterAll
    void close() {
        lab.close();
    }

    private String inspect(LabHost node, String format) {
        return manager.docker("node", "inspect", node.name(), "--format", format)
                .out()
                .strip();
    }

    private static String warnings(LabHost host) {
        return host.docker("info", "--format", "{{.Warnings}}").expect();
    }

    @Test
    @Order(1)
    void aWorkerFollowsItsAddressAndKeepsItsTask() {
        worker.changeAddress(lab.net() + ".102");

        Await.untilEquals(
                "the manager knows",
                LabSwarm.SOON,
                "ready " + worker.address(),
                () -> inspect(worker, "{{.Status.State}} {{.Status.Addr}}"));
        manager.awaitPage("8080/", "served\n");
        assertThat(worker.docker("info", "--format", "{{.Swarm.NodeAddr}}").expect())
                .isEqualTo(worker.address());
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);
    }

    @Test
    @Order(2)
    void theManagerFollowsItsAddressAndIsFoundByItsHostName() throws IOException {
        String next = lab.net() + ".101";
        Files.writeString(
                worker.directory().resolve("etc-hosts"), next + " " + manager.name() + "\n", StandardOpenOption.APPEND);

        manager.changeAddress(next);

        Await.untilEquals(
                "Raft knows", LabSwarm.SOON, next + ":2377", () -> inspect(manager, "{{.ManagerStatus.Addr}}"));
        Await.untilEquals("the worker knows", LabSwarm.SOON, List.of(next + ":2377"), worker::managers);
        manager.awaitPage("8080/", "served\n");
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);
    }

    @Test
    @Order(3)
    void aCloneOfTheWorkerIsRejected() throws IOException {
        LabHost clone = lab.add(3);
        Files.createDirectories(clone.directory().resolve("data"));
        Shell.run("cp", "-a", worker.directory() + "/data/swarm", clone.directory() + "/data/")
                .expect();

        clone.startWithContainers();

        for (LabHost host : List.of(clone, manager)) {
            Await.untilContains(() -> warnings(host), "duplicate node identity");
            assertThat(warnings(host)).contains("host at " + clone.address(), "connected from " + worker.address());
        }
        assertThat(inspect(worker, "{{.Status.State}} {{.Status.Addr}}")).isEqualTo("ready " + worker.address());
        assertThat(clone.docker("ps", "-q").lines()).isEmpty();
        clone.docker("swarm", "leave").expect();
        clone.stop();
        manager.awaitPage("8080/", "served\n");
        assertThat(worker.docker("ps", "-q").lines()).isEqualTo(containers);
    }

    @Test
    @Order(4)
    void reportsFullDiskAndStillServesReads() throws IOException {
        String filler = manager.directory() + "/data/filler";
        String config =
                Files.write(lab.state().resolve("config"), new byte[100_000]).toString();
        manager.exec(
                "sh",
                "-c",
                "for size in 1M 1K; do dd if=/dev/zero of=\"$0$size\" bs=$size; sync \"$0$size\"; done",
                filler);

        Shell.Result refused = manager.docker("config", "create", "first", config);

        assertThat(refused.err()).contains("/data/swarm/raft", "No space left on device");
        assertThat(manager.docker("service", "ls", "--format", "{{.Name}}").lines())
                .containsExactly("web");

        manager.exec("rm", filler + "1M", filler + "1K").expect();
        manager.docker("config", "create", "second", config).expect();
        manager.awaitPage("8080/", "served\n");
    }
}
